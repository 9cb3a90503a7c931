/** Binds one of the instances of the retry-joiner to pools and gateways. */

import { fromPromise } from 'xstate';
import { retryJoinMachine } from '../../machines/federation/retry-join.ts';
import type { RetryJoinVariant } from '../../machines/federation/retry-join.types.ts';
import type { Message } from '../../machines/messages.ts';
import type { JoinOutcome } from '../../machines/routes/gossip.ts';
import type { Post } from '../../machines/routes.ts';
import { withoutSecrets } from '../../src/federation/gateway-address.ts';
import { type Discovery, resolveEntries } from '../../src/federation/join-addresses.ts';
import type { Log } from '../../src/world/log/log.ts';

/** A join dials several addresses, each of which may take ten seconds or more. */
const JOIN_TIMEOUT_MS = 120_000;

/** Texts of Consul's log, for servers and for gateways. */
const WORDS = {
  servers: {
    supported: 'Retry join is supported for the following discovery methods',
    running: 'Joining cluster...',
    discovered: 'Discovered servers',
    list: 'servers',
    ok: 'Join cluster completed. Synced with initial agents',
    retry: 'Join cluster failed, will retry',
  },
  gateways: {
    supported: 'Refreshing mesh gateways is supported for the following discovery methods',
    running: 'Refreshing mesh gateways...',
    discovered: 'Discovered mesh gateways',
    list: 'mesh_gateways',
    ok: 'Refreshing mesh gateways completed',
    retry: 'Refreshing mesh gateways failed, will retry',
  },
} as const;

const EXHAUSTED: Readonly<Record<Exclude<RetryJoinVariant, 'secondaries'>, string>> = {
  lan: 'agent: max join LAN retry exhausted, exiting',
  wan: 'agent: max join WAN retry exhausted, exiting',
  'primary-gateways': 'agent: max refresh of primary mesh gateways retry exhausted, exiting',
};

const CLUSTER: Readonly<Record<RetryJoinVariant, string>> = {
  lan: 'LAN',
  wan: 'WAN',
  secondaries: 'WAN',
  'primary-gateways': 'primary',
};

const wordsOf = (variant: RetryJoinVariant) =>
  variant === 'primary-gateways' ? WORDS.gateways : WORDS.servers;

/** Dependencies of all instances. */
interface CommonDeps {
  readonly log: Log;
  readonly discovery: Discovery;
  /** Added to the configured entries at each attempt. */
  readonly moreAddresses?: () => readonly string[];
  /** `debug` where links log why a datacenter cannot be reached. */
  readonly failures?: 'warn' | 'debug';
  /** If it rejects, the attempt has failed with that error. */
  readonly beforeJoin?: () => Promise<void>;
}

export type RetryJoinDeps = CommonDeps &
  (
    | { readonly variant: 'lan'; readonly post: Post<'retry-join.lan'> }
    | { readonly variant: 'wan'; readonly post: Post<'retry-join.wan'> }
    | { readonly variant: 'secondaries'; readonly post: Post<'retry-join.secondaries'> }
    | { readonly variant: 'primary-gateways'; readonly post: Post<'retry-join.primary-gateways'> }
  );

/** The route of all instances whose attempts can be limited. */
interface ToAgent {
  send(to: 'agent', message: Message<'retry-join.exhausted'>): void;
}

export function createRetryJoinActor(deps: RetryJoinDeps): typeof retryJoinMachine {
  const { log, discovery, failures: level = 'warn' } = deps;
  const words = wordsOf(deps.variant);
  return retryJoinMachine.provide({
    actors: {
      discover: fromPromise(async ({ input }: { input: { addresses: readonly string[] } }) => {
        const entries = [...input.addresses, ...(deps.moreAddresses?.() ?? [])];
        const { addresses, failures } = await resolveEntries(entries, discovery);
        for (const { address, error } of failures) {
          log.error('Cannot discover address', {
            address: withoutSecrets(address),
            error: error.message,
          });
        }
        if (addresses.length > 0) {
          log.debug(words.discovered, {
            cluster: CLUSTER[deps.variant],
            [words.list]: addresses.join(' '),
          });
        }
        return addresses;
      }),
      join: fromPromise(({ input }: { input: { addresses: readonly string[] } }) =>
        join(deps, input.addresses),
      ),
    },
    actions: {
      announceStart: (_, { repeated }) => {
        // Without configured addresses there may be no server to join yet.
        if (deps.moreAddresses?.().length === 0) return;
        if (repeated) return log.debug(words.running);
        if (discovery.methods.length > 0) {
          log.info(words.supported, { discovery_methods: discovery.methods.join(' ') });
        }
        log.info(words.running);
      },
      announceSuccess: (_, { variant, count, repeated }) => {
        const fields = variant === 'primary-gateways' ? {} : { num_agents: count };
        if (repeated) log.debug(words.ok, fields);
        else log.info(words.ok, fields);
      },
      announceRetry: (_, { intervalMs, error }) =>
        log[level](words.retry, { retry_interval: `${intervalMs / 1000}s`, error }),
      announceLoss: () =>
        log.debug('the other datacenter is unreachable, joining again', {
          cluster: CLUSTER[deps.variant],
        }),
      // The agent logs the error and ends.
      giveUp: () => {
        if (deps.variant === 'secondaries') return;
        const toAgent: ToAgent = deps.post;
        toAgent.send('agent', { type: 'retry-join.exhausted', error: EXHAUSTED[deps.variant] });
      },
    },
  });
}

async function join(deps: RetryJoinDeps, addresses: readonly string[]): Promise<number> {
  const question = { type: 'members.join', addresses, oldEvents: 'ignore' } as const;
  const limit = { timeoutMs: JOIN_TIMEOUT_MS };
  await deps.beforeJoin?.();
  let outcome: JoinOutcome;
  switch (deps.variant) {
    case 'lan':
      outcome = await deps.post.ask('gossip.lan', question, limit);
      break;
    case 'wan':
      outcome = await deps.post.ask('gossip.wan', question, limit);
      break;
    case 'secondaries':
      outcome = await deps.post.ask('gossip.wan', question, limit);
      break;
    case 'primary-gateways':
      deps.post.send('gateway-locator', { type: 'primary-gateways.discovered', addresses });
      return addresses.length;
    default:
      throw new Error(`unknown variant ${String(deps satisfies never)}`);
  }
  return outcome.joined;
}

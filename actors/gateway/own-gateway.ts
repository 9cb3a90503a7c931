/**
 * Binds the chart `own-gateway` to the agent's store, certificates and API. `gateway-runner` runs
 * the gateway itself, in a child process.
 */

import { fromCallback } from 'xstate';
import { ownGatewayMachine } from '../../machines/gateway/own-gateway.ts';
import type { GatewaySettings } from '../../machines/routes/own-gateway.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { Concealed } from '../../src/base/concealed.ts';
import { textOf, toError } from '../../src/base/errors/text.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { readLoneStamps } from '../../src/federation/lineage/records.ts';
import { removedOthers } from '../../src/federation/members/barred.ts';
import { expulsionsIn, membersIn } from '../../src/federation/members/records.ts';
import { isRetired } from '../../src/federation/moves/former-addresses.ts';
import type { OwnHost } from '../../src/federation/paths/own-host.ts';
import { progressReader } from '../../src/federation/paths/progress.ts';
import type { TrustReport } from '../../src/federation/paths/trust-report.ts';
import { lineageIn } from '../../src/federation/replication/identity.ts';
import { readSiteRules } from '../../src/federation/sites/tunnels/stored.ts';
import { behindText } from '../../src/rpc/errors.ts';
import type { Consensus } from '../../src/state/consensus.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import type { HttpClient } from '../../src/wire/http/client.ts';
import type { LogProgress } from '../../src/wire/tunnel/messages.ts';
import { soon } from '../../src/world/microtask.ts';
import { child } from '../assembly/child.ts';
import { type Foundation, STORE_LIMIT } from '../assembly/foundation.ts';
import { memberFacts } from '../assembly/peer-checks.ts';
import { followStore } from '../federation/store-watch.ts';
import { OpenCalls } from '../processes/api-calls.ts';
import { answer, refuse } from '../replies.ts';
import { watchProgress } from './progress-watch.ts';

export interface OwnGatewayDeps {
  readonly consensus: Consensus;
  readonly host: OwnHost;
  readonly store: StoreSource;
  /** The client for the agent's HTTP API, which sends the gateway's token. */
  readonly client: Pick<HttpClient, 'request'>;
}

export function ownGatewaySpec(base: Foundation, deps: OwnGatewayDeps): ChildSpec {
  const { host, store, client, consensus } = deps;
  const node = base.managed;
  const progress = node?.record.dialsOut ? progressReader(consensus, store, node) : undefined;
  const { clock } = base.world;
  const post = base.bus.postFor('own-gateway');
  const publish = base.own('gateway');
  const calls = new OpenCalls();
  let told: TrustReport | undefined;
  let toldFormer: GatewaySettings['former'] | undefined;
  const tell = (given: GatewaySettings | null, when: 'always' | 'if changed'): void => {
    if (given === null) return;
    const trust = trustIn(store.view(), base, host, progress);
    const kept = listKeptFormers(store.view(), base);
    const former = given.former.filter(({ sinceMs }) =>
      kept.some((one) => one.sinceMs === sinceMs),
    );
    const settings = { ...given, former };
    if (!sameValue(former, toldFormer)) forgetRetired(base, kept);
    else if (when === 'if changed' && sameValue(trust, told)) return;
    [told, toldFormer] = [trust, former];
    post.send('gateway-runner', {
      type: 'gateway.wanted',
      ...{ settings, trust: new Concealed(trust), uptimeMs: host.uptimeMs(), atMs: clock.now() },
    });
  };
  const logic = ownGatewayMachine.provide({
    actors: {
      upkeep: fromCallback(({ sendBack }) => {
        const read = (reader: StoreReader) => [
          trustIn(reader, base, host),
          listKeptFormers(reader, base),
        ];
        const changed = (): void => soon(() => sendBack({ type: 'store.changed' }));
        const stop = followStore(store, read, changed);
        const stopLooking = progress && watchProgress(clock, progress, () => told, changed);
        return () => {
          stop();
          stopLooking?.();
          calls.cancelAll();
        };
      }),
    },
    actions: {
      prepare: () => post.send('gateway-runner', { type: 'gateway.prepare' }),
      tell: (_, { settings, when }) => tell(settings, when),
      stop: () => post.send('gateway-runner', { type: 'gateway.stop' }),
      publish: (_, state) => publish(state),
      serve: (_, question) => calls.serve(question, (request) => client.request(request)),
      cancel: (_, { call }) => calls.cancel(call),
      cancelAll: () => calls.cancelAll(),
      storeVerdict: (_, { settings, accuser, gap, reply }) => {
        host.noteCopy(accuser, gap).then(
          () => {
            tell(settings, 'if changed');
            answer(reply, null);
          },
          (error) => refuse(reply, toError(error)),
        );
      },
    },
  });
  return child('own-gateway', logic, { shutdownMs: 1_000 });
}

/** The former addresses in the node's record that are not retired. */
function listKeptFormers(reader: StoreReader, { managed }: Foundation) {
  return (managed?.record.formerAddresses ?? []).filter(
    ({ wanAddress: address, sinceMs }) => !isRetired(reader, { address, sinceMs }),
  );
}

function forgetRetired({ managed, bus }: Foundation, kept: ReturnType<typeof listKeptFormers>) {
  if (kept.length === (managed?.record.formerAddresses ?? []).length) return;
  const changes = new Concealed({ formerAddresses: kept.length === 0 ? undefined : kept });
  // The owner of the files repeats a write that fails, and `status` names it until then.
  bus
    .postFor('own-gateway')
    .ask('node-directory', { type: 'record.store', changes }, STORE_LIMIT)
    .catch(() => {});
}

/** The gateway uses the agent's certificate, and refuses the same hosts as the server's RPC port. */
function trustIn(
  reader: StoreReader,
  base: Foundation,
  own: OwnHost,
  readProgress?: () => LogProgress | undefined,
): TrustReport {
  const { plan, tls, managed } = base;
  // Tunnels stay open if this server lacks the primary's withdrawals, since it fetches those through them.
  const lack = base.rights?.ofGroup.lack();
  if (lack !== undefined) return { problem: behindText(lack), isCopy: own.isCopy() };
  try {
    const members = membersIn(reader);
    const storedExpulsions = expulsionsIn(reader);
    const removed = removedOthers(reader, plan.datacenter);
    const { expulsions = [], ofMesh = [] } = memberFacts(plan, tls, managed, reader) ?? {};
    const clients = members.filter(({ role }) => role === 'client' && expulsions.length > 0);
    const { caPem, identity } = tls.configured();
    if (identity === undefined) throw new Error('the agent has no certificate');
    const progress = readProgress?.();
    const sites = readSiteRules(reader, plan.datacenter, plan.node.name);
    const { uptimeMs: _, ...host } = { ...own.report(), ...(progress && { progress }) };
    return {
      ...{ material: { caPem, identity }, removed, expulsions, storedExpulsions, ofMesh, host },
      clientKeys: clients.map(({ spki }) => spki),
      primary: own.primary(),
      epoch: lineageIn(reader)?.epoch,
      knownStamps: readLoneStamps(reader),
      sites,
    };
  } catch (error) {
    return { problem: textOf(error), isCopy: own.isCopy() };
  }
}

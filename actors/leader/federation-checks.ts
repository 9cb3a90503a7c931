/** While this server leads: dials the local gateways, and keeps the checks of the federation. */

import { fromCallback, fromPromise } from 'xstate';
import {
  type ChecksMemory,
  type Comparison,
  federationChecksMachine,
  type Logged,
  type ServerAnswered,
} from '../../machines/leader/federation-checks.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { lanAddress } from '../../src/federation/gateway-addresses.ts';
import { checkChanges } from '../../src/federation/status/checks.ts';
import {
  localGateways,
  namesOf,
  type StatusSources,
  serverReport,
} from '../../src/federation/status/server-report.ts';
import {
  type CatalogChange,
  DeregisterRequest,
  RegisterRequest,
} from '../../src/model/catalog/catalog.ts';
import type { ServerReport } from '../../src/model/federation/federation-status.ts';
import { isUnknownMethod } from '../../src/rpc/errors.ts';
import { STATUS_CERTIFICATES } from '../../src/rpc/methods/federation-status.ts';
import { ConsensusError } from '../../src/state/consensus.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import { onBeats } from '../../src/world/beats.ts';
import type { Log } from '../../src/world/log/log.ts';
import { child } from '../assembly/child.ts';
import { tell } from '../tell.ts';

/** A refusal on the local network comes at once, and is then part of the same look. */
const DIAL_WAIT_MS = 100;
const ASK_EVERY_MS = 10 * SECOND_MS;

export interface FederationChecksDeps {
  readonly log: Log;
  readonly sources: StatusSources;
  readonly raftApply: RaftApply;
}

export function federationChecksDuty(deps: FederationChecksDeps): ChildSpec {
  const { log, sources, raftApply } = deps;
  const write = async (changes: readonly CatalogChange[]): Promise<void> => {
    await Promise.all(
      changes.map(({ kind, request }) =>
        kind === 'register'
          ? raftApply(COMMAND_TYPES.Register, RegisterRequest, request)
          : raftApply(COMMAND_TYPES.Deregister, DeregisterRequest, request),
      ),
    );
  };
  const logic = federationChecksMachine.provide({
    actors: {
      compare: fromPromise(({ input, signal }) => compare(sources, input, signal, log)),
      write: fromPromise(({ input }) => write(input)),
      watch: fromCallback(({ input, sendBack }) => {
        const outdated = (): void => sendBack({ type: 'outdated' });
        const run = async (signal: AbortSignal): Promise<void> => {
          const { changes, toAsk, logged } = await compare(sources, input, signal, undefined);
          if (changes.length + toAsk.length > 0 || !sameValue(logged, input.logged)) outdated();
        };
        // The comparison that follows meets the same error, and logs it.
        return onBeats(
          sources.clock,
          { intervalMs: SECOND_MS, run, failed: outdated },
          'next beat',
        );
      }),
    },
    actions: {
      askServers: ({ self }, { toAsk }) => {
        for (const node of toAsk) {
          void ask(sources, node).then((answer) => tell(self, answer));
        }
      },
      announceFailure: (_, { error }) => {
        // Raft logs its own troubles, and the next leader writes the checks.
        const level = error instanceof ConsensusError ? 'debug' : 'error';
        log[level]('failed to update the checks of the federation, will retry', { error });
      },
    },
  });
  return child('federation-checks', logic);
}

function dialGateways(sources: StatusSources): Promise<void> {
  const { clock, dials } = sources;
  const gateways = sources.links().size === 0 ? [] : localGateways(sources);
  return new Promise((resolve) => {
    const timer = clock.setTimeout(() => resolve(), DIAL_WAIT_MS);
    void dials.dial(gateways.map(lanAddress)).then(() => {
      clock.clearTimeout(timer);
      resolve();
    });
  });
}

/** Without `log`, it only finds out what would change. */
async function compare(
  sources: StatusSources,
  memory: ChecksMemory,
  signal: AbortSignal,
  log: Log | undefined,
): Promise<Comparison> {
  await dialGateways(sources);
  const report = serverReport(sources);
  if (signal.aborted || !report.Leading)
    return { changes: [], logged: memory.logged, nodes: [], toAsk: [] };
  const needed = sources.links().size > 0 || sources.tls().identity !== undefined;
  const nodes = needed
    ? namesOf(sources.servers('lan')).filter((node) => node !== sources.node)
    : [];
  const known = new Map(memory.servers.map((one) => [one.node, one]));
  const toAsk = nodes.filter((node) => {
    const { dueAtMs } = known.get(node) ?? { dueAtMs: 0 };
    return dueAtMs !== null && dueAtMs <= sources.clock.monotonic();
  });
  const certificates = new Map(
    nodes.map((node) => [node, known.get(node)?.certificates ?? 'unknown']),
  );
  const logged = logChanges(log, sources, memory.logged, report);
  const changes = checkChanges(sources.store.view(), sources.datacenter, report, certificates);
  return { changes, logged, nodes, toAsk };
}

async function ask(sources: StatusSources, node: string): Promise<ServerAnswered> {
  const certificates = await sources
    .callServer(node, STATUS_CERTIFICATES, {})
    .catch((error: unknown) => (isUnknownMethod(textOf(error)) ? ('unsupported' as const) : null));
  const dueAtMs = sources.clock.monotonic() + ASK_EVERY_MS;
  return { type: 'server.answered', node, certificates, dueAtMs };
}

/** Logs what neither links nor replicators do: gateways, and a second group with this name. */
function logChanges(
  log: Log | undefined,
  { dials }: StatusSources,
  before: Logged,
  { Gateways, Findings }: ServerReport,
): Logged {
  const [up, down] = [new Set(before.up), new Set(before.down)];
  for (const { ID: gateway, Address, Fault } of Gateways) {
    // A gateway registers before it listens, so it counts as down only after it has been up.
    if (Fault === null) up.add(Address);
    if (Fault === null && down.delete(Address)) log?.info('a gateway is up again', { gateway });
    if (Fault === null || !dials.refusals.has(Address) || !up.delete(Address)) continue;
    down.add(Address);
    log?.warn('a gateway is down', { cause: Fault.Cause, remedy: Fault.Remedy });
  }
  const taken = Findings.find(({ Fault }) => Fault?.ID === 'datacenter.name-taken')?.Fault;
  if (taken && !before.isNameTaken) {
    log?.error('the name of this datacenter is used twice', {
      cause: taken.Cause,
      remedy: taken.Remedy,
    });
  }
  return { up: [...up], down: [...down], isNameTaken: Boolean(taken) };
}

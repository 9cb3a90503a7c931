/**
 * Carries out the effects of one cluster peering: dials the peer, runs the stream, writes the end
 * of the peering to the Raft log, and publishes and logs its status.
 */

import { fromCallback, fromPromise } from 'xstate';
import {
  type DialInput,
  type DialOutcome,
  type PeeringContext,
  type PeeringEvent,
  type PeeringRow,
  peeringMachine,
} from '../../machines/peering/peering.ts';
import { remedyText } from '../../src/base/shell/remedy.ts';
import type { Publish } from '../../src/base/views.ts';
import { isLinked } from '../../src/federation/sites/records.ts';
import { addressesToDial } from '../../src/server/peering/addresses.ts';
import { type DialDeps, openStream } from '../../src/server/peering/dial.ts';
import { faultOfStream, UNLINKED, unlinkedFault } from '../../src/server/peering/faults.ts';
import { removeUnlisted } from '../../src/server/peering/import-writes.ts';
import { Session, type SessionDeps } from '../../src/server/peering/session.ts';
import type { PeeringReport, PeeringStatus, PeeringsView } from '../../src/server/peering/view.ts';
import { deleteBundle, deletePeering, markTerminated } from '../../src/server/peering/writes.ts';
import { peeringById, peeringSecrets } from '../../src/state/store/read/peering.ts';
import type { Log } from '../../src/world/log/log.ts';
import { soon } from '../../src/world/microtask.ts';
import { handleOf, objectOf } from '../handles.ts';

export interface PeeringDeps extends SessionDeps, DialDeps {
  readonly log: Log;
  /** Returns the status of all peerings, as it was published last. */
  readonly view: () => PeeringsView;
  readonly publish: Publish<PeeringsView>;
}

export function createPeeringActor(deps: PeeringDeps) {
  return peeringMachine.provide({
    actors: {
      dial: fromPromise<DialOutcome, DialInput>(({ input, signal }) => dial(deps, input, signal)),
      session: sessionActor(deps),
      barrier: fromPromise(() => deps.barrier()),
      terminate: fromPromise<void, PeeringRow>(({ input }) => markTerminated(deps, input.id)),
      clear: fromPromise<void, PeeringRow>(({ input, signal }) => clear(deps, input, signal)),
    },
    actions: {
      publish: ({ context }, { report }) => publish(deps, context.row.id, report),
      refuse: (_, { stream }) => objectOf(stream.link).destroy(),
    },
  });
}

async function dial(
  deps: PeeringDeps,
  input: DialInput,
  signal: AbortSignal,
): Promise<DialOutcome> {
  const { row, failures, worked } = input;
  const view = deps.store.view();
  const peering = peeringById(view, row.id);
  const addresses = peering === undefined ? [] : addressesToDial(view, peering, worked);
  // When a stream has ended, its address is tried first again, although that end counts as a
  // failure.
  const first = worked === '' ? 0 : addresses.indexOf(worked) + addresses.length - 1;
  const address =
    addresses[(first + Math.max(failures, worked === '' ? 0 : 1)) % addresses.length] ?? '';
  try {
    if (peering === undefined) throw new Error('the peering is gone');
    const link = await openStream(deps, peering, address, peeringSecrets(view, row.id).active);
    if (signal.aborted) link.destroy();
    return { link: handleOf(link), address, isFirst: false };
  } catch (error) {
    return faultOfStream(row.name, address, error);
  }
}

function sessionActor(deps: PeeringDeps) {
  return fromCallback<{ readonly type: 'beat' | 'barrier.passed' }, PeeringContext>(
    ({ input, sendBack, receive }) => {
      const { row, stream } = input;
      if (stream === null) throw new Error(`the peering ${row.name} has no stream to run`);
      const { address, isFirst } = stream;
      let isStopped = false;
      // Events are sent in a later microtask, so that the chart cannot stop the session in the middle
      // of a step.
      const tell = (event: PeeringEvent): void => soon(() => void (isStopped || sendBack(event)));
      let passed = (): void => {};
      const barrier = () =>
        new Promise<void>((resolve) => {
          passed = resolve;
          tell({ type: 'barrier.needed' });
        });
      const session = new Session(
        { ...deps, barrier },
        { id: row.id, name: row.name, link: objectOf(stream.link), isFirst },
        {
          heard: () => tell({ type: 'peer.heard' }),
          rested: () => tell({ type: 'peer.rested' }),
          progressed: (facts) => tell({ type: 'stream.progressed', facts }),
          terminated: () => tell({ type: 'peer.terminated' }),
          ended: (error) =>
            tell({ type: 'stream.ended', fault: faultOfStream(row.name, address, error) }),
        },
      );
      receive(({ type }) => (type === 'beat' ? session.beat() : passed()));
      session.start();
      return () => {
        isStopped = true;
        session.stop();
      };
    },
  );
}

async function clear(
  deps: PeeringDeps,
  { name, stage }: PeeringRow,
  signal: AbortSignal,
): Promise<void> {
  // The roots are deleted first. The log is applied in order, so once this write is done, the last
  // imports of the stream are in the store too, and can be removed.
  await deleteBundle(deps, name);
  await removeUnlisted({ ...deps, peer: name, signal }, new Set());
  signal.throwIfAborted();
  if (stage === 'deleted') await deletePeering(deps, name);
}

function publish(deps: PeeringDeps, id: string, given: PeeringReport): void {
  const isUnlinked = !given.isConnected && isLinked(peeringById(deps.store.view(), id));
  const report = isUnlinked ? { ...given, fault: unlinkedFault(given.name) } : given;
  const before = deps.view().get(id);
  const reportedMs = deps.clock.now();
  const sinceMs = before?.isConnected === report.isConnected ? before.sinceMs : reportedMs;
  deps.publish(new Map(deps.view()).set(id, { ...report, sinceMs, reportedMs }));
  logChange(deps.log, before, report);
}

function logChange(log: Log, before: PeeringStatus | undefined, report: PeeringReport): void {
  const { name: peer, isConnected, address } = report;
  const faultOf = (one: PeeringReport | undefined) =>
    one?.isConnected ? one.facts.problem : one?.fault;
  const fault = faultOf(report);
  if (isConnected && !before?.isConnected)
    log.info('the stream with a peer is open', { peer, address });
  if (!fault || fault.id === UNLINKED || fault.id === faultOf(before)?.id) return;
  const text = isConnected ? 'a peering works only in part' : 'a peering has no stream';
  log.warn(text, { peer, cause: fault.cause, remedy: remedyText(fault.remedy) });
}

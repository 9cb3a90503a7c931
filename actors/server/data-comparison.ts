/** On each server: carries out comparisons and repairs, and publishes what they have found. */

import { fromCallback, fromPromise } from 'xstate';
import {
  type DataRequest,
  dataComparisonMachine,
  type GroupChanged,
  type RoundResult,
} from '../../machines/server/data-comparison.ts';
import { Concealed } from '../../src/base/concealed.ts';
import { toError } from '../../src/base/errors/text.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import type { Publish } from '../../src/base/views.ts';
import { RpcError } from '../../src/rpc/method.ts';
import {
  type CompareOrder,
  compareServers,
  timeOwnHashing,
} from '../../src/server/comparison/compare.ts';
import { type RepairDeps, repairOwnState } from '../../src/server/comparison/repair.ts';
import { findComparingServer } from '../../src/server/comparison/servers.ts';
import {
  judgeOutcomes,
  keepDifferences,
  type ServerOutcome,
} from '../../src/server/comparison/verdict.ts';
import { onBeats } from '../../src/world/beats.ts';
import { answer, refuse } from '../replies.ts';

const LOOK_EVERY_MS = 5 * SECOND_MS;
const BUSY = 'too many comparisons are waiting on this server; try again when they have ended';

interface DataComparisonDeps extends RepairDeps {
  readonly publish: Publish<readonly ServerOutcome[]>;
  readonly published: () => readonly ServerOutcome[];
}

export function createDataComparisonActor(deps: DataComparisonDeps): typeof dataComparisonMachine {
  return dataComparisonMachine.provide({
    actors: {
      watchGroup: fromCallback(({ system, sendBack }) =>
        watchGroup(
          deps,
          () => system.get('data-comparison')?.getSnapshot().context.group,
          sendBack,
        ),
      ),
      compare: fromPromise<RoundResult>(async () => {
        const hashingMs = await timeOwnHashing(deps);
        const outcomes = await compareAndPublish(deps, { listsRecords: false });
        const isSettled = outcomes.filter(({ server }) => server.sendsHashes).every(isEqualToOwn);
        return { isSettled, hashingMs };
      }),
      compareSnapshots: fromPromise(async () => {
        const outcomes = await compareAndPublish(deps, { listsRecords: false, usesOwnToken: true });
        for (const { server, reason } of outcomes) {
          if (reason !== undefined)
            deps.log.warn('a server was not compared', { server: server.node, reason });
        }
        return outcomes.every(isEqualToOwn);
      }),
      serve: fromPromise<Concealed<unknown>, DataRequest>(
        async ({ input }) => new Concealed(await serveRequest(deps, input)),
      ),
    },
    actions: {
      answer: (_, params) => answer(params.reply, params.answer),
      refuse: (_, { reply, error }) => refuse(reply, toError(error)),
      refuseAsBusy: (_, { reply }) => refuse(reply, new RpcError(BUSY)),
      withdrawFindings: () => {
        if (describeGroup(deps) === '') deps.publish([]);
      },
    },
  });
}

function isEqualToOwn({ offset }: ServerOutcome): boolean {
  return offset !== undefined && Object.keys(offset).length === 0;
}

async function serveRequest(deps: DataComparisonDeps, request: DataRequest): Promise<unknown> {
  if (request.type === 'data.compare') {
    return judgeOutcomes(await compareAndPublish(deps, request.order.value));
  }
  const repair = await repairOwnState(deps, request.order.value);
  // The findings were relative to the state that is gone now.
  if (repair.Kept !== '') deps.publish([]);
  return repair;
}

async function compareAndPublish(deps: DataComparisonDeps, order: CompareOrder) {
  const outcomes = await compareServers(deps, order);
  const before = oddServers(deps.published());
  deps.publish(keepDifferences(deps.published(), outcomes));
  const servers = oddServers(deps.published());
  if (servers !== before && servers !== '')
    deps.log.error('servers hold different data', { servers });
  return outcomes;
}

function oddServers(outcomes: readonly ServerOutcome[]): string {
  return judgeOutcomes(outcomes)
    .Servers.filter(({ State }) => State === 'different')
    .map(({ Node, Tables }) => `${Node} (${Tables.join(', ')})`)
    .join(', ');
}

function describeGroup(deps: DataComparisonDeps): string {
  const group = deps.group();
  if (group.length < 2 || findComparingServer(group)?.id !== deps.nodeId) return '';
  return group.map(({ id, program, entry }) => `${id} ${entry ? program : 'away'}`).join(', ');
}

/** Reports the group whenever it differs from the one that the chart has. */
function watchGroup(
  deps: DataComparisonDeps,
  knownGroup: () => string | undefined,
  send: (event: GroupChanged) => void,
): () => void {
  const run = (): void => {
    const group = describeGroup(deps);
    if (group === knownGroup()) return;
    const needsSnapshots =
      group !== '' &&
      deps.group().some(({ entry, sendsHashes }) => entry !== undefined && !sendsHashes);
    send({ type: 'group.changed', group, needsSnapshots });
  };
  const failed = (error: unknown): void => deps.log.error('failed to list the servers', { error });
  return onBeats(deps.clock, { intervalMs: LOOK_EVERY_MS, run, failed }, 'next beat');
}

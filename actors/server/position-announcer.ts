/** Binds the chart `position-announcer` to the store and to one pool of gossip. */

import { fromCallback, fromPromise } from 'xstate';
import { positionAnnouncerMachine } from '../../machines/server/position-announcer.ts';
import { lineageIn } from '../../src/federation/replication/identity.ts';
import type { Tags } from '../../src/model/cluster/consul-tags.ts';
import type { MembersView } from '../../src/model/cluster/member.ts';
import { POSITION_TAG, positionText, shortEpoch } from '../../src/model/withdrawals/position.ts';
import {
  followWithdrawals,
  type LatestDeps,
  type LatestWithdrawals,
} from '../../src/server/withdrawals/latest.ts';
import { soon } from '../../src/world/microtask.ts';
import { followStore } from '../federation/store-watch.ts';

export interface PositionAnnouncerDeps extends LatestDeps {
  readonly scope: keyof LatestWithdrawals;
  readonly members: () => MembersView | undefined;
  /** Whether any member of the pool needs the position. */
  readonly hasAudience: (members: MembersView) => boolean;
  /** Whether other datacenters judge the position, and so need the epoch. */
  readonly namesEpoch: () => boolean;
  readonly setTags: (tags: Tags) => Promise<unknown>;
}

export function createPositionAnnouncerActor(
  deps: PositionAnnouncerDeps,
): typeof positionAnnouncerMachine {
  const { store, scope, members, setTags } = deps;
  const ownMember = () => members()?.members.get(members()?.self ?? '');
  let epochs = NO_EPOCHS;
  const dueTag = (index: number): string => {
    const [view, own] = [members(), ownMember()];
    if (index === 0 || !deps.isLeading() || !view || own?.status !== 'alive') return '';
    const text = positionText({ index, ...(deps.namesEpoch() ? epochs : NO_EPOCHS) });
    return own.tags[POSITION_TAG] !== text && deps.hasAudience(view) ? text : '';
  };
  return positionAnnouncerMachine.provide({
    actors: {
      storeWatch: fromCallback(({ sendBack }) => {
        let index = 0;
        // The store is still publishing when it calls.
        const report = (): void => soon(() => sendBack({ type: 'position.changed', index }));
        const ends = [
          followWithdrawals(deps, (latest) => {
            if (latest[scope] !== index) report();
            index = latest[scope];
          }),
          followStore(store, readEpochs, (read) => {
            epochs = read;
            report();
          }),
        ];
        return () => {
          for (const end of ends) end();
        };
      }),
      setTag: fromPromise(async ({ input: { text } }: { input: { text: string } }) => {
        await setTags({ ...ownMember()?.tags, [POSITION_TAG]: text });
      }),
    },
    actions: {
      // By then the agent has published the members that have woken this actor.
      compareTag: ({ self }, { index }) =>
        soon(() => {
          const { status, context } = self.getSnapshot();
          const due = dueTag(index);
          if (status === 'active' && due !== context.due) self.send({ type: 'tag.compared', due });
        }),
    },
  });
}

const NO_EPOCHS = { epoch: '', formerEpoch: '', formerEnd: 0 };

function readEpochs(reader: Parameters<typeof lineageIn>[0]): typeof NO_EPOCHS {
  const lineage = lineageIn(reader);
  const [former = '', formerEnd = 0] = lineage?.earlier.at(-1) ?? [];
  return { epoch: shortEpoch(lineage?.epoch ?? ''), formerEpoch: shortEpoch(former), formerEnd };
}

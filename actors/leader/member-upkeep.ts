/**
 * The two duties with which a leader keeps expulsions in effect. One removes what is left of expelled
 * nodes. The other exchanges the expulsions with each datacenter that has not confirmed them. A new
 * leader asks all datacenters once, so one that was offline or restored learns what it has missed.
 */

import { fromPromise } from 'xstate';
import {
  type Findings,
  memberUpkeepMachine,
  NO_FINDINGS,
} from '../../machines/leader/member-upkeep.ts';
import type { ExchangeTimes } from '../../machines/leader/record-exchange.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { readGapIndex } from '../../src/federation/lineage/records.ts';
import {
  expulsionsIn,
  membershipIndex,
  newExpulsions,
} from '../../src/federation/members/records.ts';
import type { Expulsion } from '../../src/model/federation/membership.ts';
import { storedAuthority } from '../../src/server/joining/records.ts';
import { endLostBlocks, listLostBlocks } from '../../src/server/members/blocks.ts';
import { clearFormerHosts, formerHosts, hasRemains } from '../../src/server/members/clearing.ts';
import type { MembersCaller } from '../../src/server/members/deps.ts';
import { exchangeWith, takeExpulsions } from '../../src/server/members/spreading.ts';
import { limitedWarnings } from '../../src/world/log/repeats.ts';
import { child } from '../assembly/child.ts';
import { createRecordExchangeActor } from './record-exchange.ts';

const EXCHANGE_TIMES: ExchangeTimes = { intervalMs: 2 * SECOND_MS, pauseMostMs: 16 * SECOND_MS };

export interface MemberUpkeepDeps extends MembersCaller {
  /** The expulsions in this server's directory, which a store that was founded again lacks. */
  readonly kept: () => readonly Expulsion[];
  /** Makes all agents compare their services with the catalog. */
  readonly announceLeader: () => Promise<void>;
}

export function memberUpkeepDuty(deps: MemberUpkeepDeps): ChildSpec {
  const warn = limitedWarnings(deps.log, deps.clock);
  const logic = memberUpkeepMachine.provide({
    actors: {
      inspect: fromPromise(async () => (isFounded(deps) ? findingsOf(deps) : NO_FINDINGS)),
      recoverExpulsions: fromPromise(async () => {
        await takeExpulsions(deps, deps.kept());
      }),
      clearRemains: fromPromise(() => deps.changeMembers('clear-expelled', {})),
      clearFormerHosts: fromPromise(async () => {
        if (formerHosts(deps).length > 0) await clearFormerHosts(deps).then(deps.announceLeader);
        // This needs the primary, so it is the last of all repairs.
        await endLostBlocks(deps);
      }),
    },
    actions: {
      announceFailure: (_, { error }) => warn('cannot clear expelled nodes yet', '', { error }),
    },
  });
  return child('member-upkeep', logic);
}

export function expulsionsExchangeDuty(deps: MembersCaller): ChildSpec {
  const logic = createRecordExchangeActor(deps, {
    name: 'expulsions',
    partners: () => {
      const view = deps.store.view();
      const foreign = deps.foreign();
      const others = isFounded(deps) ? deps.others() : [];
      return {
        // A datacenter that has gone back has lost what it confirmed, and cannot ask if an expelled server leads it.
        version: Math.max(membershipIndex(view, ''), readGapIndex(view)),
        partners: others.filter((name) => !foreign.includes(name)),
        substitutes: [],
      };
    },
    exchangeWith: (datacenter) => exchangeWith(deps, datacenter),
  });
  return child('expulsions-exchange', logic, { input: EXCHANGE_TIMES });
}

function isFounded({ store }: MembersCaller): boolean {
  return storedAuthority(store.view(), 'agent-ca') !== undefined;
}

function findingsOf(deps: MemberUpkeepDeps): Findings {
  return {
    lacksExpulsions: newExpulsions(expulsionsIn(deps.store.view()), deps.kept()).length > 0,
    hasRemains: hasRemains(deps),
    hasFormerHosts: formerHosts(deps).length + listLostBlocks(deps).length > 0,
  };
}

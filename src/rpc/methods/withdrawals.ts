/** `Withdrawal.…`: the ledger of withdrawn rights, and what sidecars need of it. */

import { SECOND_MS } from '../../base/time.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { NodeCalls } from '../../model/calls/records.ts';
import { IndexedBars } from '../../model/withdrawals/bars.ts';
import {
  Awaited,
  EffectQuestion,
  EndedCalls,
  HostsQuestion,
  PlaceEffect,
  WithdrawalEffect,
} from '../../model/withdrawals/effect.ts';
import { HubDevices, HubDevicesQuery } from '../../model/withdrawals/hub-devices.ts';
import { LedgerExcerpt, LedgerExchange } from '../../model/withdrawals/withdrawal.ts';
import { bool, list } from '../../wire/msgpack/schema.ts';
import { ONLY_READS, ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { type Needs, NOTHING } from '../needs.ts';

/** It needs no token, so that a sidecar whose token was deleted hears of that. The reply has no secrets. */
export const WITHDRAWAL_BARS: RpcMethod<DCSpecificRequest, IndexedBars> = {
  name: 'Withdrawal.Bars',
  request: DCSpecificRequest,
  reply: IndexedBars,
  effect: ONLY_READS,
  sinceProtocol: 2,
  needs: NOTHING,
};

/** From a site that cannot store the lists of its groups. Its link proves its name. */
export const WITHDRAWAL_DEVICES: RpcMethod<HubDevicesQuery, HubDevices> = {
  name: 'Withdrawal.Devices',
  request: HubDevicesQuery,
  reply: HubDevices,
  effect: ROUTINE_READ,
  sinceProtocol: 2,
  needs: NOTHING,
  forSites: true,
};

/** Between leaders, with their replication tokens. */
export const WITHDRAWAL_EXCHANGE: RpcMethod<LedgerExchange, LedgerExcerpt> = {
  name: 'Withdrawal.Exchange',
  request: LedgerExchange,
  reply: LedgerExcerpt,
  effect: { does: 'change', object: () => 'the withdrawals', isRoutine: true },
  limitedAs: 'exempt',
  sinceProtocol: 2,
  needs: { rights: () => [['acl:write']] },
};

/** The counts concern all services. */
const WITHDRAWS: Needs<{ readonly Token: string }, never> = {
  permits: (_, may) =>
    may.allows('acl:write') || may.allows('operator:write') || may.allows('service:read-all'),
};

/** Takes the count of the calls that a sidecar has ended. */
export const WITHDRAWAL_ENDED: RpcMethod<EndedCalls, boolean> = {
  name: 'Withdrawal.Ended',
  request: EndedCalls,
  reply: bool,
  effect: { does: 'change', object: ({ Service }) => Service, isRoutine: true },
  sinceProtocol: 2,
  needs: { rights: ({ Service }) => [['service:write', Service]] },
};

/** Waits until the latest withdrawals have had their effect in all places, and reports it. */
export const WITHDRAWAL_EFFECT: RpcMethod<EffectQuestion, WithdrawalEffect> = {
  name: 'Withdrawal.Effect',
  request: EffectQuestion,
  reply: WithdrawalEffect,
  effect: ROUTINE_READ,
  sinceProtocol: 2,
  limitMs: 20 * SECOND_MS,
  needs: WITHDRAWS,
  routing: { to: 'primary', access: 'read' },
};

/** Asks the agents that wait at one server whether they run. The reply has only the named ones, and no records. */
export const WITHDRAWAL_ASK_HOSTS: RpcMethod<HostsQuestion, readonly NodeCalls[]> = {
  name: 'Withdrawal.AskHosts',
  request: HostsQuestion,
  reply: list(NodeCalls),
  effect: ROUTINE_READ,
  sinceProtocol: 2,
  needs: WITHDRAWS,
  routing: { to: 'here', access: 'read' },
};

/** The part of one place in `Withdrawal.Effect`. */
export const WITHDRAWAL_AWAIT: RpcMethod<Awaited, PlaceEffect> = {
  name: 'Withdrawal.Await',
  request: Awaited,
  reply: PlaceEffect,
  effect: ROUTINE_READ,
  sinceProtocol: 2,
  needs: WITHDRAWS,
  routing: { to: 'leader', access: 'read' },
};

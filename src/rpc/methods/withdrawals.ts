/** `Withdrawal.…`: the ledger of withdrawn rights, and what sidecars need of it. */

import { DCSpecificRequest } from '../../model/blocks.ts';
import { IndexedBars } from '../../model/withdrawals/bars.ts';
import { LedgerExcerpt, LedgerExchange } from '../../model/withdrawals/withdrawal.ts';
import { ONLY_READS } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

/** It needs no token, so that a sidecar whose token was deleted hears of that. The reply has no secrets. */
export const WITHDRAWAL_BARS: RpcMethod<DCSpecificRequest, IndexedBars> = {
  name: 'Withdrawal.Bars',
  request: DCSpecificRequest,
  reply: IndexedBars,
  effect: ONLY_READS,
  sinceProtocol: 2,
  needs: NOTHING,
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

/** `Withdrawal.…` on a server. */

import { readBars } from '../../federation/withdrawals/bars.ts';
import { type ServedMethod, serve } from '../../rpc/method.ts';
import { WITHDRAWAL_BARS, WITHDRAWAL_EXCHANGE } from '../../rpc/methods/withdrawals.ts';
import { answerLedgerExchange, type LedgerDeps } from '../withdrawals/exchange.ts';
import type { WriteDeps } from './deps.ts';
import { leadingCurrent } from './read.ts';
import { answerRightsRead } from './rights-read.ts';

export function withdrawalEndpoints(deps: WriteDeps & LedgerDeps): readonly ServedMethod[] {
  return [
    serve(WITHDRAWAL_BARS, (request, origin) =>
      answerRightsRead(deps, request, origin, (reader) => readBars(reader, deps.datacenter)),
    ),
    serve(WITHDRAWAL_EXCHANGE, async (request) => {
      await leadingCurrent(deps);
      return answerLedgerExchange(deps, request);
    }),
  ];
}

/** `Withdrawal.…` on a server. */

import { readBars } from '../../federation/withdrawals/bars.ts';
import { provenSite, type ServedMethod, serve } from '../../rpc/method.ts';
import {
  WITHDRAWAL_AWAIT,
  WITHDRAWAL_BARS,
  WITHDRAWAL_DEVICES,
  WITHDRAWAL_EFFECT,
  WITHDRAWAL_ENDED,
  WITHDRAWAL_EXCHANGE,
} from '../../rpc/methods/withdrawals.ts';
import {
  awaitWithdrawal,
  type EffectDeps,
  EndedCallsCount,
  findEffect,
} from '../withdrawals/effect.ts';
import { answerLedgerExchange, type LedgerDeps } from '../withdrawals/exchange.ts';
import { readHubDevices } from '../withdrawals/unstored.ts';
import type { WriteDeps } from './deps.ts';
import { answerRead, leadingCurrent } from './read.ts';
import { answerRightsRead } from './rights-read.ts';

/** No sidecar has more calls. */
const REPORTED_MAX = 100_000;

export function withdrawalEndpoints(deps: WriteDeps & LedgerDeps): readonly ServedMethod[] {
  return [
    serve(WITHDRAWAL_BARS, (request, origin) =>
      answerRightsRead(deps, request, origin, (reader) => readBars(reader, deps.datacenter)),
    ),
    serve(WITHDRAWAL_DEVICES, (request, origin) => {
      const site = provenSite(origin);
      return answerRead(deps, request, origin, (reader) =>
        readHubDevices(reader, site, request.Groups),
      );
    }),
    serve(WITHDRAWAL_EXCHANGE, async (request) => {
      await leadingCurrent(deps);
      return answerLedgerExchange(deps, request);
    }),
  ];
}

/** These need the leader's links and replicators. */
export function effectEndpoints(given: Omit<EffectDeps, 'ended'>): readonly ServedMethod[] {
  const deps = { ...given, ended: new EndedCallsCount() };
  return [
    serve(WITHDRAWAL_ENDED, ({ Count }) => {
      deps.ended.add(Math.min(Count, REPORTED_MAX), deps.clock.monotonic());
      return true;
    }),
    serve(WITHDRAWAL_EFFECT, (question) => findEffect(deps, question)),
    serve(WITHDRAWAL_AWAIT, (awaited) => awaitWithdrawal(deps, awaited)),
  ];
}

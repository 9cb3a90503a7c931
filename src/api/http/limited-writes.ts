/**
 * Refuses the writes of HTTP clients that exceed the limits of their records, before any server is
 * asked. It checks the request of every method, so a new operation needs no line here. The agent's
 * own calls do not pass through it: anti-entropy must be able to write what was accepted earlier.
 */

import { limitViolation } from '../../model/limits/violation.ts';
import { askBy, callerBy, type RpcCaller } from '../../rpc/method.ts';
import { badRequest } from './message.ts';

export function withLimits(caller: RpcCaller): RpcCaller {
  return callerBy((method, request, by) => {
    const violation = limitViolation(method.request, request);
    if (violation !== null) throw badRequest(violation);
    return askBy(caller, method, request, by);
  }, caller);
}

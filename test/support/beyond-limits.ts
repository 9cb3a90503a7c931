/** Writes as an agent of Consul does: without the limits of records. */

import { askBy, callerBy, type RpcCaller } from '../../src/rpc/method.ts';

/** The same caller, but its limits cannot see the description of a request. */
export function beyondLimits(limited: RpcCaller): RpcCaller {
  return callerBy((method, request, by) => {
    const { encode, decode, zero, isEmpty } = method.request;
    return askBy(limited, { ...method, request: { encode, decode, zero, isEmpty } }, request, by);
  }, limited);
}

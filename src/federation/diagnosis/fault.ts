/**
 * Turns the error of a failed dial or call to another datacenter into a fault: the step that fails,
 * its cause, and a remedy.
 */

import { textOf } from '../../base/errors/text.ts';
import { NO_REMOTE_SERVER } from '../../rpc/errors.ts';
import { codeOf, TlsError } from '../../world/errors.ts';
import { connectResultOf } from '../gateway/connect-result.ts';
import type { Fault } from '../problems/found.ts';
import { fault } from '../problems/found.ts';
import type { Dialed } from './fault.types.ts';
import { connectFault, noGatewayFault, traceFault } from './path-faults.ts';
import { isUnanswered, TracedError } from './trace.ts';

export type { Dialed } from './fault.types.ts';

/** The fault behind the error of a dial or call to another datacenter. */
export function faultOfDial(error: unknown, dialed: Dialed): Fault {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if (cause instanceof TracedError) {
      return traceFault(cause.trace, cause.failure, { ...dialed, via: cause.via });
    }
    if (cause instanceof TlsError) return tlsFault(cause, dialed);
    const address = /^dial tcp (\S+):/.exec(cause.message)?.[1];
    if (address !== undefined && codeOf(cause) !== undefined) {
      return connectFault(connectResultOf(cause), { ...dialed, via: address });
    }
  }
  const text = textOf(error);
  if (text.includes(NO_REMOTE_SERVER)) return noGatewayFault(dialed);
  const { from, to } = dialed;
  return fault('call.failed', { datacenter: to, from, to, error: text });
}

function tlsFault({ failure, message: error }: TlsError, dialed: Dialed): Fault {
  if (isUnanswered(failure)) {
    const end = failure === 'closed' ? 'closed' : 'silent';
    return traceFault({ notes: [], end }, failure, dialed);
  }
  const { from, to, renews } = dialed;
  const fields = { datacenter: to, from, to, error, renews };
  switch (failure) {
    case 'untrusted':
      return fault('tls.other-ca', fields);
    case 'expired':
      return fault('tls.expired', fields);
    case 'name-mismatch':
      return fault('tls.name', fields);
    case 'refused':
    case 'bad-identity':
      return fault('tls.refused', { ...fields, datacenter: from });
    case 'not-tls':
      return fault('tls.not-a-gateway', fields);
    case 'no-version':
      return fault('tls.version', fields);
    default:
      return fault('tls.failed', fields);
  }
}

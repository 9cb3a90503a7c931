/** How a TCP connection failed, in the words of a gateway's note. */

import type { ConnectResult } from '../../wire/wanfed/inquiry.ts';
import { codeOf } from '../../world/errors.ts';

const RESULTS: Readonly<Record<string, ConnectResult>> = {
  ECONNREFUSED: 'refused',
  ECONNRESET: 'refused',
  ETIMEDOUT: 'timeout',
  EHOSTUNREACH: 'unreachable',
  ENETUNREACH: 'unreachable',
  ENOTFOUND: 'unresolved',
  EAI_AGAIN: 'unresolved',
  EAI_FAIL: 'unresolved',
};

export function connectResultOf(error: unknown): ConnectResult {
  return RESULTS[codeOf(error) ?? ''] ?? 'failed';
}

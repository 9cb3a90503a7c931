/** Compresses what the agent of a site answers to its hub, since the line may be metered. */

import { gunzipSync, gzipSync } from 'node:zlib';
import { codeOf } from '../../world/errors.ts';

/** The most that one answer may have, before it is compressed. */
export const AGENT_BODY_BYTES_MAX = 1024 * 1024;

const TOO_LARGE = `the answer has more than ${AGENT_BODY_BYTES_MAX} bytes`;

/** Throws if the body is too large. */
export function packAgentBody(body: Uint8Array): Uint8Array {
  if (body.length > AGENT_BODY_BYTES_MAX)
    throw new Error(`${TOO_LARGE}: run this on a host of the site`);
  return gzipSync(body);
}

/** Throws if the bytes are damaged, or would become too large. */
export function unpackAgentBody(packed: Uint8Array): string {
  try {
    return gunzipSync(packed, { maxOutputLength: AGENT_BODY_BYTES_MAX }).toString('utf8');
  } catch (cause) {
    throw codeOf(cause) === 'ERR_BUFFER_TOO_LARGE' ? new Error(TOO_LARGE, { cause }) : cause;
  }
}

/** Compresses what the agent of a site answers to its hub, since the line may be metered. */

import { gunzipSync, gzipSync } from 'node:zlib';
import { SECOND_MS } from '../../base/time.ts';
import { codeOf } from '../../world/errors.ts';

/** The most that one answer may have, before it is compressed. */
export const AGENT_BODY_BYTES_MAX = 1024 * 1024;

/** A log travels in batches. The site keeps to these limits, and its hub enforces them. */
export const LOG_BATCH = { bytesMax: 32 * 1024, intervalMs: SECOND_MS } as const;
/** A full batch is followed by a line that counts what was left out. */
export const LOG_BODY_BYTES_MAX = LOG_BATCH.bytesMax + 1024;

const describeExcess = (bytesMax: number) => `the answer has more than ${bytesMax} bytes`;

/** Throws if the body is too large. */
export function packAgentBody(body: Uint8Array): Uint8Array {
  if (body.length > AGENT_BODY_BYTES_MAX)
    throw new Error(`${describeExcess(AGENT_BODY_BYTES_MAX)}: run this on a host of the site`);
  return gzipSync(body);
}

/** Throws if the bytes are damaged, or would become too large. */
export function unpackAgentBody(packed: Uint8Array, bytesMax: number): string {
  try {
    return gunzipSync(packed, { maxOutputLength: bytesMax }).toString('utf8');
  } catch (cause) {
    throw codeOf(cause) === 'ERR_BUFFER_TOO_LARGE'
      ? new Error(describeExcess(bytesMax), { cause })
      : cause;
  }
}

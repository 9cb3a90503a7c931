/**
 * Names that new keys cannot have (since Consul 1.22): `/v1/kv/` does not reach them, or programs
 * that write keys to files would leave their folder. Keys that exist can be used as before.
 */

import { KeyRequest } from '../../../model/kv.ts';
import { KVS_GET } from '../../../rpc/methods/kvs.ts';
import type { HttpContext } from '../context.ts';
import { badRequest, type HttpRequest } from '../message.ts';
import { written } from './acl-common.ts';

const DOUBTFUL = /^[/\s]|\s$|(^|\/)\.\.(\/|$)/;

export function isDoubtfulKey(key: string, { keyNames }: HttpContext): boolean {
  return DOUBTFUL.test(key) && keyNames !== 'any';
}

/** Rejects with an HttpError (400) unless the doubtful key exists. */
export async function refuseNewKey(
  http: HttpRequest,
  context: HttpContext,
  Key: string,
): Promise<void> {
  const request = KeyRequest.of({ ...written(http, context), Key });
  const { Entries } = await context.rpc.call(KVS_GET, request, http.signal);
  if (Entries?.[0] !== undefined) return;
  const remedy = `rename ${JSON.stringify(Key)}, or set disable_kv_key_validation`;
  throw badRequest(`invalid key name, ${faultOf(Key)}: ${remedy}`);
}

function faultOf(key: string): string {
  if (key.startsWith('/')) return "must not begin with '/'";
  return key === key.trim()
    ? 'path traversal is not allowed'
    : 'leading/trailing spaces are not allowed';
}

/** Asks an agent for the untrusted sites, which commands for the whole federation leave out. */

import { isUnknownMethod } from '../rpc/errors.ts';
import type { ReplyOf } from '../wire/http/api.ts';
import { type HttpAnswer, type HttpRequest, UnexpectedStatusError } from '../wire/http/client.ts';

const OK = 200;
const NOT_FOUND = 404;

/** The part of `AgentApi` that is needed here. That module uses this one. */
interface Asking {
  ask(request: HttpRequest & { readonly query: Record<string, undefined> }): Promise<HttpAnswer>;
}

export type KnownSites = { readonly names: readonly string[] } | { readonly failure: unknown };

/** Never rejects: the caller's work does not depend on the list, but must report a `failure`. */
export async function untrustedSites(api: Asking, timeoutMs: number): Promise<KnownSites> {
  const path = '/v1/operator/federation/sites';
  try {
    const query = { dc: undefined, stale: undefined };
    const { status, body } = await api.ask({ method: 'GET', path, query, timeoutMs });
    const text = body.toString('utf8').trim();
    if (status === OK) {
      const sites: ReplyOf<`GET ${typeof path}`> = JSON.parse(text);
      return { names: sites.map(({ Name }) => Name) };
    }
    // Consul and earlier releases have no sites.
    if (status === NOT_FOUND || isUnknownMethod(text)) return { names: [] };
    return { failure: new UnexpectedStatusError(status, text) };
  } catch (failure) {
    return { failure };
  }
}

/** Asks an agent for the untrusted sites, which its routes for the whole federation leave out, and reads in them. */

import type { DatacenterAnswer } from '../api/http/watch/protocol.ts';
import { textOf } from '../base/errors/text.ts';
import { SECOND_MS } from '../base/time.ts';
import { isUnknownMethod, NOT_FOR_SITES } from '../rpc/errors.ts';
import type { ReplyOf } from '../wire/http/api.ts';
import { type HttpAnswer, type HttpRequest, UnexpectedStatusError } from '../wire/http/client.ts';

const OK = 200;
const FORBIDDEN = 403;
const NOT_FOUND = 404;
const NO_ANSWER = 504;
/** As long as the agent waits for a datacenter. */
const READ_MS = 5 * SECOND_MS;
/** So many sites are asked at once. One that is offline fails at once, so few wait. */
const ASKED_MAX = 32;

interface Read {
  readonly path: string;
  readonly query: Readonly<
    Record<string, string | number | boolean | readonly string[] | undefined>
  >;
}

/** The part of `AgentApi` that is needed here. That module uses this one. */
interface Asking {
  ask(request: HttpRequest & Read): Promise<HttpAnswer>;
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
    // Consul has no sites.
    if (status === NOT_FOUND || isUnknownMethod(text)) return { names: [] };
    return { failure: new UnexpectedStatusError(status, text) };
  } catch (failure) {
    return { failure };
  }
}

export interface Unasked {
  readonly name: string;
  /** One sentence. */
  readonly why: string;
}

/** Makes one read in each of these sites. Never rejects. */
export async function readInSites<Value>(
  api: Asking,
  names: readonly string[],
  read: Read,
  parse: (text: string) => Value,
) {
  const outcomes: (DatacenterAnswer<Value> | Unasked)[] = [];
  const waiting = names.entries();
  const work = async (): Promise<void> => {
    for (const [at, name] of waiting) outcomes[at] = await readInSite(api, name, read, parse);
  };
  await Promise.all(Array.from({ length: ASKED_MAX }, work));
  return {
    answers: outcomes.filter((one) => 'Datacenter' in one),
    unasked: outcomes.filter((one) => 'why' in one),
  };
}

async function readInSite<Value>(
  api: Asking,
  name: string,
  { path, query }: Read,
  parse: (text: string) => Value,
): Promise<DatacenterAnswer<Value> | Unasked> {
  try {
    const asked = { path, query: { ...query, dc: name }, timeoutMs: READ_MS };
    const { status, body } = await api.ask({ method: 'GET', ...asked });
    const text = body.toString('utf8').trim();
    if (status === OK) return { Datacenter: name, Value: parse(text) };
    if (text.includes(NOT_FOR_SITES)) return { name, why: 'Run this command on their own hosts.' };
    if (status === FORBIDDEN)
      return { name, why: 'That needs a token with "write" for operator and acl.' };
    return { Datacenter: name, Error: { Status: status, Message: text } };
  } catch (error) {
    return { Datacenter: name, Error: { Status: NO_ANSWER, Message: textOf(error) } };
  }
}

/**
 * Keeps the open calls of a port when it gets another token, and its former token is then deleted.
 *
 * The servers tie a certificate to the token that has asked for it. Each request of the agent's own
 * sidecars also has a secret for its name and token. Asking with the new token and the former secret
 * passes the former certificates on to the new token.
 */

import { digestOf } from '../../federation/members/digest.ts';
import { api } from '../../wire/http/api.ts';
import type { HttpRequest } from '../../wire/http/client.ts';

const LEAF_PATH = api('GET /v1/agent/connect/ca/leaf/{service}', { service: 'x' }).slice(0, -1);
/** A call that has outlasted so many tokens ends with the first of them. */
const FORMER_TOKENS_MAX = 8;
const HAND_OVER_LIMIT_MS = 10_000;

export interface TokenUser {
  readonly sidecar: { readonly As: string };
  readonly token: string;
  /** The oldest first. */
  readonly formerTokens: readonly string[];
}

/** `seed` is a secret of the agent, without which nobody can claim the certificates of its sidecars. */
function holderOf(seed: string, service: string, token: string): string {
  return digestOf(JSON.stringify([seed, service, token]));
}

/** Adds the holder to a request for a certificate, and leaves any other request as it is. */
export function withHolder(seed: string, user: TokenUser, request: HttpRequest): HttpRequest {
  const { path } = request;
  if (!path.startsWith(LEAF_PATH) || path.includes('holder=')) return request;
  const holder = holderOf(seed, user.sidecar.As, user.token);
  return { ...request, path: `${path}${path.includes('?') ? '&' : '?'}holder=${holder}` };
}

export function listFormerTokens({ token, formerTokens }: TokenUser, next: string) {
  return [...formerTokens, token].filter((one) => one !== next).slice(-FORMER_TOKENS_MAX);
}

/** The requests that pass on the certificates of the user's former tokens, unless a port still has those. */
export function listHandOvers(seed: string, user: TokenUser, all: readonly TokenUser[]) {
  const service = user.sidecar.As;
  const used = new Set(all.filter((one) => one.sidecar.As === service).map(({ token }) => token));
  return user.formerTokens
    .filter((token) => !used.has(token))
    .map((token): HttpRequest => {
      const holder = holderOf(seed, service, token);
      const path = api('GET /v1/agent/connect/ca/leaf/{service}', { service, holder });
      return { method: 'GET', path, timeoutMs: HAND_OVER_LIMIT_MS };
    });
}

/** The messages between a proxy and its control plane, for both forms of xDS. */

import type { EncodedResource } from './encoded.ts';

/**
 * `changes`: only new, changed and removed resources (delta xDS); `whole state`: all resources of a
 * type after each change.
 */
export type ExchangeForm = 'changes' | 'whole state';

/** A request of either form. It subscribes to resources, and accepts or rejects a response. */
export interface ProxyRequest {
  readonly type: string;
  /** Identifies the response that is accepted or rejected; '' if there is none. */
  readonly nonce: string;
  /** The reason why the response was rejected; '' if it was accepted. */
  readonly refusal: string;
  /** The requested names: additional ones for `changes`, all of them for `whole state`. */
  readonly names: readonly string[];
  readonly unsubscribed: readonly string[];
  /** Versions that a reconnecting Envoy already has. */
  readonly known: Readonly<Record<string, string>>;
}

export interface ProxyResponse {
  readonly type: string;
  readonly nonce: string;
  readonly resources: readonly EncodedResource[];
  readonly removed: readonly string[];
}

/** Begins the end of a listener's version that changes only with its intentions. */
export const ACCESS_MARK = '.';

/** That end of a version; '' for a resource that enforces no intentions. */
export function accessVersionOf(version = ''): string {
  return version.includes(ACCESS_MARK) ? version.slice(version.indexOf(ACCESS_MARK)) : '';
}

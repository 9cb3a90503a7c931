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

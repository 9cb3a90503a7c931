/**
 * Lets a server refuse connections from a datacenter that was removed from the federation. Such a
 * peer is recognised by the datacenter's name in its certificate.
 */

import type { StoreReader } from '../../state/store/view.ts';
import type { TlsHandshake } from '../../world/world.ts';
import { charterIn } from './charter.ts';
import { removedText } from './removed-text.ts';

export interface RefusalDeps {
  readonly datacenter: string;
  readonly stored: () => StoreReader;
  readonly isServerOf: (tls: TlsHandshake, datacenter: string) => boolean;
}

/**
 * The text of the refusal if the peer is a server of a removed datacenter; otherwise `undefined`.
 */
export function removalRefusal(
  deps: RefusalDeps,
  tls: TlsHandshake | undefined,
): string | undefined {
  if (tls === undefined) return undefined;
  const name = charterIn(deps.stored()).Removed.find((removed) => deps.isServerOf(tls, removed));
  if (name === undefined || deps.isServerOf(tls, deps.datacenter)) return undefined;
  return removedText(name);
}

/** The kinds of config entries that need stronger rights to read, and that no diagnosis token reads. */

import { INLINE_CERTIFICATE } from '../api-gateway/entries.ts';
import { JWT_PROVIDER } from './jwt-provider.ts';

export function mayHaveSecretKeys(kind: string): boolean {
  return kind === INLINE_CERTIFICATE || kind === JWT_PROVIDER;
}

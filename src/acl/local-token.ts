/** Local tokens are valid in one datacenter only, and must not be sent to others. */

import type { StoreSource } from '../state/store/store.ts';
import { aclTokensTable } from '../state/store/tables.ts';
import { PERMISSION_DENIED } from './errors.ts';

/** The fields of a request that may contain a token. */
interface Asking {
  readonly Token?: unknown;
  readonly TokenID?: unknown;
}

/**
 * Prepares requests for other datacenters: a caller with a local token is anonymous there. `elsewhere`
 * returns the token that stands for a diagnosis token there, and `undefined` for any other secret.
 *
 * The returned function refuses a person's local session. A laptop calls from the internet, and must not
 * get the anonymous token's rights, which are meant for callers inside the network.
 */
export function tokenStripper(
  store: StoreSource,
  elsewhere: (secret: string) => string | undefined = () => undefined,
): <Request>(request: Request) => Request {
  const findLocal = (secret: unknown) => {
    if (typeof secret !== 'string' || secret === '') return undefined;
    const token = store.view().first(aclTokensTable, secret);
    return token?.Local ? token : undefined;
  };
  return (request) => {
    const { Token, TokenID } = (request ?? {}) as Asking;
    const other = typeof Token === 'string' ? elsewhere(Token) : undefined;
    if (other !== undefined)
      return { ...request, Token: other, ...(findLocal(TokenID) && { TokenID: '' }) };
    const asks = findLocal(Token);
    if (asks?.Person)
      throw new Error(
        `${PERMISSION_DENIED}: this session is valid only in ${asks.Person.Datacenter}`,
      );
    // The request may also be about a token.
    const isAskedFor = findLocal(TokenID);
    if (!asks && !isAskedFor) return request;
    return { ...request, ...(asks && { Token: '' }), ...(isAskedFor && { TokenID: '' }) };
  };
}

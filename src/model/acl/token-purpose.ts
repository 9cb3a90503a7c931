/**
 * What `start` has made a token for, such as `Datacenter west: gateway`. The purpose is fixed when
 * the token is created, and stays with its accessor ID. A new description does not end it, and a
 * token that copies the description does not get it.
 *
 * Every datacenter, snapshot and backup needs the purpose together with the token, so it is stored
 * in the token. `start` writes it as the description. As soon
 * as a request makes the two differ, the purpose moves to the field `Type`. No request can set that
 * field to such a value, and it is part of the hash that replication compares. Consul gives a meaning only to
 * `client` and `management`.
 */

import { hostUseOf } from './host-access.ts';

/** The purpose of the first management token, which is made from `acl.tokens.initial_management`. */
export const MANAGEMENT_PURPOSE = 'Master Token';

const PREFIX = 'purpose:';
const OF_DATACENTER = /^Datacenter (\S+): (?:gateway|replication|agent \S+)$/;
const OF_FORMER_PRIMARY = /^Replication token of the former primary (\S+)$/;

/** A token, or a policy, which has no `Type`. */
export interface Described {
  readonly Description: string;
  readonly Type?: string;
}

/** Empty for a token that an operator has made. */
export function purposeOf({ Description, Type = '' }: Described): string {
  if (Type.startsWith(PREFIX)) return Type.slice(PREFIX.length);
  if (Description === MANAGEMENT_PURPOSE) return Type === 'client' ? '' : Description;
  const isPurpose = datacenterIn(Description) ?? formerPrimaryIn(Description);
  return Type === '' && isPurpose !== undefined ? Description : '';
}

/** The token with this purpose, whatever its description says. */
export function withPurpose<Token extends Required<Described>>(
  token: Token,
  purpose: string,
): Token {
  return purposeOf(token) === purpose ? token : { ...token, Type: PREFIX + purpose };
}

/** The datacenter whose gateways, servers or hosts use a token with this purpose. */
export function datacenterIn(purpose: string): string | undefined {
  return OF_DATACENTER.exec(purpose)?.[1] ?? hostUseOf(purpose)?.Datacenter;
}

/** The former primary datacenter that replicates with a token of this purpose. */
export function formerPrimaryIn(purpose: string): string | undefined {
  return OF_FORMER_PRIMARY.exec(purpose)?.[1];
}

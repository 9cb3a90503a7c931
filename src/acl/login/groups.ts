/** Makes the person on a login's token from the binding rules of the types `people` and `site-read`. */

import * as z from 'zod/mini';
import type { ACLBindingRule } from '../../model/acl/acl.ts';
import { GROUPS_MAX } from '../../model/ca/identity.ts';
import { parseIfJson } from '../../model/fleet/keys.ts';
import { personNameViolation } from '../../model/people/names.ts';
import { ACLPerson, BIND_GROUP, BIND_SITE_READ, bindsPeople } from '../../model/people/person.ts';
import { LoginDenied, type LoginIdentity } from './auth-method.ts';
import { bindingsOf } from './bindings.ts';
import { readsUnknown } from './editable.ts';
import { JWT_SELECTABLE } from './jwt.ts';

/** Of the mapped claims, which the token keeps. Two hundred groups of Entra ID take a quarter of this. */
const CLAIMS_LENGTH_MAX = 32_768;

const storedClaims = z.object({
  selectable: z.unknown(),
  variables: z.array(z.tuple([z.string(), z.string()])),
  editable: z.array(z.string()),
  known: z.array(z.string()),
});

/**
 * The name of a person, from the claim that says who they are. Addresses are compared in lower case. Any
 * other text that is no name is escaped, in a way that never gives two people the same one.
 */
export function toPersonName(claimed: string): string {
  const address = claimed.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  const name = claimed.includes('@') ? address : claimed;
  if (!name.includes('%') && personNameViolation(name) === undefined) return name;
  const toHex = (text: string): string => Buffer.from(text).toString('hex').replace(/../g, '%$&');
  return claimed.replace(/[^\w.-]/gu, toHex);
}

/** Throws a `LoginError`. */
export function personOf(
  rules: readonly ACLBindingRule[],
  known: Pick<ACLPerson, 'Name' | 'Method' | 'Datacenter'>,
  identity: Omit<LoginIdentity, 'person'>,
): ACLPerson {
  const { selectable, variables, editable, known: told = [] } = identity;
  // Taken for empty, an unknown claim would pass a selector such as `temps not in list.groups`.
  const own = rules.filter((rule) => bindsPeople(rule.BindType) && !readsUnknown(rule, told));
  const bindings = bindingsOf(own, { selectable: JWT_SELECTABLE }, { person: '', ...identity });
  const named = (wanted: string): readonly string[] =>
    [...new Set(bindings.flatMap(({ type, name }) => (type === wanted ? name : [])))].sort();
  const [Groups, Reads] = [named(BIND_GROUP), named(BIND_SITE_READ)];
  const Claims = JSON.stringify({ selectable, variables: [...variables], editable, known: told });
  if (Math.max(Groups.length, Reads.length) > GROUPS_MAX)
    throw new LoginDenied(
      `the binding rules give one person more than ${GROUPS_MAX} groups or patterns of sites`,
    );
  if (Claims.length > CLAIMS_LENGTH_MAX)
    throw new LoginDenied(
      `the mapped claims have more than ${CLAIMS_LENGTH_MAX} characters: let the provider send fewer groups`,
    );
  const { Name, Method, Datacenter } = known;
  return ACLPerson.of({ Name, Method, Datacenter, Groups, Reads, Claims });
}

/** What the provider has last said about a person; `undefined` if it cannot be read. */
export function readStoredIdentity({
  Claims,
}: ACLPerson): Omit<LoginIdentity, 'person'> | undefined {
  const stored = storedClaims.safeParse(parseIfJson(Claims)).data;
  return (
    stored && {
      selectable: stored.selectable,
      variables: new Map(stored.variables),
      editable: stored.editable,
      known: stored.known,
    }
  );
}

/**
 * Tells the claims that a provider vouches for from those that their user can edit, and names the
 * person by the former alone.
 */

import { type Claims, mappedValues } from './claims.ts';

/** The profile of OpenID Connect (Core 1.0, 5.1), and the name that Entra ID marks as for display only. */
const PROFILE: ReadonlySet<string> = new Set([
  ...['name', 'given_name', 'family_name', 'middle_name', 'nickname', 'preferred_username'],
  ...['profile', 'picture', 'website', 'gender', 'birthdate', 'zoneinfo', 'locale', 'address'],
  'unique_name',
]);

/** Claims that count only if one of these others is true. `xms_edov` is Entra ID's. */
const PROOFS: ReadonlyMap<string, readonly string[]> = new Map([
  ['email', ['email_verified', 'xms_edov']],
  ['phone_number', ['phone_number_verified']],
]);

/** The name in `ClaimMappings` of the claim that names the person. */
export const PERSON_VALUE = 'person';

/** The claim at the top of the token, for a name or a JSON pointer. */
export function topClaimOf(claim: string): string {
  if (!claim.startsWith('/')) return claim;
  return (claim.split('/')[1] ?? '').replaceAll('~1', '/').replaceAll('~0', '~');
}

/** Without `claims`: whether it is editable in every token. */
function isEditable(claim: string, claims?: Claims): boolean {
  const top = topClaimOf(claim);
  const proofs = PROOFS.get(top);
  if (proofs === undefined || claims === undefined) return PROFILE.has(top);
  // Some providers send the truth value as a text.
  return !proofs.some((proof) => claims[proof] === true || claims[proof] === 'true');
}

/** Whether a claim needs a proof, and the claims say neither yes nor no. */
export function lacksProof(claim: string, claims: Claims): boolean {
  return PROOFS.get(claim)?.every((proof) => !(proof in claims)) ?? false;
}

export interface ClaimMappings {
  readonly ClaimMappings: ReadonlyMap<string, string>;
  readonly ListClaimMappings: ReadonlyMap<string, string>;
}

/** The variables, such as `value.first_name`, whose claims the user can edit. */
export function editableVariables(mappings: ClaimMappings, claims?: Claims): readonly string[] {
  return selectVariables(mappings, (claim) => isEditable(claim, claims));
}

/** The variables whose claims pass the test. */
export function selectVariables(mappings: ClaimMappings, passes: (claim: string) => boolean) {
  const among = (kind: string, mapping: ReadonlyMap<string, string>): readonly string[] =>
    [...mapping].filter(([claim]) => passes(claim)).map(([, to]) => `${kind}.${to}`);
  return [...among('value', mappings.ClaimMappings), ...among('list', mappings.ListClaimMappings)];
}

/** The claim that is mapped to `person`, or else the verified address, or else the subject. */
export function personIn(claims: Claims, { ClaimMappings }: ClaimMappings): string {
  const chosen = [...ClaimMappings].find(([, to]) => to === PERSON_VALUE)?.[0];
  if (chosen !== undefined && !isEditable(chosen, claims)) {
    const name = mappedValues(claims, new Map([[chosen, PERSON_VALUE]]))[PERSON_VALUE];
    if (name) return name;
  }
  const { email, sub } = claims;
  if (typeof email === 'string' && email !== '' && !isEditable('email', claims)) return email;
  return typeof sub === 'string' ? sub : '';
}

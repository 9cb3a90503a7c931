/** Turns the tokens that a provider has issued into the identity of a login. */

import type { TokenEndpointResponse } from 'openid-client';
import { LoginDenied, type LoginDeps, LoginError, type LoginIdentity } from '../auth-method.ts';
import { type Claims, claimAt, requireAudience } from '../claims.ts';
import { claimsIssuedBy, identityIn } from '../jwt.ts';
import { lacksProof, selectVariables, topClaimOf } from '../person.ts';
import { openidClient } from './library.lazy.ts';
import { isEntraId, type Provider } from './provider.ts';
import type { Flow, OidcSettings } from './settings.ts';

/** The provider has answered, and its claims admit nobody. Asking again would not help. */
export class UnusableClaims extends LoginDenied {}

export interface Vouched {
  readonly identity: LoginIdentity;
  readonly subject: string;
  readonly claims: Claims;
  /** The mapped claims that the login and each refresh since have left out. Only these count as empty. */
  readonly empty: string[];
}

export interface Issued {
  readonly flow: Flow;
  readonly tokens: TokenEndpointResponse;
  /** At a refresh, whose answer need not have an ID token: the subject of the login. */
  readonly subject?: string;
  /** At a refresh: `empty` of the last answer. */
  readonly emptyBefore?: readonly string[];
}

export interface IdentityDeps extends LoginDeps {
  readonly settings: OidcSettings;
  readonly provider: Provider;
}

/** Rejects with a `LoginError`. */
export async function identifyPerson(deps: IdentityDeps, issued: Issued): Promise<Vouched> {
  const signed = await signedClaims(deps, issued);
  const subject = issued.subject ?? String(signed['sub']);
  if ('sub' in signed && signed['sub'] !== subject) {
    throw new UnusableClaims('the provider now names another subject');
  }
  if (issued.subject === undefined) requireAssurance(signed, deps.settings);
  requireWhole(signed, deps.settings);
  const claims = await withUserInfo(deps, { subject, ...issued }, signed);
  requireWhole(claims, deps.settings);
  const absent = listMapped(deps.settings).filter((one) => (claimAt(claims, one) ?? null) === null);
  const empty = absent.filter((one) => issued.emptyBefore?.includes(one) ?? true);
  const unknown = absent.filter((one) => !empty.includes(one));
  requireSameClaims(issued, unknown);
  const known = selectVariables(deps.settings, (claim) => !unknown.includes(claim));
  try {
    return { identity: { ...identityIn(claims, deps.settings), known }, subject, claims, empty };
  } catch (cause) {
    throw cause instanceof LoginError ? new UnusableClaims(cause.message, { cause }) : cause;
  }
}

/** The library has checked issuer, audience and nonce. */
async function signedClaims(deps: IdentityDeps, { tokens, subject }: Issued): Promise<Claims> {
  const { settings, provider, clock } = deps;
  if (tokens.id_token === undefined) {
    if (subject !== undefined) return {};
    throw new LoginError('the provider has sent no ID token: allow the client the scope openid');
  }
  const { keys } = await provider.discovered();
  const claims = await claimsIssuedBy(keys, tokens.id_token, settings, clock);
  requireAudience(claims, settings.BoundAudiences, 'any');
  return claims;
}

/** The request for a level passes the browser, whose user could have removed it. */
function requireAssurance({ acr }: Claims, { OIDCACRValues }: OidcSettings): void {
  if (OIDCACRValues.length === 0 || OIDCACRValues.some((one) => one === acr)) return;
  const given = JSON.stringify(acr ?? '');
  throw new UnusableClaims(`the login has the level (acr) ${given}, which is not in OIDCACRValues`);
}

/** Names, and JSON pointers. */
function listMapped({ ClaimMappings, ListClaimMappings }: OidcSettings): readonly string[] {
  return [...ClaimMappings.keys(), ...ListClaimMappings.keys()];
}

function mappedClaims(settings: OidcSettings): readonly string[] {
  return listMapped(settings).map(topClaimOf);
}

/**
 * Entra ID leaves out the groups of a member of more than 200, and says so in another claim. Taken for
 * an empty list, they would pass a selector such as `contractors not in list.groups`.
 */
function requireWhole(claims: Claims, settings: OidcSettings): void {
  const { _claim_names: elsewhere, hasgroups } = claims;
  const omitted = [...Object.keys(elsewhere ?? {}), ...(hasgroups ? ['groups'] : [])];
  const lacking = mappedClaims(settings).find((one) => omitted.includes(one) && !(one in claims));
  if (lacking === undefined) return;
  throw new UnusableClaims(
    `the provider has left out the claim ${JSON.stringify(lacking)}, as Entra ID does above 200 groups. Let it send only the groups that are assigned to the application, or map the claim "roles"`,
  );
}

/** A provider may have a claim only in ID tokens. Without one, the absence of that claim says nothing. */
function requireSameClaims({ tokens }: Issued, [lacking]: readonly string[]): void {
  if (tokens.id_token !== undefined || lacking === undefined) return;
  throw new UnusableClaims(
    `the refresh has brought no ID token, and the user info lacks the claim ${JSON.stringify(lacking)}. Let the provider send it there too`,
  );
}

/** Asks only if the ID token lacks something. A failure is an error, since it is not an empty list of groups. */
async function withUserInfo(
  { settings, provider }: IdentityDeps,
  { flow, tokens, subject }: Issued & { readonly subject: string },
  signed: Claims,
): Promise<Claims> {
  const { metadata } = await provider.discovered();
  const wanted = ['sub', 'email', ...mappedClaims(settings)];
  // Okta has proofs only in the user info. Entra ID has none there, and refuses tokens for other APIs.
  const isSettled = (claim: string): boolean =>
    claim in signed && (isEntraId(metadata) || !lacksProof(claim, signed));
  if (wanted.every(isSettled)) return signed;
  if (metadata.userinfo_endpoint === undefined) return { sub: subject, ...signed };
  const info = await provider.call(flow, (client) =>
    openidClient().fetchUserInfo(client, tokens.access_token, subject),
  );
  // A proof holds only for the address that it has come with.
  const source = 'email' in signed && signed['email'] !== info.email ? signed : info;
  const { email_verified, xms_edov } = 'email' in signed ? { ...source, ...signed } : source;
  return { ...info, ...signed, email_verified, xms_edov };
}

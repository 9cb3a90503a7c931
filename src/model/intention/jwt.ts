/** The JWTs that intentions require. */

import type { JwtProviderEntry } from '../config-entry/jwt-provider.ts';
import { aboutEach, lineViolation, type Violation } from '../envoy/values.ts';
import type {
  Intention,
  IntentionPermission,
  JwtRequirement,
  ServiceIntentions,
} from './intention.ts';

/** An intention with those of its providers that exist, and that Envoy accepts. */
export type ProvidedIntention = Intention & { readonly providers?: readonly JwtProviderEntry[] };

interface Requiring {
  readonly JWT: JwtRequirement | null;
}

/** The providers of which one must have signed the token; none if no token is required. */
export function providersIn({ JWT }: Requiring): readonly string[] {
  return (JWT?.Providers ?? []).map(({ Name }) => Name);
}

/** The JWT providers that an intention and its permissions name. */
export function providersOfIntention(
  intention: Requiring & { readonly Permissions: readonly IntentionPermission[] | null },
): readonly string[] {
  return [intention, ...(intention.Permissions ?? [])].flatMap(providersIn);
}

export function providersOfEntry({ JWT, Sources }: ServiceIntentions): readonly string[] {
  const Permissions = (Sources ?? []).flatMap((source) => source.Permissions ?? []);
  return providersOfIntention({ JWT, Permissions });
}

export function requirementViolation({ JWT }: Requiring): Violation {
  return aboutEach('JWT.Providers', JWT?.Providers, ({ Name, VerifyClaims }) => {
    if (Name === '') return ': JWT provider name is required';
    return aboutEach('.VerifyClaims', VerifyClaims, ({ Path, Value }) =>
      !Path?.length || Path.includes('')
        ? '.Path must name a claim, as ["role"]'
        : lineViolation([...Path, Value].join(' ')),
    );
  });
}

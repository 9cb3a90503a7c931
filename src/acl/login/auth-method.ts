/**
 * Auth methods: they verify a token of another system (a JWT, a service account of Kubernetes) and
 * return the identity of its holder. Binding rules turn this identity into rights.
 */

import type { ObjectShape } from '../../model/filter/fields.ts';
import type { Clock, World } from '../../world/world.ts';

/** A login or an auth method was rejected. The client gets the message. */
export class LoginError extends Error {
  override readonly name = 'LoginError';
}

/** The identity that a verified token contains. */
export interface LoginIdentity {
  /** For selectors; has the shape that the method declares. */
  readonly selectable: unknown;
  /** For templates in the names of bindings. */
  readonly variables: ReadonlyMap<string, string>;
}

export interface AuthMethod {
  readonly selectable: ObjectShape;
  /** Names of all variables that an identity may have. */
  readonly variables: readonly string[];
  /** Rejects with a `LoginError`. */
  verify(bearerToken: string): Promise<LoginIdentity>;
}

export interface LoginDeps {
  readonly world: Pick<World, 'network' | 'disk' | 'proxies'>;
  readonly clock: Clock;
}

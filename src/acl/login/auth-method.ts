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

/** A login has failed for a reason that is the caller's, so the same request would fail again. */
export class LoginDenied extends LoginError {}

/** The identity that a verified token contains. */
export interface LoginIdentity {
  /** For selectors; has the shape that the method declares. */
  readonly selectable: unknown;
  /** For templates in the names of bindings. */
  readonly variables: ReadonlyMap<string, string>;
  /** Who has logged in, by a claim that its user cannot edit. Empty if there is none. */
  readonly person: string;
  /** The names of the values and lists that the user could have chosen, such as `value.first_name`. */
  readonly editable: readonly string[];
  /** The names of the values and lists that the provider has sent, or has left out at a login. */
  readonly known?: readonly string[] | undefined;
}

export interface AuthMethod {
  readonly selectable: ObjectShape;
  /** Names of all variables that an identity may have. */
  readonly variables: readonly string[];
  /** Set if no binding rule may read what a user can edit: the variables that are always so. */
  readonly editable?: readonly string[];
  /** The same for the rules that bind groups of people. Absent: the method admits no people. */
  readonly editableOfPeople?: readonly string[];
  /** Set if opening the method has not asked its provider. Rejects with a `LoginError`. */
  probe?(): Promise<void>;
  /** Rejects with a `LoginError`. */
  verify(bearerToken: string): Promise<LoginIdentity>;
}

export interface LoginDeps {
  readonly world: Pick<World, 'network' | 'disk' | 'proxies'>;
  readonly clock: Clock;
  /** How often a request is repeated that the provider answers with a status of 500 or more. */
  readonly retriesMax?: number;
}

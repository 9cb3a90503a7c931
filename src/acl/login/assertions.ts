/**
 * Claim assertions: filters that the claims of an agent's token must match. The names in the
 * agent's request are filled in first, as in `value.node == "${node}"`.
 */

import { TemplateError } from '../../base/hil/values.ts';
import { compileFilter, type Predicate } from '../../model/filter/filter.ts';
import { FilterError } from '../../model/filter/parse.ts';
import { LoginError, type LoginIdentity } from './auth-method.ts';
import { JWT_SELECTABLE } from './jwt.ts';
import { filledTemplate } from './template.ts';

/** Settings of an auth method of type `jwt`, from a configuration file. */
export type JwtSettings = Readonly<
  Record<string, string | number | readonly string[] | Readonly<Record<string, string>>>
>;

/** How servers check the JWT of a client. */
export interface AutoConfigAuthorization {
  /** Whether they send settings to clients. */
  readonly enabled: boolean;
  readonly method: JwtSettings;
  /** Filters that the claims must match. */
  readonly claimAssertions: readonly string[];
}

/** The names in the request of an agent. */
export interface RequestedNames {
  readonly node: string;
  readonly segment: string;
  readonly partition: string;
}

/** Throws a `LoginError` for an assertion that is no valid filter with these names. */
export function compileAssertion(
  assertion: string,
  names: RequestedNames,
): Predicate<LoginIdentity['selectable']> {
  try {
    return compileFilter(filledTemplate(assertion, new Map(Object.entries(names))), JWT_SELECTABLE);
  } catch (cause) {
    if (!(cause instanceof FilterError || cause instanceof TemplateError)) throw cause;
    const fault = cause.cause instanceof FilterError ? cause.cause.message : cause.message;
    throw new LoginError(fault, { cause });
  }
}

/**
 * Binding rules: they select the identities and roles that a login gets, by the caller's identity.
 */

import { TemplateError } from '../../base/hil/values.ts';
import type { ACLBindingRule } from '../../model/acl.ts';
import { compileFilter } from '../../model/filter/filter.ts';
import { FilterError } from '../../model/filter/parse.ts';
import { type AuthMethod, LoginError, type LoginIdentity } from './auth-method.ts';
import { filledTemplate } from './template.ts';

export type BindType = 'service' | 'node' | 'role';

export interface Binding {
  readonly type: BindType;
  readonly name: string;
}

/** Whether a name is valid for this type of binding. */
export type NameTest = (type: BindType, name: string) => boolean;

function isBindType(text: string): text is BindType {
  return text === 'service' || text === 'node' || text === 'role';
}

/** Throws a `LoginError` for a rule that could never bind anything. */
export function requireBindable(rule: ACLBindingRule, method: AuthMethod, isName: NameTest): void {
  const refused = (why: string): LoginError => new LoginError(`Invalid Binding Rule: ${why}`);
  try {
    compileFilter(rule.Selector, method.selectable);
  } catch (cause) {
    if (!(cause instanceof FilterError)) throw cause;
    const fault = cause.cause instanceof FilterError ? cause.cause.message : cause.message;
    throw new LoginError(`invalid Binding Rule: Selector is invalid: ${fault}`, { cause });
  }
  if (rule.BindType === '') throw refused('no BindType is set');
  if (rule.BindName === '') throw refused('no BindName is set');
  if (!isBindType(rule.BindType)) {
    throw refused(`unknown BindType ${JSON.stringify(rule.BindType)}`);
  }
  const sample = new Map(method.variables.map((name) => [name, 'fake']));
  let name: string;
  try {
    name = filledTemplate(rule.BindName, sample);
  } catch (cause) {
    if (!(cause instanceof TemplateError)) throw cause;
    throw new LoginError(refused(`invalid BindName: ${cause.message}`).message, { cause });
  }
  if (!isName(rule.BindType, name)) throw refused('invalid BindName');
}

/** The bindings of all rules whose selector matches. Throws a `LoginError` for an invalid name. */
export function bindingsOf(
  rules: readonly ACLBindingRule[],
  { selectable }: AuthMethod,
  identity: LoginIdentity,
  isName: NameTest,
): readonly Binding[] {
  const bindings: Binding[] = [];
  for (const { Selector, BindType, BindName } of rules) {
    if (!isBindType(BindType)) continue;
    if (!compileFilter(Selector, selectable)(identity.selectable)) continue;
    const name = filledTemplate(BindName, identity.variables);
    if (!isName(BindType, name)) {
      const which = `computed ${JSON.stringify(BindType)} bind name for bind target is invalid`;
      throw new LoginError(`${which}: ${JSON.stringify(name)}`);
    }
    bindings.push({ type: BindType, name });
  }
  return bindings;
}

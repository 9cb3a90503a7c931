/** The text of a refusal, which names the token and the right that it lacks. */

import type { Authorizer, Right } from './authorizer.ts';
import { ANONYMOUS_ACCESSOR } from './builtin.ts';
import { PERMISSION_DENIED } from './errors.ts';

/** The caller chooses the name, and the text goes into logs. */
const NAME_LENGTH_MAX = 256;

/** `accessor` is `''` if it is not at hand. */
export function refusalText(accessor: string, right: Right, name = ''): string {
  const [permission, scope] = right.split('-');
  const shown = JSON.stringify(name.slice(0, NAME_LENGTH_MAX));
  const on =
    scope === 'all' || scope === 'any'
      ? ` on ${scope} ${right.split(':')[0]}s`
      : name && ` on ${shown}`;
  const lacks = `lacks permission '${permission}'${on}`;
  if (accessor === ANONYMOUS_ACCESSOR) {
    const why = 'The anonymous token is used implicitly when a request does not specify a token.';
    return `${PERMISSION_DENIED}: anonymous token ${lacks}. ${why}`;
  }
  return `${PERMISSION_DENIED}: token ${accessor && `with AccessorID '${accessor}' `}${lacks}`;
}

/** Repeats a check that has failed, and returns the last right that it asked for in vain. */
export function lackedRight(
  may: Authorizer,
  check: (may: Authorizer) => unknown,
): readonly [Right, string] | undefined {
  let lacked: readonly [Right, string] | undefined;
  const allows = (right: Right, name = ''): boolean => {
    const allowed = may.allows(right, name);
    if (!allowed) lacked = [right, name];
    return allowed;
  };
  try {
    check({ allows, allowsByDefault: may.allowsByDefault });
  } catch {
    // Some checks fail by throwing. The caller already has that error.
  }
  return lacked;
}

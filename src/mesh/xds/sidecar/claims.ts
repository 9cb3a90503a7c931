/**
 * When a claim of a JWT has the value that `VerifyClaims` asks for. That value is always a text,
 * while issuers also send lists, numbers and booleans.
 */

/**
 * The claims whose text is a list with spaces between its items (RFC 8693, 4.2; `scp` is
 * Microsoft's name).
 */
const SCOPES = ['scope', 'scp'];

/** Envoy's matchers for a value, of which one must match. */
export function claimMatchers(path: readonly string[], value: string): readonly object[] {
  const number = Number(value);
  // A larger number is rounded when the token is read, and would also match its neighbours.
  const isNumber = String(number) === value && Math.abs(number) <= Number.MAX_SAFE_INTEGER;
  const single = [
    { stringMatch: { exact: value } },
    ...(isNumber ? [{ doubleMatch: { exact: number } }] : []),
    ...(value === 'true' || value === 'false' ? [{ boolMatch: value === 'true' }] : []),
  ];
  const isScope = path.length === 1 && SCOPES.includes(path[0] ?? '') && /^\S+$/.test(value);
  const words = [{ prefix: `${value} ` }, { suffix: ` ${value}` }, { contains: ` ${value} ` }];
  return [
    ...single,
    ...single.map((oneOf) => ({ listMatch: { oneOf } })),
    ...(isScope ? words.map((stringMatch) => ({ stringMatch })) : []),
  ];
}

/** Converts the conditions for requests in intentions and routes to Envoy's matchers. */

export function regex(pattern: string): object {
  // The engine is not named: RE2 is Envoy's default, and naming it is deprecated.
  return { regex: pattern };
}

/** A condition for one header. Exactly one field is set besides `Name`, `Invert` and `IgnoreCase`. */
export interface HeaderTest {
  readonly Name: string;
  readonly Present: boolean;
  readonly Exact: string;
  readonly Prefix: string;
  readonly Suffix: string;
  readonly Regex: string;
  readonly Invert: boolean;
  readonly Contains?: string;
  readonly IgnoreCase?: boolean;
}

export function headerMatcher({ Name, Invert, ...test }: HeaderTest): object {
  return { name: Name, ...headerTest(test), ...(Invert && { invertMatch: true }) };
}

function headerTest(test: Omit<HeaderTest, 'Name' | 'Invert'>): object {
  const anyCase = test.IgnoreCase === true && { ignoreCase: true };
  if (test.Exact !== '') return { stringMatch: { exact: test.Exact, ...anyCase } };
  if (test.Regex !== '') return { stringMatch: { safeRegex: regex(test.Regex) } };
  if (test.Prefix !== '') return { stringMatch: { prefix: test.Prefix, ...anyCase } };
  if (test.Suffix !== '') return { stringMatch: { suffix: test.Suffix, ...anyCase } };
  if (test.Contains) return { stringMatch: { contains: test.Contains, ...anyCase } };
  return { presentMatch: true };
}

export function methodMatcher(methods: readonly string[]): object {
  return { name: ':method', stringMatch: { safeRegex: regex(methods.join('|')) } };
}

/** Names of services may contain dots. */
export function escaped(text: string): string {
  return text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
}

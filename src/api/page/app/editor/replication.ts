/** How each datacenter's copy of an object relates to that of the primary. */

/** `deleted`: the primary no longer has an object that a secondary still has. */
export type CopyState = 'up to date' | 'behind' | 'missing' | 'deleted' | 'unknown';

interface Answer {
  readonly dc: string;
  readonly value: unknown;
  readonly error: { readonly status: number } | undefined;
}

/** `digestIn` is equal for equal copies, and `undefined` where there is none. */
export function copyStates(
  primary: string,
  answers: readonly Answer[],
  digestIn: (dc: string) => string | undefined,
): readonly (readonly [dc: string, state: CopyState])[] {
  const isCurrent = ({ value, error }: Answer): boolean =>
    error === undefined ? value !== undefined : error.status === 404;
  const isPrimaryKnown = answers.some((answer) => answer.dc === primary && isCurrent(answer));
  const wanted = digestIn(primary);
  const stateOf = (answer: Answer): CopyState => {
    if (!isPrimaryKnown || !isCurrent(answer)) return 'unknown';
    const digest = digestIn(answer.dc);
    if (digest === undefined) return wanted === undefined ? 'deleted' : 'missing';
    return digest === wanted ? 'up to date' : 'behind';
  };
  return answers.map((answer) => [answer.dc, stateOf(answer)]);
}

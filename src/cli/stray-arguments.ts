/**
 * Names the arguments that a command does not read. Most of Consul's commands ignore them, and
 * scripts may rely on that, so they are not refused.
 */

import type { Flags } from '../config/flag-syntax.ts';

/** A word that is too short or too plain for a token, a key or an invitation. */
const HARMLESS = /^\w[\w./:@-]{0,23}$/;

/** A line about the arguments after the first `taken`; empty if there are none. It may suggest `flag`. */
export function strayWarning(flags: Flags, taken: 0 | 1, flag?: string): string {
  const [first, ...more] = flags.rest.slice(taken).filter((word) => word !== '');
  if (first === undefined) return '';
  // After `-token= SECRET`, the stray word is the secret.
  const mayBeSecret = !HARMLESS.test(first) || flags.hasEmptyValue();
  const shown = mayBeSecret ? 'a word that may be a secret' : JSON.stringify(first);
  const others = more.length > 0 ? ` and ${more.length} more` : '';
  const takes = taken === 0 ? 'no arguments' : 'one argument';
  const advice =
    flag === undefined || mayBeSecret || flags.has(flag)
      ? 'Join a value to its flag with "=", and quote one that has spaces.'
      : `Did you mean: -${flag}=${first}`;
  return `Warning: this command takes ${takes}, and ignores ${shown}${others}. ${advice}\n`;
}

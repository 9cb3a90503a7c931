/**
 * Names the arguments that a command does not read. One that changes something refuses them. The others
 * warn, since most of Consul's commands ignore them, and scripts may rely on that.
 */

import type { Flags } from '../config/flag-syntax.ts';

/** A word that is too short or too plain for a token, a key or an invitation. */
const HARMLESS = /^\w[\w./:@-]{0,23}$/;

export const JOIN_OR_QUOTE = 'Join a value to its flag with "=", and quote one that has spaces.';

/** Describes the arguments after the first `taken`. `plain` is the first of them, if it may be shown. */
export function describeStrays(flags: Flags, taken: number) {
  const [first, ...more] = flags.rest.slice(taken).filter((word) => word !== '');
  if (first === undefined) return { shown: 'an empty word', plain: undefined };
  // After `-token= SECRET`, the stray word is the secret.
  const plain = HARMLESS.test(first) && !flags.hasEmptyValue() ? first : undefined;
  const shown = plain === undefined ? 'a word that may be a secret' : JSON.stringify(first);
  return { shown: more.length > 0 ? `${shown} and ${more.length} more` : shown, plain };
}

/** A line about the arguments after the first `taken`; empty if there are none. It may suggest `flag`. */
export function strayWarning(flags: Flags, taken: 0 | 1, flag?: string): string {
  if (!flags.rest.slice(taken).some(Boolean)) return '';
  const { shown, plain } = describeStrays(flags, taken);
  const takes = taken === 0 ? 'no arguments' : 'one argument';
  const advice =
    flag === undefined || plain === undefined || flags.has(flag)
      ? JOIN_OR_QUOTE
      : `Did you mean: -${flag}=${plain}`;
  return `Warning: this command takes ${takes}, and ignores ${shown}. ${advice}\n`;
}

/** The changes of keys as commands. */

import { UNPASTABLE } from '../../../../../base/shell/words.ts';
import { textOf } from '../../editor/bytes.ts';
import { command, curlPut, withInput } from '../../editor/command.ts';
import { fitsInPath } from './pairs.ts';
import { type Step, transactionText } from './plan.ts';

/** A longer value goes to the standard input; Linux limits one argument to 128 kB. */
const OPERAND_LENGTH_MAX = 2000;

function stepCommand(step: Step): string {
  const { datacenter, key, before, after } = step;
  if (!fitsInPath(key)) {
    return curlPut(`/v1/txn?dc=${encodeURIComponent(datacenter)}`, transactionText([step]));
  }
  const cas = { datacenter, cas: true, 'modify-index': before?.index ?? 0 };
  if (after === null) return command('kv delete', cas, key);
  const flags = { ...cas, flags: after.flags === '0' ? undefined : after.flags };
  if (after.value.length > OPERAND_LENGTH_MAX) {
    return withInput(command('kv put', { ...flags, base64: true }, key, '-'), after.value);
  }
  const text = textOf(after.value);
  // The command reads `@…` as a file and `-` as the standard input.
  const isLiteral = text !== null && !/^@|^-$/.test(text) && !UNPASTABLE.test(text);
  return command('kv put', { ...flags, base64: !isLiteral }, key, isLiteral ? text : after.value);
}

/** One command for each step. In a subshell that stops at a failure: no deletion follows one. */
export function stepsCommand(steps: readonly Step[]): string {
  const lines = steps.map(stepCommand).join('\n');
  return steps.length > 1 ? `( set -e\n${lines}\n)` : lines;
}

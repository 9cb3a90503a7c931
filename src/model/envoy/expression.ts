/**
 * Checks that Envoy can compile a regular expression. Its engine, RE2, accepts less than the one
 * that mobius uses.
 */

import { checkSyntax } from '../pattern.ts';
import { chargeCompilation } from '../pattern-budget.ts';
import { expandedSize, isStructure } from '../pattern-size.ts';
import { re2 } from '../re2.lazy.ts';
import { shown, type Violation } from './values.ts';

const CHARACTERS_MAX = 32_768;
/**
 * The most RE2 instructions that a regular expression may need. RE2 has memory for about 700,000,
 * and the limit in a proxy's bootstrap (`re2.max_program_size.error_level`) is above that.
 */
const INSTRUCTIONS_MAX = 650_000;
/**
 * Upper bounds for the instructions that RE2 needs. It matches bytes, so one character or range
 * becomes several sequences of UTF-8.
 */
const INSTRUCTIONS_PER_CHARACTER = 16;
const INSTRUCTIONS_PER_UNICODE_CLASS = 2_000;

const BYTE_MAX = 0xff;

const ESCAPE =
  /\\(?:Q.*?(?:\\E|$)|[pP]\{\^?(?<name>[^}]*)\}|x\{(?<code>[^}]*)\}|(?<high>[4-7][0-7]{2})|.)/gs;
const CATEGORY = /^(?:Any|[LMNPSZ][a-z]?|C[cfos]?)$/;
/** Scripts that Unicode 15 lacks, which is the version of RE2's tables. */
const UNKNOWN_SCRIPTS: ReadonlySet<string> = new Set([
  ...['Garay', 'Gurung_Khema', 'Kirat_Rai', 'Ol_Onal', 'Sunuwar', 'Todhri', 'Tulu_Tigalari'],
  ...['Beria_Erfe', 'Sidetic', 'Tai_Yo', 'Tolong_Siki', 'Unknown'],
]);

export function expressionViolation(expression: string): Violation {
  if (expression === '') return null;
  // Envoy 1.40 reads an expression byte by byte, and earlier versions as UTF-8.
  const bytes = Buffer.from(expression).toString('latin1');
  const fault =
    sizeFault(expression) ??
    syntaxFault(expression) ??
    escapeFault(expression) ??
    (bytes === expression ? null : syntaxFault(bytes));
  return fault === null ? null : ` ${shown(expression)} is no expression for Envoy (RE2): ${fault}`;
}

function sizeFault(expression: string): string | null {
  if (expression.length > CHARACTERS_MAX) return `it has more than ${CHARACTERS_MAX} characters`;
  const size = expandedSize(expression, instructionsOf);
  return size > INSTRUCTIONS_MAX ? 'it is too large; use lower counts in {}' : null;
}

function instructionsOf(element: string): number {
  if (isStructure(element)) return 0;
  const classes = /\\[pP]/.test(element) ? INSTRUCTIONS_PER_UNICODE_CLASS : 0;
  return classes + element.length * INSTRUCTIONS_PER_CHARACTER;
}

function syntaxFault(expression: string): string | null {
  chargeCompilation(expression);
  try {
    checkSyntax(expression);
    return null;
  } catch (error) {
    if (error instanceof re2().RE2JSSyntaxException) return error.getDescription();
    throw error;
  }
}

function escapeFault(expression: string): string | null {
  for (const { 0: text, groups: { name, code = '0', high } = {} } of expression.matchAll(ESCAPE)) {
    if (name !== undefined && !CATEGORY.test(name) && !isScript(name)) return `it lacks ${text}`;
    if (high !== undefined || Number.parseInt(code, 16) > BYTE_MAX) {
      return `${text} is more than a byte; write the character itself`;
    }
  }
  return null;
}

/** Whether a name in `\p{…}` is a Unicode script. Other names are properties, such as `Emoji`. */
function isScript(name: string): boolean {
  try {
    // Linear: it is only compiled, and never run.
    return new RegExp(`\\p{Script=${name}}`, 'u').unicode && !UNKNOWN_SCRIPTS.has(name);
  } catch {
    // The runtime knows no script of this name.
    return false;
  }
}

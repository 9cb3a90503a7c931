/** The regular expressions that Envoy compiles. Its RE2 knows less than the engine used here. */

import { RE2JS, RE2JSSyntaxException } from 're2js';
import { expandedSize } from '../pattern-size.ts';
import { type Complaint, shown } from './values.ts';

const CHARACTERS_MAX = 32_768;
/**
 * RE2 has memory for about 700,000 instructions. The limit in the bootstrap of a proxy
 * (`re2.max_program_size.error_level`) is above that.
 */
const INSTRUCTIONS_MAX = 650_000;
/** Upper bounds: RE2 matches bytes, so a character or a range is several sequences of UTF-8. */
const INSTRUCTIONS_PER_CHARACTER = 16;
const INSTRUCTIONS_PER_UNICODE_CLASS = 2_000;

const ESCAPE = /\\(?:Q.*?(?:\\E|$)|[pP]\{\^?(?<name>[^}]*)\}|x\{(?<code>[^}]*)\}|.)/gs;
const FLAGS = /\(\?[imsU-]*\)/g;
const CATEGORY = /^(?:Any|[LMNPSZ][a-z]?|C[cfos]?)$/;
/** Not in Unicode 15, which is the version of RE2's tables. */
const UNKNOWN_SCRIPTS: ReadonlySet<string> = new Set([
  ...['Garay', 'Gurung_Khema', 'Kirat_Rai', 'Ol_Onal', 'Sunuwar', 'Todhri', 'Tulu_Tigalari'],
  ...['Beria_Erfe', 'Sidetic', 'Tai_Yo', 'Tolong_Siki', 'Unknown'],
]);

export function expressionComplaint(expression: string): Complaint {
  if (expression === '') return null;
  const fault = sizeFault(expression) ?? syntaxFault(expression) ?? escapeFault(expression);
  return fault === null ? null : ` ${shown(expression)} is no expression for Envoy (RE2): ${fault}`;
}

function sizeFault(expression: string): string | null {
  if (expression.length > CHARACTERS_MAX) return `it has more than ${CHARACTERS_MAX} characters`;
  // A repetition after flags applies to what stands before them.
  const size = expandedSize(expression.replace(FLAGS, ''), instructionsOf);
  return size > INSTRUCTIONS_MAX ? 'it is too large; use lower counts in {}' : null;
}

function instructionsOf(element: string): number {
  const classes = /\\[pP]/.test(element) ? INSTRUCTIONS_PER_UNICODE_CLASS : 0;
  return classes + element.length * INSTRUCTIONS_PER_CHARACTER;
}

function syntaxFault(expression: string): string | null {
  try {
    RE2JS.compile(expression);
    return null;
  } catch (error) {
    if (error instanceof RE2JSSyntaxException) return error.getDescription();
    throw error;
  }
}

function escapeFault(expression: string): string | null {
  for (const { 0: text, groups: { name, code = '' } = {} } of expression.matchAll(ESCAPE)) {
    if (name !== undefined && !CATEGORY.test(name) && !isScript(name)) return `it lacks ${text}`;
    if (/^0*d[89a-f]..$/i.test(code)) return `${text} is no character`;
  }
  return null;
}

/** The other names are properties such as `Emoji`. */
function isScript(name: string): boolean {
  try {
    return new RegExp(`\\p{Script=${name}}`, 'u').unicode && !UNKNOWN_SCRIPTS.has(name);
  } catch {
    // The runtime knows no script of this name.
    return false;
  }
}

/**
 * JSON strings as Go's encoder writes them: `<`, `>`, `&`, U+2028 and U+2029 are escaped, so that
 * the text is safe inside HTML. Lone surrogates become U+FFFD, because UTF-8 cannot encode them.
 */

const SPECIAL = ['<', '>', '&', '\u2028', '\u2029'];
const NEEDS_CARE = /[<>&\u2028\u2029\b\f]|[\ud800-\udfff]/;
/** Text without any character that is escaped. */
const PLAIN = /^[ !#-%'-;=?-[\]-\u2027\u202a-\ud7ff\ue000-\uffff]*$/;

/** A JSON string literal, quotes included. */
export function jsonString(value: string): string {
  if (value === '') return '""';
  // Nearly all texts are plain, and `JSON.stringify` is slower.
  if (PLAIN.test(value)) return `"${value}"`;
  if (!NEEDS_CARE.test(value)) return JSON.stringify(value);
  const json = JSON.stringify(Buffer.from(value).toString());
  return htmlSafe(json.replace(/\\\\|\\b|\\f/g, (found) => GO_CONTROLS[found] ?? found));
}

/** Escapes characters with a meaning in HTML. In JSON they occur only inside strings. */
export function htmlSafe(json: string): string {
  let safe = json;
  // For a text that is full of them, `replace` with a function takes eight times as long.
  for (const unit of SPECIAL)
    if (safe.includes(unit)) safe = safe.split(unit).join(escapeUnit(unit));
  return safe;
}

/** Go (up to 1.21) has no short form for backspace and form feed. */
const GO_CONTROLS: Readonly<Record<string, string>> = { '\\b': '\\u0008', '\\f': '\\u000c' };

function escapeUnit(unit: string): string {
  return `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** V8 keeps a part of a text as a view of the whole, which then stays in memory with it. */

/** An equal text that keeps no other in memory. */
export function detached(text: string): string {
  // Slicing a joined text first copies its parts into a new one.
  return ` ${text}`.slice(1);
}

/** A whole of up to this length costs less to keep than its parts cost to copy. */
const SHORT_WHOLE_MAX = 512;

/** `part` of `whole`, for code that may keep it for longer than the whole. */
export function partOf(whole: string, part: string): string {
  return whole.length > SHORT_WHOLE_MAX ? detached(part) : part;
}

/** The beginning of a text that a caller has chosen, for logs, errors and keys. */
export function shortened(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  const splitsPair = (text.codePointAt(lengthMax - 1) ?? 0) > 0xffff;
  return detached(`${text.slice(0, lengthMax - Number(splitsPair))}… (${text.length} characters)`);
}

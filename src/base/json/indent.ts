/** Indents compact JSON as Go's `json.Indent` does: for `?pretty`. */

const INDENT = '    ';

/**
 * The deepest level that gets lines of its own. Each level adds four spaces to each of its values, so
 * a list within hundreds of levels would grow a thousandfold.
 */
const INDENTED_DEPTH_MAX = 16;

/** By depth, a line break with the indentation of the next line. */
const BREAKS = Array.from({ length: INDENTED_DEPTH_MAX + 1 }, (_, at) => `\n${INDENT.repeat(at)}`);

/**
 * Takes compact JSON in pieces, each of which must end after a value. Indents by four spaces a
 * level; empty lists and objects stay on one line, and so does what is nested very deeply.
 */
export class Indenter {
  #depth = 0;

  indent(piece: string): string {
    const out: string[] = [];
    let copied = 0;
    const insert = (at: number, space: string | undefined): void => {
      if (this.#depth > INDENTED_DEPTH_MAX) return;
      out.push(piece.slice(copied, at), space ?? '');
      copied = at;
    };
    for (let at = 0; at < piece.length; at += 1) {
      const [char, next] = [piece[at], piece[at + 1]];
      if (char === '"') at = endOfString(piece, at) - 1;
      else if ((char === '{' && next === '}') || (char === '[' && next === ']')) at += 1;
      else if (char === ':') insert(at + 1, ' ');
      else if (char === ',') insert(at + 1, BREAKS[this.#depth]);
      else if (char === '{' || char === '[') {
        this.#depth += 1;
        insert(at + 1, BREAKS[this.#depth]);
      } else if (char === '}' || char === ']') {
        insert(at, BREAKS[this.#depth - 1]);
        this.#depth -= 1;
      }
    }
    return out.join('') + piece.slice(copied);
  }
}

/** An upper limit of the length that indenting gives to `text`, which need not be valid JSON. */
export function indentedLength(text: string): number {
  let [length, depth] = [text.length, 0];
  for (let at = 0; at < text.length; at += 1) {
    const char = text[at] as string;
    if (char === '"') at = endOfString(text, at) - 1;
    if (char === '{' || char === '[') depth += 1;
    if ('{}[],:'.includes(char)) length += 1 + INDENT.length * depth;
    if (char === '}' || char === ']') depth = Math.max(0, depth - 1);
  }
  return length;
}

/** The offset after the closing quote of the string that starts at `start`. */
function endOfString(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at + 1;
}

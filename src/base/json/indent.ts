/** Indents compact JSON as Go's `json.Indent` does: for `?pretty`. */

const INDENT = '    ';

/**
 * Takes compact JSON in pieces, each of which must end after a value. Indents by four spaces a
 * level; empty lists and objects stay on one line.
 */
export class Indenter {
  #depth = 0;

  indent(piece: string): string {
    const out: string[] = [];
    let at = 0;
    while (at < piece.length) {
      const char = piece[at] as string;
      if (char === '"') {
        const end = endOfString(piece, at);
        out.push(piece.slice(at, end));
        at = end;
        continue;
      }
      const next = piece[at + 1];
      if ((char === '{' && next === '}') || (char === '[' && next === ']')) {
        out.push(char, next);
        at += 2;
        continue;
      }
      if (char === '{' || char === '[') this.#depth += 1;
      if (char === '}' || char === ']') this.#depth -= 1;
      out.push(punctuated(char, this.#depth));
      at += 1;
    }
    return out.join('');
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

function punctuated(char: string, depth: number): string {
  switch (char) {
    case '{':
    case '[':
    case ',':
      return `${char}\n${INDENT.repeat(depth)}`;
    case '}':
    case ']':
      return `\n${INDENT.repeat(depth)}${char}`;
    case ':':
      return ': ';
    default:
      return char;
  }
}

/** The offset after the closing quote of the string that starts at `start`. */
function endOfString(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at + 1;
}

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

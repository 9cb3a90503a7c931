/** Reads `reasons.txt`, which says of surviving mutants why they change nothing. */

export interface Reason {
  readonly id: string;
  readonly file: string;
}

/** Each paragraph has one or more survivors as the command prints them, and then their reason. */
export function parseReasons(text: string): readonly Reason[] {
  return text
    .replace(/^#.*$/gm, '')
    .split(/\n\s*\n/)
    .filter((paragraph) => paragraph.trim() !== '')
    .flatMap((paragraph) => {
      const lines = paragraph.trim().split('\n');
      const named = lines.flatMap((line) => {
        const [, file, id] = /^(\S+?)(?::\d+)? +([0-9a-f]{12}) /.exec(line) ?? [];
        return file === undefined || id === undefined ? [] : [{ id, file }];
      });
      if (named.length > 0 && named.length < lines.length) return named;
      throw new Error(`a paragraph of reasons.txt needs mutants and a reason: ${lines[0]}`);
    });
}

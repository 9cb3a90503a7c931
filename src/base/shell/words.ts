/** Writes any text as one word of a POSIX shell. */

/** Characters that a terminal acts on or hides when they are pasted; a line feed is none. */
export const UNPASTABLE = /[^\P{C}\n]|[\p{Zl}\p{Zp}]/u;

/** zsh replaces a word that begins with `=`. */
const PLAIN = /^[\w@%+:,./-][\w@%+=:,./-]*$/;

const HIDDEN_RUN = new RegExp(`((?:${UNPASTABLE.source})+)`, 'u');
/** A command substitution drops the line feeds at its end, so it takes one more character. */
const ACTIVE_RUN = /((?:\n+[^\n]?|[\p{C}\p{Zl}\p{Zp}'"`\\!])+)/u;

/** The last of the three characters that a shell sets `IFS` to. */
const LINE_FEED = `"\${IFS#??}"`;

/** For a command that is shown on lines of its own. */
export function quoted(word: string): string {
  return pieced(word, HIDDEN_RUN, (text) => `'${text.replaceAll("'", "'\\''")}'`);
}

/**
 * For a command inside a sentence, which has one line and gets copied in more ways. The word also
 * runs nothing if the double quotes around the command are pasted with it, or if a log or JSON has
 * escaped its backslashes: the usual `'\''` would then end the quoting.
 */
export function quotedInSentence(word: string): string {
  return pieced(word, ACTIVE_RUN, (text) => `'${text.replace(/\$(?!$)/g, () => "$''")}'`);
}

function pieced(word: string, run: RegExp, literal: (text: string) => string): string {
  if (PLAIN.test(word)) return word;
  // No argument can hold NUL. A shell would drop it, and so name something else.
  const pieces = word.replaceAll('\0', '\\u0000').split(run);
  const written = pieces.map((piece, at) =>
    at % 2 === 1 ? printed(piece) : piece && literal(piece),
  );
  return written.join('') || "''";
}

/** `$'…'` would be shorter, but the `sh` of Debian does not know it. */
function printed(text: string): string {
  let end = text.length;
  while (text[end - 1] === '\n') end -= 1;
  const bytes = [...new TextEncoder().encode(text.slice(0, end))];
  const octal = bytes.map((byte) => `\\${byte.toString(8)}`).join('');
  return (octal && `"$(printf '${octal}')"`) + LINE_FEED.repeat(text.length - end);
}

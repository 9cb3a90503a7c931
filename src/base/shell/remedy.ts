/** What to do about a fault: sentences with commands in them. The commands stay data until shown. */

import { inSentence, type ShellCommand } from './command.ts';

export type Remedy = readonly (string | ShellCommand)[];

/** advice`Run ${mobius('reload')} on ${node}.` A text in it stays text, whatever it looks like. */
export function advice(
  texts: TemplateStringsArray,
  ...values: readonly (string | ShellCommand | Remedy)[]
): Remedy {
  const parts: (string | ShellCommand)[] = [];
  for (const part of texts.flatMap((text, at) => [text, values[at] ?? ''].flat())) {
    const last = parts.at(-1);
    if (typeof part === 'string' && typeof last === 'string') parts[parts.length - 1] = last + part;
    else if (part !== '') parts.push(part);
  }
  return parts;
}

/** For terminals, logs and the output of checks. */
export function remedyText(remedy: Remedy): string {
  return remedy.map((part) => (typeof part === 'string' ? part : inSentence(part))).join('');
}

/** A part in RPC and JSON: a command if it has a `Program`, else a `Text`. */
export interface SentPart {
  readonly Text: string;
  readonly Program: string;
  readonly Args: readonly string[];
  readonly Blanks: readonly number[];
  readonly Datacenter: string;
  readonly Node: string;
}

/** Earlier releases know only the text. */
export interface SentRemedy {
  readonly Remedy: string;
  readonly RemedyParts: readonly SentPart[];
}

export function sentRemedy(remedy: Remedy): SentRemedy {
  const none = { Text: '', Program: '', Args: [], Blanks: [], Datacenter: '', Node: '' };
  const RemedyParts = remedy.map((part): SentPart => {
    if (typeof part === 'string') return { ...none, Text: part };
    const { program, args, blanks, datacenter = '', node = '' } = part;
    return {
      Text: '',
      Program: program,
      Args: args,
      Blanks: blanks,
      Datacenter: datacenter,
      Node: node,
    };
  });
  return { Remedy: remedyText(remedy), RemedyParts };
}

const WITHHELD =
  'The remedy is not shown: it comes from a server of an earlier release, and has a command with a name that is not safe to paste.';

/** Without parts the sender is an earlier release, and its text never becomes a command. */
export function receivedRemedy(text: string, parts: readonly SentPart[] | undefined): Remedy {
  if (parts === undefined || parts.length === 0) return [isHarmless(text) ? text : WITHHELD];
  return parts.map(({ Text, Program, Args, Blanks, Datacenter, Node }) =>
    Program === ''
      ? Text
      : {
          program: Program,
          args: Args,
          blanks: Blanks,
          ...(Datacenter && { datacenter: Datacenter }),
          ...(Node && { node: Node }),
        },
  );
}

/** All flags in the remedies of releases that do not quote. Another one has come with a name. */
const EARLIER_FLAG =
  /^-(address|dc|disable|domain|expose-servers|gateway|id|list|local-only|node|prune|register|server|stale|token|wan|wan-address)(=|$)/;

/** Those releases put names between the double quotes of a command as they are. */
function isHarmless(text: string): boolean {
  if (!text.includes('"mobius ')) return true;
  const pieces = text.split('"');
  if (pieces.length % 2 === 0 || /[\p{C}$`!\\]/u.test(text)) return false;
  const words = pieces.filter((_, at) => at % 2 === 1).flatMap((piece) => piece.split(' '));
  return words.every(
    (word) => /^[\w.:=-]*$/.test(word) && (word[0] !== '-' || EARLIER_FLAG.test(word)),
  );
}

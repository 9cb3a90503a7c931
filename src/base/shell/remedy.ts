/**
 * A remedy tells the operator what to do about a fault. It consists of sentences and of commands,
 * and the commands stay data until they are shown, so that each place can quote them safely.
 */

import { inSentence, type ShellCommand } from './command.ts';

export type Remedy = readonly (string | ShellCommand)[];

/**
 * Builds a remedy from a template, such as advice`Run ${mobius('reload')} on ${node}.` An inserted
 * string stays plain text, even if it looks like a command.
 */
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

/** The remedy as plain text, for terminals, logs and the output of health checks. */
export function remedyText(remedy: Remedy): string {
  return remedy.map((part) => (typeof part === 'string' ? part : inSentence(part))).join('');
}

/** One part of a remedy in RPC and JSON: a command if it has a `Program`, else a `Text`. */
export interface SentPart {
  readonly Text: string;
  readonly Program: string;
  readonly Args: readonly string[];
  readonly Blanks: readonly number[];
  readonly Datacenter: string;
  readonly Node: string;
}

/** A remedy as it is sent to other servers and to clients. */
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

/** Reads the remedy of another server from its parts. Its text is for scripts, and is never shown. */
export function receivedRemedy(parts: readonly SentPart[] = []): Remedy {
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

/** Reads from a page of the manual the commands that it shows, and the output that it promises. */

import { readFileSync } from 'node:fs';

export interface CommandStep {
  readonly kind: 'command';
  /** Page and line. */
  readonly place: string;
  readonly host: string;
  readonly commands: string;
  /** Lines that the commands must print; the commands are repeated until then. */
  readonly shows: readonly string[];
}

export type Step = CommandStep | { readonly kind: 'loss'; readonly hosts: readonly string[] };

const PROMPT = /^([\w-]+)\$ +(.*)/;
const NOT_COMPARED = /^<!-- not compared: (.*) -->$/;

/**
 * | In the page | Means |
 * | --- | --- |
 * | a block "sh HOST" | commands for that host |
 * | a block "text" | the output of the block before it |
 * | a block "console" | commands after `HOST$`, continued by indented lines; other lines are output |
 * | `# exits with N` after a command | its exit code, if that is not 0 |
 * | `<!-- lost: HOST… -->` | these hosts die with their disks |
 * | `<!-- not compared: TEXT; TEXT -->` | lines of the next block that begin so depend on timing |
 */
export function stepsOf(page: string): readonly Step[] {
  const lines = readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8').split('\n');
  const steps: Step[] = [];
  let notCompared: readonly string[] = [];
  for (let at = 0; at < lines.length; at += 1) {
    notCompared = NOT_COMPARED.exec(lines[at] ?? '')?.[1]?.split('; ') ?? notCompared;
    const lost = /^<!-- lost: (.*) -->$/.exec(lines[at] ?? '')?.[1];
    if (lost !== undefined) steps.push({ kind: 'loss', hosts: lost.split(' ') });
    const [, language, host] = /^```(\w*)(?: ([\w-]+))?$/.exec(lines[at] ?? '') ?? [];
    if (language === undefined) continue;
    const end = lines.indexOf('```', at + 1);
    const body = withoutLines(lines.slice(at + 1, end), notCompared);
    notCompared = [];
    if (language === 'console') steps.push(...sessionOf(body, page, at + 2));
    else if (language === 'text') steps.push({ ...(steps.pop() as CommandStep), shows: body });
    else if (host !== undefined) {
      const place = `docs/${page}:${at + 1}`;
      steps.push({ kind: 'command', place, host, commands: body.join('\n'), shows: [] });
    }
    at = end;
  }
  return steps;
}

/** Empties the lines that have one of these beginnings, so that the others keep their numbers. */
function withoutLines(body: readonly string[], beginnings: readonly string[]): readonly string[] {
  return body.map((line) => (beginnings.some((text) => line.trim().startsWith(text)) ? '' : line));
}

function sessionOf(body: readonly string[], page: string, first: number): readonly CommandStep[] {
  const steps: CommandStep[] = [];
  for (const [offset, line] of body.entries()) {
    const place = `docs/${page}:${first + offset}`;
    const [, host, commands = ''] = PROMPT.exec(line) ?? [];
    if (host !== undefined) {
      steps.push({ kind: 'command', place, host, commands, shows: [] });
      continue;
    }
    const last = steps.pop();
    if (last === undefined) throw new Error(`${place}: output before any command`);
    if (line.trim() === '') steps.push(last);
    else if (line.startsWith(' ') && last.shows.length === 0) {
      steps.push({ ...last, commands: `${last.commands}\n${line}` });
    } else steps.push({ ...last, shows: [...last.shows, line] });
  }
  return steps;
}

/**
 * A page shows the output of one real run. What differs from run to run is recognized by its form,
 * and matches any other value of that form.
 */
const VARYING: readonly RegExp[] = [
  // IDs of nodes, tokens and invitations, and their short forms.
  /\b[0-9a-f]{8,}(?:(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})?\b/,
  // Gossip keys.
  /(?<![\w+/])[A-Za-z\d+/]{43}=/,
  // Points in time.
  /\b\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?Z?)?/,
  // Durations and sizes.
  /\b\d+(?:\.\d+)? ?(?:ms|s|min|h|days?|B|[kK]B|MB)\b/,
  // The time and the raft index in the name of a backup, and its age.
  /\b\d{8}T\d{6}Z(?:-\d+)?\b/,
  /\b\d+ (?:second|minute)s? ago\b/,
  // What a backup holds depends on all pages before it.
  /(?<=\bHolds {2}.*)\b[1-9]\d* config entr(?:y|ies)\b/,
  /(?<=\bHolds {2}.*)\b\d+\b/,
  // Positions in the raft log.
  /(?<=\b[Ii]ndex:? |by the change )\d+/,
  // The ID of a change, after its author.
  /(?<=, from [\d.]+ {2,})\d+/,
  // Any server may lead.
  /(?<=:8300 +)(?:leader|follower)\b/,
];

const PIECE = new RegExp(`${VARYING.map(({ source }) => `(${source})`).join('|')}|\\s+|.`, 'g');

/** The heading of a list of nodes. A page that shows it promises that the list has no other rows. */
const HEADING = /^Node {2,}/;
/** A command polls for the phase of a long operation, so it may not print a phase that is short. */
const PHASE = /^==> /;

/** What the page promises and the command has not printed. Empty if the page is right. */
export function unmet({ shows }: CommandStep, printed: readonly string[]): readonly string[] {
  const text = printed.join('\n');
  const showsPhase = shows.some((line) => PHASE.test(line) && hasLine(text, line));
  const missing = shows.filter((line) => !(showsPhase && PHASE.test(line)) && !hasLine(text, line));
  const rows = printed.filter((line) => line.trim() !== '').length;
  const hasOtherRows = HEADING.test(shows[0] ?? '') && rows !== shows.length;
  return hasOtherRows ? [...missing, `exactly ${shows.length - 1} rows`] : missing;
}

/** Whether `text` has the promised line, apart from the number of blanks and what is `VARYING`. */
function hasLine(text: string, promised: string): boolean {
  const pattern = [...promised.trim().matchAll(PIECE)].map(([piece, ...forms]) => {
    const varying = VARYING[forms.findIndex((form) => form !== undefined)];
    if (varying !== undefined) return varying.source;
    return piece.trim() === '' ? '\\s+' : piece.replace(/[.*+?^${}()|[\]\\]/, '\\$&');
  });
  return new RegExp(`^\\s*${pattern.join('')}\\s*$`, 'm').test(text);
}

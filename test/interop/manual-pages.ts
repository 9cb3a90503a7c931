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

/**
 * | In the page | Means |
 * | --- | --- |
 * | a block "sh HOST" | commands for that host |
 * | a block "text" | the output of the block before it |
 * | a block "console" | commands after `HOST$`, continued by indented lines; other lines are output |
 * | `<!-- lost: HOST… -->` | these hosts die with their disks |
 */
export function stepsOf(page: string): readonly Step[] {
  const lines = readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8').split('\n');
  const steps: Step[] = [];
  for (let at = 0; at < lines.length; at += 1) {
    const lost = /^<!-- lost: (.*) -->$/.exec(lines[at] ?? '')?.[1];
    if (lost !== undefined) steps.push({ kind: 'loss', hosts: lost.split(' ') });
    const [, language, host] = /^```(\w*)(?: ([\w-]+))?$/.exec(lines[at] ?? '') ?? [];
    if (language === undefined) continue;
    const end = lines.indexOf('```', at + 1);
    const body = lines.slice(at + 1, end);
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

/** Whether `text` contains the promised line: any blanks are equal, `…` matches anything. */
export function hasLine(text: string, promised: string): boolean {
  const parts = promised
    .trim()
    .split('…')
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&').replace(/\s+/g, '\\s+'));
  return new RegExp(`^\\s*${parts.join('.*')}\\s*$`, 'm').test(text);
}

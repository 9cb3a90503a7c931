/** What users see of an agent, running or not, as named texts for comparison between programs. */

import { lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { join } from 'node:path';
import type { Program } from '../program.ts';

/** By source: `listens`, `file agent.pid`, `GET /v1/agent/self: status`. */
export type VisibleState = Readonly<Record<string, string>>;

export interface Place {
  readonly host: string;
  readonly folder: string;
}

const ANSWER_LIMIT_MS = 10_000;
/** These contain times, durations and indexes, which differ in every run. */
const HEADERS_OF_THE_MOMENT = ['date', 'x-consul-index', 'x-consul-lastcontact', 'content-length'];

interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly text: string;
}

/** Replaces `HOST` and `FOLDER` in tables by those of the agent. */
export function placed(text: string, { host, folder }: Place): string {
  return text.replaceAll('HOST', host).replaceAll('FOLDER', folder);
}

/** The reverse of `placed`. */
export function general(text: string, { host, folder }: Place): string {
  return text.replaceAll(folder, 'FOLDER').replaceAll(host, 'HOST');
}

/** Sends `METHOD /path body` to an API at a URL or at `unix:PATH`. Rejects without a response. */
export function ask(api: string, question: string): Promise<Answer> {
  const [, method = '', path = '', body = ''] = /^(\S+) (\S+) ?(.*)$/s.exec(question) ?? [];
  const unix = api.startsWith('unix:');
  const url = new URL(path, unix ? 'http://localhost' : api);
  const where = unix ? { socketPath: api.slice('unix:'.length) } : {};
  const request = url.protocol === 'https:' ? requestHttps : requestHttp;
  const signal = AbortSignal.timeout(ANSWER_LIMIT_MS);
  const options = { method, signal, agent: false, rejectUnauthorized: false, ...where };
  return new Promise((resolve, reject) => {
    const sent = request(url, options, (answer) => {
      const chunks: Buffer[] = [];
      answer.on('data', (chunk: Buffer) => chunks.push(chunk));
      answer.on('error', reject);
      answer.on('end', () => {
        const { statusCode: status = 0, headers } = answer;
        resolve({ status, headers, text: Buffer.concat(chunks).toString('utf8') });
      });
    });
    sent.on('error', reject);
    sent.end(body);
  });
}

/** Sorts the keys: maps have no order. */
function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([key, inner]) => [key, sorted(inner)] as const);
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}

function readable(text: string): string {
  try {
    const lines = JSON.stringify(sorted(JSON.parse(text)), null, 1);
    // The number of earlier writes differs between the programs.
    return lines.replace(/("(?:Create|Modify)Index": )\d+/g, '$1N');
  } catch {
    return text.trim();
  }
}

async function answerSeen(api: string, question: string): Promise<VisibleState> {
  const answer = await ask(api, question).catch((error: NodeJS.ErrnoException) => error);
  if (answer instanceof Error) return { [`${question}: status`]: 'no answer' };
  const seen: Record<string, string> = {
    [`${question}: status`]: String(answer.status),
    [`${question}: body`]: readable(answer.text),
  };
  for (const [name, value] of Object.entries(answer.headers)) {
    if (!HEADERS_OF_THE_MOMENT.includes(name)) seen[`${question}: ${name}`] = String(value);
  }
  return seen;
}

/** Listening sockets of a process, such as `tcp HOST:8500`. */
function listening(pid: number): readonly string[] {
  const own = new Set(
    readdirSync(`/proc/${pid}/fd`).map((fd) => {
      try {
        return readlinkSync(`/proc/${pid}/fd/${fd}`);
      } catch {
        return ''; // It was closed meanwhile.
      }
    }),
  );
  const found = (['tcp', 'udp', 'tcp6', 'udp6'] as const).flatMap((kind) => {
    const waiting = kind.startsWith('tcp') ? '0A' : '07';
    const rows = readFileSync(`/proc/${pid}/net/${kind}`, 'utf8').split('\n').slice(1);
    return rows.flatMap((row) => {
      const [, local = '', , state, , , , , , inode] = row.trim().split(/\s+/);
      if (state !== waiting || !own.has(`socket:[${inode}]`)) return [];
      const [address = '', port = ''] = local.split(':');
      const bytes = Buffer.from(address, 'hex').reverse();
      return [`${kind} ${bytes.length === 4 ? bytes.join('.') : address}:${parseInt(port, 16)}`];
    });
  });
  return [...new Set(found)].sort();
}

/** Files that the agent has created beside its data: mode and, except for logs, content. */
function filesSeen(folder: string, pid: string, below = ''): VisibleState {
  const seen: Record<string, string> = {};
  for (const name of readdirSync(join(folder, below))) {
    const path = join(below, name);
    if (path === 'data') continue;
    const status = lstatSync(join(folder, path));
    const shown = `file ${path.replace(/\d{10,}/, 'TIME')}`;
    if (status.isDirectory()) Object.assign(seen, filesSeen(folder, pid, path));
    else {
      const plain = status.isFile() && !name.endsWith('.log');
      const content = plain ? readFileSync(join(folder, path), 'utf8') : '';
      const kind = status.isSocket() ? 'socket' : 'file';
      const mode = (status.mode & 0o777).toString(8);
      // The digits may also be part of a random key.
      const text = content.trim() === pid ? content.replace(pid, 'PID') : readable(content);
      seen[shown] = `${kind} ${mode} ${text}`;
    }
  }
  return seen;
}

/** Why the agent did not start, without the log prefix and the position in the files. */
function refusal(lines: readonly string[]): string {
  const text = lines.join('\n');
  const logged = /Error starting agent: error="(.*)"$/m.exec(text)?.[1];
  const said = logged ?? text.slice(text.lastIndexOf('==> ') + '==> '.length);
  return said
    .replace(/^Error starting agent: /, '')
    .replace(/\n\nSet in .*/s, '')
    .trim();
}

/** Everything that is compared, with `HOST` and `FOLDER` in place of its own. */
export async function look(
  program: Program,
  place: Place,
  api: string,
  questions: readonly string[],
): Promise<VisibleState> {
  const { pid = 0, exitCode } = program.child;
  const seen: Record<string, string> = {};
  if (exitCode === null) {
    seen['listens'] = listening(pid).join(', ');
    for (const question of questions) Object.assign(seen, await answerSeen(api, question));
  } else {
    seen['refusal'] = refusal(program.lines);
    seen['exit code'] = String(exitCode);
  }
  Object.assign(seen, filesSeen(place.folder, String(pid)));
  const entries = Object.entries(seen).map(([name, text]) => [name, general(text, place)]);
  return Object.fromEntries(entries);
}

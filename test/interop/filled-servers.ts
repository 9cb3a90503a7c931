/** Real servers with small heaps, and the kinds of data with which tests fill them. */

import { expect } from 'vitest';
import { serverConfig, url, withConfig } from './lone-server.ts';
import { BUNDLE, killProgram, NETWORK, type Program, startCommand, until } from './program.ts';
import type { Command } from './real-agent.ts';

const ROOT = '11111111-1111-1111-1111-111111111111';
const TOGETHER = 24;
const START_LIMIT_MS = 120_000;

export async function call(host: number, line: string, body?: unknown) {
  const [method = '', path = ''] = line.split(' ');
  const answer = await fetch(url(host, path), {
    method,
    headers: { 'x-consul-token': ROOT },
    ...(body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
  });
  return { status: answer.status, text: await answer.text() };
}

export interface Filling {
  write(at: number): readonly [line: string, body: unknown];
  /** The request that deletes what a write has added, given its answer. */
  remove(at: number, answer: string): readonly [line: string, body?: unknown];
}

const long = (at: number, length: number): string => `${at}`.padEnd(length, 'x');
const node = (at: number): string => `host-${at % 200}`;

export const FILLINGS = {
  instances: {
    write: (at) => {
      const Meta = Object.fromEntries(['a', 'b', 'c', 'd'].map((key) => [key, long(at, 400)]));
      const Service = { ID: `job-${at}`, Service: 'job', Meta };
      return ['PUT /v1/catalog/register', { Node: node(at), Address: '127.0.0.9', Service }];
    },
    remove: (at) => ['PUT /v1/catalog/deregister', { Node: node(at), ServiceID: `job-${at}` }],
  },
  keys: {
    write: (at) => [`PUT /v1/kv/jobs/results/${at}`, long(at, 8_000)],
    remove: (at) => [`DELETE /v1/kv/jobs/results/${at}`],
  },
  tokens: {
    write: (at) => ['PUT /v1/acl/token', { Description: long(at, 250) }],
    remove: (_, answer) => [`DELETE /v1/acl/token/${JSON.parse(answer).AccessorID}`],
  },
  sessions: {
    write: (at) => ['PUT /v1/session/create', { Node: 'n1', Name: long(at, 500), Checks: [] }],
    remove: (_, answer) => [`PUT /v1/session/destroy/${JSON.parse(answer).ID}`],
  },
} satisfies Record<string, Filling>;

/** Instances of 30 KB, so that two thousand fill a heap. */
export const LARGE: Filling = {
  write: (at) => {
    const entries = Array.from({ length: 60 }, (_, key) => [`k${key}`, `${at}`.padEnd(500, 'x')]);
    const Service = { ID: `job-${at}`, Service: 'job', Meta: Object.fromEntries(entries) };
    return [
      'PUT /v1/catalog/register',
      { Node: `host-${at % 200}`, Address: '127.0.0.9', Service },
    ];
  },
  remove: FILLINGS.instances.remove,
};

/** The words before `agent` that start the server of this host. */
type CommandOf = (heapMib: number, host: number) => Command;

export function withHeap(heapMib: number, build = BUNDLE): Command {
  return [process.execPath, `--max-old-space-size=${heapMib}`, build];
}

export class SmallServers {
  programs: Program[] = [];
  readonly #hosts: readonly number[];
  readonly #commandOf: CommandOf;

  constructor(hosts: readonly number[], commandOf: CommandOf = (heapMib) => withHeap(heapMib)) {
    this.#hosts = hosts;
    this.#commandOf = commandOf;
  }

  launch(heapMib: number, more: object = {}): void {
    const common = {
      bootstrap_expect: this.#hosts.length,
      retry_join: this.#hosts.map((host) => `${NETWORK}.9.${host}`),
      acl: { enabled: true, default_policy: 'deny', tokens: { master: ROOT, agent: ROOT } },
      ...more,
    };
    this.programs = this.#hosts.map((host) => {
      const [program, ...args] = this.#commandOf(heapMib, host);
      return startCommand(program, [...args, ...withConfig(serverConfig(host, common))]);
    });
  }

  /** Resolves when each server serves a consistent read. */
  async start(heapMib: number, more: object = {}): Promise<void> {
    this.launch(heapMib, more);
    for (const host of this.#hosts) {
      await until(`n${host} serves`, START_LIMIT_MS, async () => {
        this.expectRunning();
        const answer = await call(host, 'GET /v1/catalog/node/n1?consistent').catch(
          () => undefined,
        );
        return answer?.status === 200 && answer.text.includes('n1');
      });
    }
  }

  expectRunning(): void {
    for (const { child, lines } of this.programs) {
      expect(child.exitCode ?? child.signalCode, lines.slice(-20).join('\n')).toBeNull();
    }
  }

  async kill(): Promise<void> {
    await Promise.all(this.programs.map(killProgram));
  }

  /** Writes until one is refused, or `countMax` are done. Returns the refusal and the answers. */
  async fill(filling: Filling, countMax = Infinity, hosts = this.#hosts) {
    const answers = new Map<number, string>();
    let refusal = '';
    let next = 0;
    await together(async () => {
      const at = next++;
      const { status, text } = await call(this.#hostOf(at, hosts), ...filling.write(at));
      if (status !== 200 && status !== 507) expect.fail(`${status} ${text}\n${this.#logs()}`);
      if (status === 200) answers.set(at, text);
      else refusal = text;
      return refusal === '' && next < countMax;
    });
    return { refusal, answers };
  }

  async removeAQuarter(filling: Filling, answers: ReadonlyMap<number, string>): Promise<void> {
    const left = [...answers].slice(0, answers.size / 4);
    await together(async () => {
      const one = left.pop();
      if (one === undefined) return false;
      const { status, text } = await call(this.#hostOf(one[0]), ...filling.remove(...one));
      expect(status, text).toBe(200);
      return true;
    });
  }

  #logs(): string {
    return this.programs.flatMap(({ lines }) => lines.slice(-20)).join('\n');
  }

  #hostOf(at: number, hosts = this.#hosts): number {
    return hosts[at % hosts.length] as number;
  }
}

async function together(step: () => Promise<boolean>): Promise<void> {
  const work = async (): Promise<void> => {
    for (let goesOn = true; goesOn;) goesOn = await step();
  };
  await Promise.all(Array.from({ length: TOGETHER }, work));
}

// A federation of `mobius start` as real processes, in namespaces of its own, and an operator who
// pastes the commands of remedies into a shell on the host that they name.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { inSentence, type ShellCommand } from '../../src/base/shell/command.ts';
import { receivedRemedy, type SentRemedy } from '../../src/base/shell/remedy.ts';
import type { ShownStatus } from '../../src/cli/federation-status-text.ts';
import type { Explanation } from '../../src/model/federation/federation-explain.ts';
import { HttpClient } from '../../src/wire/http/client.ts';
import { openNamespaces } from './fault-lab.ts';
import {
  BUNDLE,
  killProgram,
  type Program,
  pause,
  startCommand,
  temporaryFolder,
} from './program.ts';

export const LIMIT_MS = 150_000;
const POLL_MS = 50;
const RETRY_MS = 400;
const DATACENTERS = ['east', 'west'];
const QUICK = {
  retry_interval: '1s',
  retry_interval_wan: '2s',
  // A dead server stays in the status, however long a test takes to look.
  autopilot: { server_stabilization_time: '1s', cleanup_dead_servers: false },
};

/** Hosts are called `east-1`, `west-2`… Each has its data in `data`, and `more.json` as -config-file. */
export class StartLab {
  readonly #folder = temporaryFolder();
  readonly #programs = new Map<string, Program>();
  #enter: readonly string[] = [];
  #token = '';

  /** The first servers of east and west, each with a gateway. */
  async build(): Promise<void> {
    const { holder, enter } = await openNamespaces(this.path('hosts'));
    this.#programs.set('namespaces', holder);
    this.#enter = enter;
    mkdirSync(this.path('bin'));
    const shim = `#!/bin/sh\nexec '${process.execPath}' '${BUNDLE}' "$@"\n`;
    writeFileSync(this.path('bin', 'mobius'), shim, { mode: 0o755 });
    await this.start('east-1', `-datacenter=east -node=east-1 ${this.place('east-1')}`);
    this.#token = readFileSync(this.path('east-1', 'data', 'management.token'), 'utf8').trim();
    const invitation = await this.output('east-1', 'mobius federation invite -trusted west');
    await this.start('west-1', `-join=${invitation} -node=west-1 ${this.place('west-1')}`);
    await this.healed();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#programs.values()].map(killProgram));
    this.#folder.remove();
  }

  path(...parts: readonly string[]): string {
    return join(this.#folder.path, ...parts);
  }

  address(host: string): string {
    const [datacenter = '', number] = host.split('-');
    return `127.0.${DATACENTERS.indexOf(datacenter) + 1}.${number}`;
  }

  /** A host that moves gets the next `place`. */
  wanAddress(host: string, place = 1): string {
    return `${this.address(host).replace('127.0.', `127.${place}.`)}:8443`;
  }

  place(host: string): string {
    return `-address=${this.address(host)} -wan-address=${this.wanAddress(host)}`;
  }

  /** Joins a server or a client agent without a gateway. */
  async add(host: string, kind: 'server' | 'client'): Promise<void> {
    const invite = `mobius federation invite -${kind} -datacenter=${host.split('-')[0]} ${host}`;
    const invitation = await this.output('east-1', invite);
    await this.start(host, `-join=${invitation} -address=${this.address(host)}`);
  }

  /** Stops the node if it runs, and starts it with these flags and settings. */
  async launch(host: string, flags = '', settings: object = {}): Promise<Program> {
    const addresses = { http: `${this.address(host)} ${this.#socket(host)}` };
    mkdirSync(this.path(host), { recursive: true });
    writeFileSync(
      this.path(host, 'more.json'),
      JSON.stringify({ ...QUICK, addresses, ...settings }),
    );
    return this.#launch(host, `mobius start -data-dir=data -config-file=more.json ${flags}`);
  }

  async start(host: string, flags = '', settings: object = {}): Promise<void> {
    await this.#untilReady(await this.launch(host, flags, settings));
  }

  async kill(host: string): Promise<void> {
    const program = this.#programs.get(host);
    if (program !== undefined) await killProgram(program);
  }

  /** Runs a line of shell on a host, with the management token. */
  async run(host: string, line: string) {
    const { lines, ended } = this.#shell(host, line);
    return { code: (await ended).code, text: lines.join('\n') };
  }

  async output(host: string, line: string): Promise<string> {
    const { code, text } = await this.run(host, `${line} 2>errors`);
    if (code === 0) return text;
    throw new Error(`${line}: ${code}\n${text}${readFileSync(this.path(host, 'errors'), 'utf8')}`);
  }

  /** Rejects unless the answer is 200. */
  async ask<T>(host: string, path: string, method: 'GET' | 'PUT' | 'DELETE' = 'GET', body = '') {
    const client = new HttpClient({ url: this.#socket(host), token: this.#token, verify: true });
    try {
      const answer = await client.request({ method, path, body, timeoutMs: 20_000 });
      const text = answer.body.toString('utf8');
      if (answer.status !== 200) throw new Error(`${path} at ${host}: ${answer.status} ${text}`);
      return JSON.parse(text || 'null') as T;
    } finally {
      client.close();
    }
  }

  status(host: string): Promise<ShownStatus> {
    return this.ask(host, '/v1/federation/status');
  }

  /** Repeats `look` until it does not throw. */
  async eventually<T>(look: () => Promise<T>): Promise<T> {
    const endMs = Date.now() + LIMIT_MS;
    for (;;) {
      try {
        return await look();
      } catch (error) {
        if (Date.now() > endMs) {
          const logs = [...this.#programs].flatMap(([host, { lines }]) => [
            host,
            ...lines.slice(-8),
          ]);
          throw new Error(`${error}\n${logs.join('\n')}`, { cause: error });
        }
      }
      await pause(RETRY_MS);
    }
  }

  /** Waits until the status at this host has a fault or a warning with this ID. */
  shown(host: string, id: string, cause = /./) {
    return this.eventually(async () => {
      const { Findings, Warnings = [] } = await this.status(host);
      const faults = [...Findings, ...Warnings].flatMap(({ Fault }) => Fault ?? []);
      const found = faults.find(({ ID, Cause }) => ID === id && cause.test(Cause));
      if (found === undefined)
        throw new Error(`no ${id} in ${faults.map(({ Cause }) => Cause).join('\n')}`);
      return found;
    });
  }

  async gone(host: string, kind: string, cause = /./): Promise<void> {
    await this.eventually(async () => {
      const { Warnings = [] } = await this.status(host);
      const left = Warnings.filter(({ Fault }) => Fault?.ID === kind && cause.test(Fault.Cause));
      expect(left).toEqual([]);
    });
  }

  /** Waits until `explain` at this host names a fault with this ID. */
  explained(host: string, id: string, to = host.startsWith('east') ? 'west' : 'east') {
    return this.eventually(async () => {
      const found = await this.#explain(host, to);
      expect(found.id, JSON.stringify(found, null, 1)).toBe(id);
      return { Cause: found.cause, Remedy: found.remedy, RemedyParts: found.remedyParts };
    });
  }

  /**
   * Runs each command of the remedy as it is printed, with `values` for its placeholders. A command
   * that names no node runs on the first server of its datacenter.
   */
  async follow(sent: SentRemedy, values: Readonly<Record<string, string>> = {}): Promise<void> {
    const parts = receivedRemedy(sent.RemedyParts);
    expect(parts.some((part) => typeof part !== 'string')).toBe(true);
    for (const [at, part] of parts.entries()) {
      if (typeof part === 'string') continue;
      expect(sent.Remedy).toContain(inSentence(part));
      const host = part.node ?? `${part.datacenter}-1`;
      const file = /^ with this in FILE: (.*)\. ?(Run )?$/.exec(String(parts[at + 1]))?.[1];
      if (file !== undefined) writeFileSync(this.path(host, 'FILE'), file);
      await this.#paste(host, part, values);
    }
  }

  /** Waits until a write in east is replicated, calls work both ways, and nothing is to explain. */
  async healed(at = 'east-1'): Promise<void> {
    const entry = { Kind: 'service-defaults', Name: 'web', Meta: { written: `${Date.now()}` } };
    await this.eventually(() => this.ask(at, '/v1/config', 'PUT', JSON.stringify(entry)));
    await this.eventually(async () => {
      expect(await this.ask('west-1', '/v1/config/service-defaults/web')).toMatchObject(entry);
      await this.ask(at, '/v1/catalog/nodes?dc=west');
      await this.ask('west-1', '/v1/catalog/nodes?dc=east');
    });
  }

  /** As `healed`, and neither `explain` nor the status has a fault. */
  async whole(): Promise<void> {
    await this.healed();
    await this.explained('east-1', '');
    await this.eventually(async () => expect((await this.status('east-1')).Findings).toEqual([]));
  }

  #explain(host: string, to: string): Promise<Explanation> {
    return this.ask(host, `/v1/federation/explain?from=${host.split('-')[0]}&to=${to}`);
  }

  async #paste(host: string, command: ShellCommand, values: Readonly<Record<string, string>>) {
    const line = Object.entries(values).reduce(
      (text, [blank, value]) => text.replace(blank, value),
      inSentence(command).slice(1, -1),
    );
    if (command.args[0] !== 'start') await this.output(host, line);
    // From another directory, as a second terminal would be.
    else await this.#untilReady(await this.#launch(host, line, '/'));
  }

  async #launch(host: string, line: string, directory?: string): Promise<Program> {
    await this.kill(host);
    const program = this.#shell(host, `exec ${line}`, directory);
    this.#programs.set(host, program);
    return program;
  }

  async #untilReady({ lines, child }: Program): Promise<void> {
    const isReady = () => lines.some((line) => line.includes('"msg":"ready"'));
    const endMs = Date.now() + LIMIT_MS;
    while (!isReady() && child.exitCode === null && Date.now() < endMs) await pause(POLL_MS);
    if (!isReady()) throw new Error(`not ready:\n${lines.slice(-20).join('\n')}`);
  }

  #shell(host: string, line: string, directory = this.path(host)): Program {
    mkdirSync(this.path(host), { recursive: true });
    const environment = {
      PATH: `${this.path('bin')}:${process.env['PATH']}`,
      CONSUL_HTTP_ADDR: `${this.address(host)}:8500`,
      CONSUL_HTTP_TOKEN: this.#token,
    };
    const [command = '', ...args] = [...this.#enter, 'env', '-C', directory, 'sh', '-c', line];
    if (this.#enter.length === 0) throw new Error('commands run only in the namespaces of the lab');
    return startCommand(command, args, environment);
  }

  /** The test reaches the agents by sockets in the file system, which namespaces do not hide. */
  #socket(host: string): string {
    return `unix://${this.path(host, 'http')}`;
  }
}

// The nodes of `support/damage/lab.ts` as real processes, in namespaces of their own.

import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect } from 'vitest';
import { HttpClient } from '../../src/wire/http/client.ts';
import {
  type Asked,
  DamageLab,
  type Files,
  NODES,
  type NodeName,
  type Started,
} from '../support/damage/lab.ts';
import { openNamespaces } from './fault-lab.ts';
import {
  BUNDLE,
  killProgram,
  type Program,
  pause,
  startCommand,
  temporaryFolder,
  until,
} from './program.ts';

const LIMIT_MS = 150_000;
const POLL_MS = 200;

export class ProcessDamageLab extends DamageLab {
  readonly #folder = temporaryFolder();
  readonly #programs = new Map<string, Program>();
  #enter: readonly string[] = [];

  static async open(): Promise<ProcessDamageLab> {
    const lab = new ProcessDamageLab();
    const { holder, enter } = await openNamespaces(lab.path('hosts'));
    lab.#programs.set('namespaces', holder);
    lab.#enter = enter;
    for (const [node, { address }] of Object.entries(NODES)) {
      mkdirSync(lab.path(node));
      const addresses = { http: `${address} unix://${lab.path(node, 'http')}` };
      const autopilot = { server_stabilization_time: '1s' };
      const settings = { addresses, autopilot, retry_interval: '1s', retry_interval_wan: '1s' };
      writeFileSync(lab.path(node, 'more.json'), JSON.stringify(settings));
    }
    lab.useProgram(BUNDLE);
    return lab;
  }

  async close(): Promise<void> {
    await Promise.all([...this.#programs.values()].map(killProgram));
    this.#folder.remove();
  }

  path(...parts: readonly string[]): string {
    return join(this.#folder.path, ...parts);
  }

  /** For all commands from now on. */
  useProgram(bundle: string): void {
    mkdirSync(this.path('bin'), { recursive: true });
    const shim = `#!/bin/sh\nexec '${process.execPath}' '${bundle}' "$@"\n`;
    writeFileSync(this.path('bin', 'mobius'), shim, { mode: 0o755 });
  }

  /** The hub also keeps a copy of the spoke, whose encryption the simulator cannot wait for. */
  override async build(): Promise<void> {
    await super.build();
    await this.output('spoke', 'mobius backup to hub');
  }

  async files(node: NodeName): Promise<Files> {
    const data = this.path(node, 'data');
    const paths = readdirSync(data, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name));
    return new Map(paths.sort().map((path) => [relative(data, path), readFileSync(path)]));
  }

  async reset(node: NodeName, files: Files): Promise<void> {
    await this.kill(node);
    for (const name of readdirSync(this.path(node)).filter((one) => one !== 'more.json'))
      rmSync(this.path(node, name), { recursive: true });
    for (const [name, bytes] of files) {
      mkdirSync(dirname(this.path(node, 'data', name)), { recursive: true, mode: 0o700 });
      writeFileSync(this.path(node, 'data', name), bytes, { mode: 0o600 });
    }
  }

  async save(node: NodeName, name: string, text: string): Promise<void> {
    writeFileSync(this.path(node, name), text);
  }

  async kill(node: NodeName): Promise<void> {
    const program = this.#programs.get(node);
    if (program !== undefined) await killProgram(program);
  }

  async launch(node: NodeName, line: string): Promise<Started> {
    await this.kill(node);
    const program = this.#shell(node, `exec ${line}`);
    this.#programs.set(node, program);
    const { lines, child, ended } = program;
    const isReady = () => lines.some((one) => one.includes('"msg":"ready"'));
    const hasEnded = () => child.exitCode !== null || child.signalCode !== null;
    await until('the start', LIMIT_MS, () => isReady() || hasEnded()).catch((cause: unknown) => {
      throw new Error(`${line} is not ready:\n${lines.slice(-20).join('\n')}`, { cause });
    });
    if (!isReady()) expect((await ended).code, lines.join('\n')).toBe(1);
    return { isReady: isReady(), lines: () => lines };
  }

  /** Runs a line of shell on a host, with the management token. */
  async output(node: NodeName, line: string): Promise<string> {
    const { lines, ended } = this.#shell(node, `${line} 2>errors`);
    if ((await ended).code === 0) return lines.join('\n');
    throw new Error(
      `${line}: ${lines.join('\n')}${readFileSync(this.path(node, 'errors'), 'utf8')}`,
    );
  }

  protected async request(node: NodeName, { token, ...asked }: Asked) {
    const client = new HttpClient({
      url: `unix://${this.path(node, 'http')}`,
      token,
      verify: true,
    });
    try {
      const { status, body } = await client.request({ ...asked, timeoutMs: 20_000 });
      return { status, text: body.toString('utf8') };
    } finally {
      client.close();
    }
  }

  async eventually<T>(look: () => Promise<T>): Promise<T> {
    for (const endMs = Date.now() + LIMIT_MS; ; await pause(POLL_MS)) {
      try {
        return await look();
      } catch (cause) {
        if (Date.now() < endMs) continue;
        const logs = [...this.#programs].flatMap(([node, { lines }]) => [node, ...lines.slice(-8)]);
        throw new Error(`${cause}\n${logs.join('\n')}`, { cause });
      }
    }
  }

  #shell(node: NodeName, line: string): Program {
    const environment = {
      PATH: `${this.path('bin')}:${process.env['PATH']}`,
      CONSUL_HTTP_ADDR: `${NODES[node].address}:8500`,
      CONSUL_HTTP_TOKEN: this.token,
    };
    const [command = '', ...args] = [
      ...this.#enter,
      'env',
      '-C',
      this.path(node),
      'sh',
      '-c',
      line,
    ];
    if (this.#enter.length === 0) throw new Error('commands run only in the namespaces of the lab');
    return startCommand(command, args, environment);
  }
}

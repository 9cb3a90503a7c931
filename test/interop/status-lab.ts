// The federation of `test/support/faults/started-lab.ts` as real processes, in namespaces of its own.
// Its overview comes from the command `mobius status`, run beside a data directory without a token.

import { cpSync, lstatSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect } from 'vitest';
import type { ShownOverview } from '../../src/cli/status-text.ts';
import { HttpClient } from '../../src/wire/http/client.ts';
import {
  type HostName,
  type Settings,
  StartedLab,
  type Verb,
} from '../support/faults/started-lab.ts';
import { openNamespaces } from './fault-lab.ts';
import { killProgram, type Program, pause, until } from './program.ts';
import { MOBIUS } from './real-agent.ts';
import { type Host, Hosts, READY_MS } from './started-nodes.ts';

const ADDRESSES: Readonly<Record<HostName, string>> = {
  'hub-1': '127.0.1.1',
  'hub-2': '127.0.1.2',
  'hub-3': '127.0.1.3',
  'app-1': '127.0.1.4',
  'shop-1': '127.0.2.1',
  'plant-1': '127.0.3.1',
  'acme-1': '127.0.4.1',
  twin: '127.0.9.1',
};
const EXIT_CODES: Readonly<Record<string, number>> = {
  passing: 0,
  warning: 1,
  critical: 2,
  unknown: 3,
};
const DISK_MIB = 400;

export class ProcessStartedLab extends StartedLab {
  readonly #all = new Hosts();
  readonly #hosts = new Map<HostName, Host>();
  readonly #programs = new Map<string, Program>();
  readonly #earlier: string | undefined;
  #holder: Program | undefined;

  /** `earlier` is the program of an earlier release. */
  constructor(earlier: string | undefined) {
    super();
    this.#earlier = earlier;
  }

  async close(): Promise<void> {
    if (this.#holder) await killProgram(this.#holder);
    await this.#all.close();
  }

  host(name: HostName): Host {
    const host = this.#hosts.get(name);
    if (host === undefined) throw new Error('commands run only in the namespaces of the lab');
    return host;
  }

  /** The test reaches the agents by sockets in the file system, which namespaces do not hide. */
  socketPath(name: HostName): string {
    return join(this.host(name).folder, 'http');
  }

  now(): number {
    return Date.now();
  }

  pause(ms: number): Promise<void> {
    return pause(ms);
  }

  async ask(name: HostName, method: Verb, path: string, body = '') {
    const token = this.host(name === 'acme-1' ? name : 'hub-1').managementToken();
    const client = new HttpClient({ url: this.#socket(name), token, verify: true });
    try {
      const answer = await client.request({ method, path, body, timeoutMs: 30_000 });
      return { status: answer.status, text: answer.body.toString('utf8') };
    } finally {
      client.close();
    }
  }

  async overview(name: HostName): Promise<ShownOverview> {
    const { code, stdout, stderr } = await this.host(name).run(
      'status -data-dir=mobius-data -format=json',
    );
    if (stdout === '') throw new Error(stderr);
    const overview: ShownOverview = JSON.parse(stdout);
    expect(code).toBe(EXIT_CODES[overview.Health]);
    return overview;
  }

  protected async setUp(): Promise<void> {
    const { holder, enter } = await openNamespaces(join(this.#all.host('lab').folder, 'hosts'));
    this.#holder = holder;
    for (const name of Object.keys(ADDRESSES) as HostName[]) {
      // Entering the namespace of mounts changes the working directory to the root.
      const { folder } = this.#all.host(name);
      this.#hosts.set(name, this.#all.host(name, [...enter, 'env', '-C', folder]));
    }
    // A small disk of its own, which can be filled.
    await this.#shell(
      'plant-1',
      `mkdir mobius-data && mount -t tmpfs -o size=${DISK_MIB}m,mode=700 disk mobius-data`,
    );
    const place = (name: HostName) => `-node=${name} -address=${ADDRESSES[name]}`;
    const open = (name: HostName) => `${place(name)} -wan-address=${ADDRESSES[name]}:8443`;
    await this.#launch('hub-1', MOBIUS, `-datacenter=hub ${open('hub-1')}`);
    await this.#launch('acme-1', MOBIUS, `-datacenter=acme ${open('acme-1')}`);
    const invitations = [
      ['hub-2', '-server hub-2', open('hub-2')],
      ['hub-3', '-server hub-3', open('hub-3')],
      ['app-1', '-client app-1', place('app-1')],
      ['shop-1', '-trusted shop', place('shop-1')],
      ['plant-1', '-trusted plant', open('plant-1')],
    ] as const;
    for (const [name, what, flags] of invitations) {
      const invitation = await this.host('hub-1').output(
        `federation invite -data-dir=mobius-data ${what}`,
      );
      await this.#launch(name, MOBIUS, `-join=${invitation} ${flags}`);
    }
  }

  start(name: HostName, settings: Settings = {}): Promise<void> {
    return this.#launch(name, MOBIUS, '', settings);
  }

  override async startEarlier(name: HostName): Promise<void> {
    if (this.#earlier === undefined) throw new Error('there is no earlier release');
    await this.#launch(name, [process.execPath, this.#earlier], '');
  }

  async kill(name: string): Promise<void> {
    const program = this.#programs.get(name);
    if (program !== undefined) await killProgram(program);
  }

  async stop(name: HostName): Promise<void> {
    const program = this.#programs.get(name);
    program?.child.kill('SIGTERM');
    await program?.ended;
  }

  /** The command still reaches the agent of the host, and the agent's check its own gateway. */
  async setNetwork(name: HostName, state: 'cut' | 'whole'): Promise<void> {
    const address = ADDRESSES[name];
    const check = `ip saddr 127.0.0.1 ip daddr ${address} tcp dport 8443 accept; ip saddr ${address} ip daddr 127.0.0.1 tcp sport 8443 accept;`;
    const drop = `tcp dport 8500 accept; tcp sport 8500 accept; ${check} ip saddr ${address} ip daddr ${address} accept; ip saddr ${address} drop; ip daddr ${address} drop;`;
    const chain = `chain input { type filter hook input priority 0; ${state === 'cut' ? drop : ''}\n}`;
    writeFileSync(
      join(this.host(name).folder, 'rules'),
      `flush ruleset\ntable ip walls {\n${chain}\n}\n`,
    );
    await this.#shell(name, 'nft -f rules');
  }

  async setDisk(name: 'plant-1', state: 'full' | 'nearly full' | 'roomy'): Promise<void> {
    const fill = 'cat /dev/zero > mobius-data/filler 2>/dev/null; true';
    const commands = {
      full: fill,
      'nearly full': `${fill}; truncate -s -${DISK_MIB / 20}M mobius-data/filler`,
      roomy: 'rm mobius-data/filler',
    };
    await this.#shell(name, commands[state]);
  }

  async setProgram(name: HostName, port: number, state: 'running' | 'stopped'): Promise<void> {
    await this.kill(`port ${port}`);
    if (state === 'stopped') return;
    const script = `net.createServer((s) => s.on('error', () => {})).listen(${port}, '127.0.0.1', () => console.log('ready'))`;
    const program = this.host(name).launch([process.execPath, '-e', script]);
    this.#programs.set(`port ${port}`, program);
    await until('the service', READY_MS, () => program.lines.includes('ready'));
  }

  call(name: HostName, port: number): Promise<void> {
    return this.#shell(name, `exec 3<>/dev/tcp/127.0.0.1/${port} && sleep 0.5`);
  }

  async startTwin(): Promise<void> {
    const data = (name: HostName) => join(this.host(name).folder, 'mobius-data');
    // On another host, the process that has locked the directory would not be found running.
    const filter = (path: string): boolean =>
      !lstatSync(path).isSocket() && !basename(path).startsWith('in-use-');
    cpSync(data('shop-1'), data('twin'), { recursive: true, filter });
    // It is refused, and may never be ready.
    this.#programs.set('twin', this.#program('twin', MOBIUS, `-address=${ADDRESSES.twin}`, {}));
  }

  async blockedPath(name: HostName): Promise<string> {
    const file = join(this.host(name).folder, 'a-file');
    writeFileSync(file, '');
    return join(file, 'backups');
  }

  async #launch(
    name: HostName,
    command: readonly string[],
    flags: string,
    settings: Settings = {},
  ) {
    await this.kill(name);
    const program = this.#program(name, command, flags, settings);
    this.#programs.set(name, program);
    const isReady = (): boolean => program.lines.some((line) => line.includes('"msg":"ready"'));
    await until('the start', READY_MS, () => isReady() || program.child.exitCode !== null).catch(
      () => {},
    );
    if (!isReady())
      throw new Error(`${name} is not ready:\n${program.lines.slice(-20).join('\n')}`);
  }

  #program(name: HostName, command: readonly string[], flags: string, settings: Settings): Program {
    const host = this.host(name);
    const config: Record<string, Record<string, unknown>> = {
      addresses: { http: `${ADDRESSES[name]} ${this.#socket(name)}` },
    };
    for (const [key, value] of Object.entries(settings)) {
      const [section = '', field = ''] = key.split('.');
      config[section] = { ...config[section], [field]: value };
    }
    writeFileSync(join(host.folder, 'more.json'), JSON.stringify(config));
    const words = `start -config-file=more.json ${flags}`.trim().split(' ');
    return host.launch([...command, ...words]);
  }

  async #shell(name: HostName, line: string): Promise<void> {
    const { ended, lines } = this.host(name).launch(['bash', '-c', line]);
    if ((await ended).code !== 0) throw new Error(`${line}: ${lines.join('\n')}`);
  }

  #socket(name: HostName): string {
    return `unix://${this.socketPath(name)}`;
  }
}

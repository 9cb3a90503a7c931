// Three servers and a client agent with TLS, gossip encryption and ACLs, whose programs are replaced.

import { randomBytes } from 'node:crypto';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { testCa, testCertificate } from '../../support/protocols/tls-files.ts';
import { isConsulSince } from '../peers/find.ts';
import { killProgram, NETWORK, type Program, startCommand, temporaryFolder } from '../program.ts';
import { ROOT } from './host.ts';

/** A program with the arguments that come before a command. */
export type Command = readonly [string, ...string[]];

const PATIENT = { timeout: 120_000, interval: 200 };

export class Node {
  readonly name: string;
  readonly address: string;
  readonly data: string;
  readonly #config: string;
  #command: Command;
  #program: Program;

  constructor(folder: string, name: string, address: string, command: Command, settings: object) {
    this.name = name;
    this.address = address;
    this.data = join(folder, name);
    this.#config = `${this.data}.json`;
    const own = { node_name: name, data_dir: this.data, bind_addr: address, client_addr: address };
    writeFileSync(this.#config, JSON.stringify({ ...own, ...settings }));
    this.#command = command;
    this.#program = this.start(command);
  }

  get program(): Program {
    return this.#program;
  }

  runs(command: Command): boolean {
    return this.#command === command;
  }

  start(command: Command): Program {
    this.#command = command;
    this.#program = this.#spawn(command, 'agent', `-config-file=${this.#config}`);
    return this.#program;
  }

  #spawn([path, ...first]: Command, ...args: readonly string[]): Program {
    const to = { CONSUL_HTTP_ADDR: `${this.address}:8500`, CONSUL_HTTP_TOKEN: ROOT };
    return startCommand(path, [...first, ...args], {
      ...process.env,
      ...to,
      CHECKPOINT_DISABLE: '1',
    });
  }

  /** A command of the program that it runs, which must succeed. */
  run(...args: readonly string[]): Promise<string> {
    return this.#succeed(this.#command, ...args);
  }

  validate(command: Command): Promise<string> {
    return this.#succeed(command, 'validate', this.#config);
  }

  async #succeed(command: Command, ...args: readonly string[]): Promise<string> {
    const { ended, lines } = this.#spawn(command, ...args);
    expect((await ended).code, lines.join('\n')).toBe(0);
    return lines.join('\n');
  }

  async stop(): Promise<void> {
    this.#program.child.kill('SIGTERM');
    await this.#program.ended;
  }

  moveAway(name: string): void {
    renameSync(join(this.data, name), join(this.data, `${name}.${randomBytes(4).toString('hex')}`));
  }

  /** Rejects unless the answer has the status 200. */
  async ask(path: string, put?: string | object, token = ROOT) {
    const body = typeof put === 'object' ? JSON.stringify(put) : put;
    const answer = await fetch(`http://${this.address}:8500/v1/${path}`, {
      headers: { 'X-Consul-Token': token },
      signal: AbortSignal.timeout(30_000),
      ...(body !== undefined && {
        method: ['query', 'connect/intentions'].includes(path) ? 'POST' : 'PUT',
        body,
      }),
    });
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${this.name} ${path}: ${answer.status} ${text}`);
    return JSON.parse(text || 'null');
  }
}

export class MovingDatacenter {
  readonly servers: readonly Node[];
  readonly client: Node;
  readonly #folder = temporaryFolder();

  constructor(command: Command, servers: 1 | 3, connect: object = {}) {
    const { path } = this.#folder;
    const file = (name: string, text: string): string => {
      writeFileSync(join(path, name), text);
      return join(path, name);
    };
    const addresses = [1, 2, 3].slice(0, servers).map((number) => `${NETWORK}.71.${number}`);
    const { certPem, keyPem } = testCertificate('server.dc1.consul');
    // Consul 1.8 knows only the earlier names of these keys.
    const isOld = command.length === 1 && !isConsulSince(command[0], 1, 12);
    const tls = (more: object) => {
      const defaults = { ca_file: file('ca.pem', testCa.certPem), verify_outgoing: true, ...more };
      const internal_rpc = { verify_server_hostname: true };
      return isOld ? { ...defaults, ...internal_rpc } : { tls: { defaults, internal_rpc } };
    };
    const acl = { enabled: true, default_policy: 'deny', enable_token_persistence: true };
    const common = {
      disable_update_check: true,
      encrypt: randomBytes(32).toString('base64'),
      retry_join: addresses,
      retry_interval: '1s',
      // A server that leaves waits until each pool has gossiped that several times.
      gossip_lan: { gossip_interval: '100ms' },
      gossip_wan: { gossip_interval: '100ms' },
      performance: { raft_multiplier: 2, leave_drain_time: '1s' },
    };
    const identity = { cert_file: file('cert.pem', certPem), key_file: file('key.pem', keyPem) };
    const ofServer = {
      ...common,
      server: true,
      bootstrap_expect: servers,
      ...tls({ ...identity, verify_incoming: true }),
      acl: { ...acl, tokens: { [isOld ? 'master' : 'initial_management']: ROOT, agent: ROOT } },
      auto_encrypt: { allow_tls: true },
      autopilot: { server_stabilization_time: '2s' },
      connect: { enabled: true, ...connect },
    };
    this.servers = addresses.map(
      (at, number) => new Node(path, `s${number + 1}`, at, command, ofServer),
    );
    const ofClient = {
      ...common,
      ...tls({}),
      auto_encrypt: { tls: true },
      acl: { ...acl, tokens: { agent: ROOT } },
    };
    this.client = new Node(path, 'client', `${NETWORK}.71.10`, command, ofClient);
  }

  /** Repeats `check` until it passes; its last error comes with the ends of the logs. */
  soon<Value>(check: () => Promise<Value>): Promise<Value> {
    return vi.waitFor(check, PATIENT).catch((error: Error) => {
      const logs = [...this.servers, this.client].flatMap(({ name, program }) => [
        name,
        ...program.lines.slice(-6),
      ]);
      throw new Error([error.message, ...logs].join('\n'), { cause: error });
    });
  }

  /** Waits for what the manual asks for before the next server, as `node` sees it. */
  healthy(node: Node): Promise<void> {
    return this.soon(async () => {
      const { Healthy, Servers, FailureTolerance } = await node.ask('operator/autopilot/health');
      const voters = Servers.filter(({ Voter }: { Voter: boolean }) => Voter);
      const all = this.servers.length;
      expect([Healthy, voters.length, FailureTolerance]).toEqual([true, all, (all - 1) / 2]);
    });
  }

  async leaderLast(): Promise<readonly Node[]> {
    const leader = await this.soon(() => this.client.ask('status/leader'));
    const leads = ({ address }: Node) => Number(leader === `${address}:8300`);
    return this.servers.toSorted((a, b) => leads(a) - leads(b));
  }

  async close(): Promise<void> {
    await Promise.all([...this.servers, this.client].map(({ program }) => killProgram(program)));
    this.#folder.remove();
  }
}

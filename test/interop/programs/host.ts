// A host for programs that people run on Consul: a sandbox, and a server of mobius with ACLs on `deny`.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, vi } from 'vitest';
import { HAS_SANDBOX, openSandbox, type Sandbox } from '../nomad/sandbox.ts';
import { pathOr, presentPeer, userPeer } from '../peers/find.ts';
import { type Program, skipLoudly, temporaryFolder } from '../program.ts';
import { agentCommand } from '../real-agent.ts';

export const ROOT = '5ec2e700-0000-4000-8000-00000000000a';
export const MOBIUS = [
  process.execPath,
  fileURLToPath(new URL('../../../dist/main.js', import.meta.url)),
] as const;
export const LIMIT_MS = 300_000;
const STEP_LIMIT_MS = 90_000;

/** The path of the program; `null` after a message if it cannot be run in a sandbox. */
export function programFor(what: string, name: Parameters<typeof userPeer>[0]): string | null {
  if (!HAS_SANDBOX) skipLoudly(what, 'that needs root, unshare and ip');
  return HAS_SANDBOX && pathOr(what, presentPeer('curl')) ? pathOr(what, userPeer(name)) : null;
}

/** Repeats the request until its output matches, and resolves to that output. */
export function answers(ask: () => Promise<string>, wanted: RegExp): Promise<string> {
  const attempt = async () => {
    const answer = await ask();
    expect(answer).toMatch(wanted);
    return answer;
  };
  return vi.waitFor(attempt, { timeout: STEP_LIMIT_MS, interval: 150 });
}

export class Host {
  readonly sandbox: Sandbox;
  readonly #folder: ReturnType<typeof temporaryFolder>;

  private constructor(sandbox: Sandbox, folder: ReturnType<typeof temporaryFolder>) {
    this.sandbox = sandbox;
    this.#folder = folder;
  }

  static async open(): Promise<Host> {
    const folder = temporaryFolder();
    const environment = { PATH: process.env['PATH'], HOME: folder.path, CHECKPOINT_DISABLE: '1' };
    return new Host(await openSandbox(environment), folder);
  }

  async close(): Promise<void> {
    await this.sandbox.close();
    this.#folder.remove();
  }

  path(name: string): string {
    return join(this.#folder.path, name);
  }

  /** Writes the file, and returns its path. */
  file(name: string, content: string | object): string {
    const text = typeof content === 'string' ? content : JSON.stringify(content);
    writeFileSync(this.path(name), text, { mode: 0o600 });
    return this.path(name);
  }

  curl(...args: readonly string[]): Promise<string> {
    return this.sandbox.run('curl', '-sS', '-m', '30', ...args);
  }

  /** Starts the server, or starts it again, and resolves when it knows its management token. */
  async startMobius(settings: object = {}): Promise<Program> {
    const tokens = { initial_management: ROOT, agent: ROOT };
    const own = {
      server: true,
      bootstrap: true,
      connect: { enabled: true },
      ports: { grpc: 8502 },
      performance: { raft_multiplier: 1 },
      acl: { enabled: true, default_policy: 'deny', tokens },
    };
    const place = { node: 'one', address: '127.0.0.1', dataDir: this.path('mobius') };
    const command = agentCommand({ ...place, settings: { ...own, ...settings } });
    const server = this.sandbox.start(...command);
    await answers(() => this.api('acl/token/self'), /SecretID/);
    return server;
  }

  /** A request to the server with the management token. */
  api(path: string, ...args: readonly string[]): Promise<string> {
    return this.curl('-H', `X-Consul-Token: ${ROOT}`, ...args, `127.0.0.1:8500/v1/${path}`);
  }

  /** A write that must succeed. Resolves to its answer. */
  async put(path: string, body: string | object = ''): Promise<string> {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const answer = await this.api(path, '-XPUT', '-w', ' %{http_code}', '--data-raw', text);
    expect(answer).toMatch(/ 200$/);
    return answer.slice(0, -' 200'.length);
  }

  /** The secret of a new token that has a policy of this name. */
  async tokenWith(Name: string, Rules: string): Promise<string> {
    await this.put('acl/policy', { Name, Rules });
    return JSON.parse(await this.put('acl/token', { Policies: [{ Name }] })).SecretID;
  }
}

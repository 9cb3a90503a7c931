/** A server of this tree and one of another program: each alone as twins, or in one raft group. */

import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { DataComparison } from '../../../../src/model/cluster/comparison.ts';
import { sessionId } from '../../../support/store/store-harness.ts';
import { ask, READY_MS } from '../../entries/servers.ts';
import { killProgram, NETWORK, type Program, temporaryFolder, until } from '../../program.ts';
import { type AgentSetup, realAgent } from '../../real-agent.ts';
import { withValues } from '../real-server.ts';
import type { Operation } from './operations.ts';

export type Mode = 'twins' | 'it leads' | 'we lead' | 'we take over';
export type OtherProgram = Pick<AgentSetup, 'consul' | 'build'>;

export interface Findings {
  /** What clients can see: the reads, and of twins the writes, whose answers differ. */
  readonly seen: readonly string[];
  /** The records that the servers' own comparison names. */
  readonly reported: readonly string[];
}

const ROOT = sessionId(99);
/** Twins have their own indexes, and begin to assign virtual addresses at different times. */
const OWN_OF_A_TWIN = /^(CreateIndex|ModifyIndex|TaggedAddresses)$/;

let addressesTaken = 0;

export class ServerPair {
  readonly #ours = `${NETWORK}.88.${++addressesTaken}`;
  readonly #theirs = `${NETWORK}.88.${++addressesTaken}`;
  readonly #mode: Mode;
  readonly #folder = temporaryFolder();
  readonly #programs: Program[] = [];
  /** The snapshot of each leader, with which each episode begins. */
  readonly #beginnings = new Map<string, ArrayBuffer>();
  #marks = 0;
  #hasTakenOver = false;

  constructor(mode: Mode) {
    this.#mode = mode;
  }

  get #leaders(): readonly string[] {
    if (this.#mode === 'twins') return [this.#ours, this.#theirs];
    return [this.#mode === 'we lead' || this.#hasTakenOver ? this.#ours : this.#theirs];
  }

  async start(other: OtherProgram): Promise<void> {
    this.#startServer('ours', this.#ours, {});
    this.#startServer('theirs', this.#theirs, other);
    const has = async (address: string, path: string, text: string) =>
      (await ask(address, 'GET', `/v1/${path}?stale`).catch(() => null))?.text.includes(text) ===
      true;
    for (const address of [this.#ours, this.#theirs]) {
      await until(`${address} is registered`, READY_MS, () =>
        has(address, 'catalog/service/consul', `"${address}"`),
      );
      await until(`${address} has a CA`, READY_MS, () => has(address, 'connect/ca/roots', 'BEGIN'));
    }
    if (this.#mode === 'we take over') await this.#takeOver();
    await this.#settle();
    // The restore before each episode would hide how a new server has applied the leader's first log.
    const hasFollowed = this.#mode === 'it leads' || this.#hasTakenOver;
    const differing = hasFollowed ? await compareServers(this.#ours) : [];
    if (differing.length > 0) throw new Error(`the servers differ from the start: ${differing}`);
    for (const leader of this.#leaders) {
      const saved = await fetch(`http://${leader}:8500/v1/snapshot`);
      this.#beginnings.set(leader, await saved.arrayBuffer());
    }
  }

  async play(episode: readonly Operation[], reads: readonly string[]): Promise<Findings> {
    await this.#beginAgain();
    const [first = [], second = first] = await Promise.all(
      this.#leaders.map((leader) => write(leader, episode)),
    );
    await this.#settle();
    const seen = episode
      .filter((_, at) => first[at] !== second[at])
      .map(({ method, path }) => `${method} ${path}`);
    for (const path of reads) {
      const answers = await Promise.all(
        [this.#ours, this.#theirs].map((address) => this.#read(address, path)),
      );
      if (!isDeepStrictEqual(answers[0], answers[1]))
        seen.push(`${path}: ${JSON.stringify(answers)}`);
    }
    return { seen, reported: this.#mode === 'twins' ? [] : await compareServers(this.#ours) };
  }

  async close(): Promise<void> {
    await Promise.all(this.#programs.map(killProgram));
    this.#folder.remove();
  }

  #startServer(node: string, address: string, program: OtherProgram): void {
    const settings = {
      server: true,
      ...(this.#leaders.includes(address) ? { bootstrap: true } : { retry_join: this.#leaders }),
      retry_interval: '200ms',
      connect: { enabled: true },
      primary_datacenter: 'dc1',
      acl: { enabled: true, tokens: { master: ROOT, default: ROOT } },
      // The follower is the more patient one, so that a busy machine does not make it the leader.
      performance: { raft_multiplier: this.#leaders.includes(address) ? 2 : 6 },
      // This keeps the vote from a follower of Consul 1.8. Later versions ignore it while they are new.
      autopilot: { server_stabilization_time: '24h' },
      ports: { dns: -1, serf_wan: -1 },
    };
    const dataDir = join(this.#folder.path, node);
    this.#programs.push(realAgent({ ...program, node, address, dataDir, settings }));
  }

  /** A new leader writes what it misses in the data of its predecessor. */
  async #takeOver(): Promise<void> {
    await until('this tree leads', READY_MS, async () => {
      const { text } = await ask(this.#ours, 'GET', '/v1/status/leader');
      if (text.includes(`${this.#theirs}:`))
        await ask(this.#theirs, 'POST', '/v1/operator/raft/transfer-leader');
      return text.includes(`${this.#ours}:`);
    });
    this.#hasTakenOver = true;
  }

  async #beginAgain(): Promise<void> {
    for (const [leader, body] of this.#beginnings) {
      await until(`${leader} restores its snapshot`, READY_MS, async () => {
        const answer = await fetch(`http://${leader}:8500/v1/snapshot`, { method: 'PUT', body });
        const text = await answer.text();
        // A change of the raft group, or an election, may be under way.
        if (answer.ok || /cannot restore snapshot now|leadership lost|No cluster leader/.test(text))
          return answer.ok;
        throw new Error(`${leader} has not restored its snapshot: ${text}`);
      });
    }
    await this.#settle();
  }

  /** Waits until both servers have applied all writes so far. */
  async #settle(): Promise<void> {
    const mark = ++this.#marks;
    await until('both servers have the last write', READY_MS, async () => {
      for (const leader of this.#leaders) await ask(leader, 'PUT', '/v1/kv/mark', mark);
      const answers = await Promise.all(
        [this.#ours, this.#theirs].map((address) => ask(address, 'GET', '/v1/kv/mark?stale&raw')),
      );
      return answers.every(({ text }) => text === `${mark}`);
    });
  }

  async #read(address: string, path: string): Promise<unknown> {
    const { status, text } = await ask(address, 'GET', `/v1/${path}?stale`);
    if (status === 404) return null;
    if (status !== 200) throw new Error(`${address} answers ${path} with ${status} ${text}`);
    const comparable = (name: string, value: unknown): unknown => {
      // Only Consul shows the hash of an entry.
      if (name === 'Hash') return undefined;
      if (this.#mode !== 'twins') return value;
      if (name === 'Session') return value !== '';
      return OWN_OF_A_TWIN.test(name) ? undefined : value;
    };
    return withValues(JSON.parse(text, comparable));
  }
}

/** Returns for each operation whether it was accepted. */
async function write(leader: string, episode: readonly Operation[]): Promise<readonly boolean[]> {
  const accepted: boolean[] = [];
  let session = sessionId(0);
  for (const { method, path, body } of episode) {
    const { status, text } = await ask(
      leader,
      method,
      `/v1/${path.replace('SESSION', session)}`,
      body,
    );
    if (path === 'session/create' && status === 200) session = JSON.parse(text).ID;
    accepted.push(status === 200 && text !== 'false');
  }
  return accepted;
}

async function compareServers(address: string): Promise<readonly string[]> {
  const { status, text } = await ask(address, 'GET', '/v1/operator/raft/compare?records');
  const comparison: DataComparison | undefined = status === 200 ? JSON.parse(text) : undefined;
  if (comparison?.Result !== 'equal' && comparison?.Result !== 'different') {
    throw new Error(`the servers were not compared: ${text}`);
  }
  return comparison.Differences.flatMap(({ Records }) => Records).map(
    ({ Table, Name, OnlyOn, Fields }) => `${Table} ${Name}: ${OnlyOn || Fields}`,
  );
}

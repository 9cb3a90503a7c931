// Server processes with default settings and without writes: each server that was restarted, added
// or replaced has a vote again, and then the leader may fail. The clusters run in parallel.
//
// A new server must be healthy at each of autopilot's looks for 10 s. On a busy machine one look may
// find it 200 ms behind, and the 10 s begin again. So the times are only printed here, and the
// simulation of the same name holds them to 20 s.

import { afterAll, test } from 'vitest';
import { figure, temporaryFolder, until } from '../program.ts';
import { configured, leaderOf, tellLogs } from '../raft-group.ts';
import { type HttpServer, ourServer, serverName, type Way } from '../raft-server.ts';

const START_LIMIT_MS = 60_000;
const VOTES_LIMIT_MS = 120_000;
/** Several elections at multiplier 5, since the votes may be split. */
const WRITE_LIMIT_MS = 60_000;
const WRITE_ATTEMPT_MS = 2_000;
const ANSWER_LIMIT_MS = 1_000;
const LIMIT = { timeout: 600_000 };

const temporary = temporaryFolder();
const started: QuietGroup[] = [];

afterAll(async () => {
  for (const group of started) {
    tellLogs(group.servers);
    await Promise.all(group.servers.map((server) => server.kill()));
  }
  temporary.remove();
});

class QuietGroup {
  readonly servers: HttpServer[] = [];
  readonly #number: number;
  readonly #expect: number;
  readonly #votesMs: number[] = [];
  #added = 0;

  private constructor(number: number, count: number) {
    this.#number = number;
    this.#expect = count;
    for (let server = 1; server <= count; server += 1) this.add();
  }

  static async start(number: number, count: number): Promise<QuietGroup> {
    const group = new QuietGroup(number, count);
    started.push(group);
    for (const server of group.servers) server.up();
    await group.allVote(START_LIMIT_MS);
    return group;
  }

  /** Adds a server without starting it. */
  add(): HttpServer {
    const retry_join = Array.from({ length: this.#expect }, (_, at) => {
      return serverName(this.#number, at + 1).host;
    });
    this.#added += 1;
    const name = serverName(this.#number, this.#added);
    const more = { bootstrap_expect: this.#expect, retry_join, retry_interval: '1s' };
    const server = ourServer(temporary.path, name, more);
    this.servers.push(server);
    return server;
  }

  forget(server: HttpServer): void {
    this.servers.splice(this.servers.indexOf(server), 1);
  }

  async allVote(limitMs: number): Promise<void> {
    const voters = this.servers.map(({ name }) => [name, 'Voter'] as const);
    await configured(this.servers, voters, limitMs);
  }

  async restart(server: HttpServer, way: Way): Promise<void> {
    await server.stop(way);
    await this.upAndVoting(server);
  }

  /** Starts a server; all must have a vote in time after its first response. */
  async upAndVoting(server: HttpServer): Promise<void> {
    server.up();
    await until(`${server.name.node} answers`, START_LIMIT_MS, async () => {
      return (await server.ask('/v1/agent/self', undefined, ANSWER_LIMIT_MS)).status === 200;
    }).catch((error: Error) => {
      throw new Error(`${error.message}: ${server.fallen ?? server.lines.slice(-10).join('\n')}`);
    });
    const beganMs = performance.now();
    await this.allVote(VOTES_LIMIT_MS);
    this.#votesMs.push(Math.round(performance.now() - beganMs));
  }

  /** Kills the leader: the others accept writes again, and it has a vote after its restart. */
  async leaderMayDie(title: string): Promise<void> {
    const leader = (await leaderOf(this.servers)) as HttpServer;
    await leader.kill();
    const beganMs = performance.now();
    const [other] = this.servers.filter((server) => server !== leader);
    await until('a write after the death of the leader', WRITE_LIMIT_MS, async () => {
      const { status } = (await other?.ask('/v1/kv/after', 'x', WRITE_ATTEMPT_MS)) ?? {};
      return status === 200;
    });
    const writeMs = Math.round(performance.now() - beganMs);
    await this.upAndVoting(leader);
    const votes = this.#votesMs.map((ms) => (ms / 1_000).toFixed(1));
    figure(
      `${title}: all vote ${votes.join(', ')} s after a start, leader killed: a write after ${writeMs} ms`,
    );
  }
}

test.concurrent('3 idle servers are restarted one by one, by leave', LIMIT, async () => {
  const group = await QuietGroup.start(70, 3);
  for (const server of group.servers) await group.restart(server, 'leave');
  await group.leaderMayDie('3 servers, leave');
});

test.concurrent('by SIGTERM and by kill -9, one is added, one replaced', LIMIT, async () => {
  const group = await QuietGroup.start(71, 3);
  for (const way of ['SIGTERM', 'kill -9'] as const) {
    for (const server of group.servers) await group.restart(server, way);
  }
  await group.upAndVoting(group.add());
  const [old] = group.servers as [HttpServer];
  await old.kill();
  group.forget(old);
  // It did not leave: autopilot removes it.
  await group.allVote(START_LIMIT_MS);
  await group.upAndVoting(group.add());
  await group.leaderMayDie('3 servers, SIGTERM, kill -9, added, replaced');
});

test.concurrent('5 idle servers are restarted one by one, each in another way', LIMIT, async () => {
  const group = await QuietGroup.start(72, 5);
  const ways = ['leave', 'SIGTERM', 'kill -9', 'SIGTERM', 'leave'] as const;
  for (const [at, way] of ways.entries()) await group.restart(group.servers[at] as HttpServer, way);
  await group.leaderMayDie('5 servers');
});

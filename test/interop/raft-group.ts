// Shared steps for tests of one raft cluster, with servers of any program.

import type { GoServer } from './go-raft-server.ts';
import { until } from './program.ts';
import type { HttpServer, ServerName } from './raft-server.ts';

const WRITERS = 32;
/** A leader in Go can wait 10 s on a silent connection, and pause as long before it tries the next. */
const LIMIT_MS = 45_000;
const RETRY_MS = 20;

/** Frequent snapshots, and few trailing log entries. */
export const COMPACTING = {
  raft_snapshot_threshold: 30,
  raft_snapshot_interval: '500ms',
  raft_trailing_logs: 5,
};

export type RaftServer = HttpServer | GoServer;

/** `count` keys below `prefix`, each with a different value. */
export function numbered(prefix: string, count: number): ReadonlyMap<string, string> {
  const numbers = Array.from({ length: count }, (_, number) => number);
  return new Map(numbers.map((number) => [`${prefix}/${number}`, `${prefix} value ${number}`]));
}

/** Waits until one server leads and all of these are in its term; returns the leader. */
export async function leaderOf(
  servers: readonly RaftServer[],
  limitMs = LIMIT_MS,
): Promise<RaftServer> {
  let leader: RaftServer | undefined;
  let standings: readonly Awaited<ReturnType<RaftServer['standing']>>[] = [];
  await until(`a leader among ${servers.map(({ name }) => name.node)}`, limitMs, async () => {
    standings = await Promise.all(servers.map((server) => server.standing()));
    const terms = new Set(standings.map(({ term }) => term));
    leader = servers[standings.findIndex(({ state }) => state === 'Leader')];
    return leader !== undefined && terms.size === 1;
  }).catch((cause: Error) => {
    throw new Error(`${cause.message}: ${JSON.stringify(standings)}`, { cause });
  });
  return leader as RaftServer;
}

export async function leads(server: RaftServer, limitMs = LIMIT_MS): Promise<void> {
  await until(`${server.name.node} leads`, limitMs, async () => {
    return (await server.standing()).state === 'Leader';
  });
}

/** Waits until a server has a snapshot, taken or received, with a higher index than `index`. */
export async function snapshotBehind(server: RaftServer, index: number): Promise<void> {
  await until(`a snapshot of ${server.name.node} behind ${index}`, LIMIT_MS, async () => {
    return (await server.standing()).snapshotIndex > index;
  });
}

/** Waits until a server has these keys below `prefix`. */
export async function holds(
  server: RaftServer,
  prefix: string,
  keys: ReadonlyMap<string, string>,
  limitMs = LIMIT_MS,
): Promise<void> {
  let missing: readonly string[] = [];
  await until(`${server.name.node} holds all of ${prefix}`, limitMs, async () => {
    const held = await server.keys(prefix);
    missing = [...keys].filter(([key, value]) => held.get(key) !== value).map(([key]) => key);
    return missing.length === 0;
  }).catch((error: Error) => {
    throw new Error(`${error.message}: missing ${missing.length}: ${missing.slice(0, 5)}`);
  });
}

/** Waits until all have the same configuration. Autopilot takes a while to promote a server. */
export async function configured(
  servers: readonly RaftServer[],
  members: readonly (readonly [ServerName, 'Voter' | 'Nonvoter'])[],
  limitMs = 45_000,
): Promise<void> {
  const wanted = JSON.stringify(
    members.map(([{ id, address }, suffrage]) => [id, address, suffrage]).sort(),
  );
  let seen: readonly string[] = [];
  await until('the same configuration everywhere', limitMs, async () => {
    const lists = await Promise.all(servers.map((server) => server.servers()));
    seen = lists.map((list) =>
      JSON.stringify(list.map(({ ID, Address, Suffrage }) => [ID, Address, Suffrage]).sort()),
    );
    return seen.every((one) => one === wanted);
  }).catch((error: Error) => {
    throw new Error([error.message, `wanted ${wanted}`, ...seen].join('\n'));
  });
}

/** Writes all keys, several at a time; rejects when one is not acknowledged. */
export async function writeAll(
  server: HttpServer,
  keys: ReadonlyMap<string, string>,
): Promise<void> {
  const left = keys.entries();
  const writeOn = async (): Promise<void> => {
    for (const [key, value] of left) {
      const fault = await server.putFault(key, value);
      if (fault !== null) throw new Error(`${key} was not acknowledged: ${fault}`);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writeOn));
}

/** Prints the output of all servers since their last start, if `INTEROP_LOGS` is set. */
export function tellLogs(servers: readonly RaftServer[]): void {
  if (process.env['INTEROP_LOGS'] === undefined) return;
  for (const { name, lines } of servers) {
    process.stdout.write(`--- ${name.node}\n${lines.join('\n')}\n`);
  }
}

/** Writes one key after the other until it is stopped, and records which were acknowledged. */
export class Writer {
  readonly acknowledged = new Map<string, string>();
  readonly prefix: string;
  readonly #done: Promise<void>;
  #ended = false;

  constructor(prefix: string, write: (key: string, value: string) => Promise<boolean>) {
    this.prefix = prefix;
    const run = async (): Promise<void> => {
      for (let number = 0; !this.#ended; number += 1) {
        const [key, value] = [`${prefix}/${number}`, `value ${number}`];
        if (await write(key, value).catch(() => false)) this.acknowledged.set(key, value);
        else await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      }
    };
    this.#done = run();
  }

  end(): Promise<void> {
    this.#ended = true;
    return this.#done;
  }
}

// A real Consul and two of our servers in one raft cluster.

import { until } from './program.ts';
import { COMPACTING, leaderOf, numbered, writeAll } from './raft-group.ts';
import { consulServer, type HttpServer, ourServer, type ServerName } from './raft-server.ts';

/** Consul can wait 10 s on a silent connection, and pause as long before it tries the next. */
export const SETTLE_LIMIT_MS = 45_000;
/** Consul holds a write that it has forwarded to a silent leader for as long as the caller waits. */
export const WRITE_LIMIT_MS = 2_000;
/** A member that was declared dead may be found alive only at the next exchange of state, in 30 s. */
const GOSSIP_LIMIT_MS = 70_000;
const ALIVE = 1;
const HANDOVERS_MAX = 3;
/** Lines to print of each server that has failed to elect a leader. */
const LAST_LINES = 10;
/** Responses that must be equal on all servers to the byte, including indexes. */
const VIEWS = [
  '/v1/kv/?recurse&stale',
  '/v1/catalog/nodes?stale',
  '/v1/health/service/web?stale',
  '/v1/session/list?stale',
  '/v1/internal/federation-states?stale',
  '/v1/connect/ca/roots?stale',
  '/v1/connect/intentions?stale',
];

export class MixedGroup {
  readonly real: HttpServer;
  readonly ours: readonly [HttpServer, HttpServer];
  readonly all: readonly HttpServer[];

  /** Three servers with these names, the first a real Consul; `more` is added configuration. */
  constructor(
    consul: string,
    folder: string,
    names: readonly ServerName[],
    more: (name: ServerName) => object,
  ) {
    const [first, second, third] = names as [ServerName, ServerName, ServerName];
    const config = (name: ServerName) => ({
      bootstrap_expect: 3,
      retry_interval: '1s',
      // Killed servers are restarted, and must not be removed meanwhile.
      autopilot: { cleanup_dead_servers: false },
      // The default differs from that of Consul 1.9.
      connect: { enabled: true },
      ...COMPACTING,
      ...more(name),
    });
    this.real = consulServer(consul, folder, first, config(first));
    this.ours = [
      ourServer(folder, second, config(second)),
      ourServer(folder, third, config(third)),
    ];
    this.all = [this.real, ...this.ours];
  }

  /** Brings back what a failed test has left killed or frozen, so that the next ones do not fail too. */
  revive(): void {
    for (const server of this.all) {
      if (server.pid === undefined) server.up();
      else server.signal('SIGCONT');
    }
  }

  async kill(): Promise<void> {
    await Promise.all(this.all.map((server) => server.kill()));
  }

  /**
   * Waits until each server finds all alive. Consul refuses writes while its gossip does not have
   * the leader: "Raft leader not found in server lookup mapping".
   */
  async allAlive(): Promise<void> {
    await until('all members alive everywhere', GOSSIP_LIMIT_MS, async () => {
      const seen = (await Promise.all(this.all.map(membersOf))).flat();
      return seen.filter(({ Status }) => Status === ALIVE).length === this.all.length ** 2;
    });
  }

  /** Whether the real Consul is of 1.9 or later, where intentions are config entries. */
  async hasIntentionEntries(): Promise<boolean> {
    const own = (await membersOf(this.real)).find(({ Name }) => Name === this.real.name.node);
    if (own === undefined) throw new Error('Consul does not list itself as a member');
    return !own.Tags.build.startsWith('1.8.');
  }

  /** Waits until all servers return the same for all views. */
  async agree(): Promise<void> {
    let differing: readonly string[] = [];
    await until('the same state everywhere', SETTLE_LIMIT_MS, async () => {
      const shown = await Promise.all(
        VIEWS.map((path) => Promise.all(this.all.map((server) => server.ask(path)))),
      );
      differing = shown.flatMap((answers, at) => {
        const bodies = answers.map(({ status, text }) => `${status} ${canonical(text)}`);
        return new Set(bodies).size === 1 ? [] : [VIEWS[at] ?? '', ...bodies];
      });
      return differing.length === 0;
    }).catch((error: Error) => {
      throw new Error([error.message, ...differing].join('\n'));
    });
  }

  /**
   * Waits until one of these servers is the leader for all of them. Their raft state is not
   * requested: a Consul whose agent is registering something with an unreachable leader does not
   * answer `/v1/agent/self` until that call has ended.
   */
  async haveLeader(servers: readonly HttpServer[]): Promise<void> {
    const what = `a leader that all name, among ${servers.map(({ name }) => name.node)}`;
    await until(what, SETTLE_LIMIT_MS, async () => {
      const named = new Set(await Promise.all(servers.map((server) => server.leader())));
      return named.size === 1 && servers.some(({ name }) => named.has(name.id));
    });
  }

  /**
   * Makes Consul the leader. On a busy machine it can lose its lease, and the next election, before
   * anybody has seen it lead. The handover is then repeated.
   */
  async letConsulLead(): Promise<void> {
    for (let handovers = 0; ; handovers += 1) {
      await this.allAlive();
      const leader = (await leaderOf(this.all)) as HttpServer;
      if (leader === this.real) return;
      if (handovers === HANDOVERS_MAX) {
        throw new Error(`Consul does not lead after ${handovers} handovers`);
      }
      await this.#handOverToConsul(leader);
    }
  }

  /** Causes an election in which Consul is the only running server with the newest entries. */
  async #handOverToConsul(leader: HttpServer): Promise<void> {
    const { ours, real } = this;
    const other = ours.find((server) => server !== leader) as HttpServer;
    await this.#allCanVote();
    await other.kill();
    const newest = numbered('newest', 5);
    await writeAll(leader, newest);
    // An earlier handover has written the same keys, so only the index shows that Consul has these.
    const { lastIndex } = await leader.standing();
    await until('Consul has the newest entries', SETTLE_LIMIT_MS, async () => {
      return (await real.standing()).lastIndex >= lastIndex;
    });
    await leader.kill();
    other.up();
    await this.#elect([real, other], leader);
  }

  /**
   * Waits until any two servers could elect a leader. They must know that they are voters, and one
   * of ours that missed the first election has no vote until it has caught up. Autopilot counts it
   * as unhealthy for that long.
   */
  async #allCanVote(): Promise<void> {
    const { all } = this;
    await until('three voters everywhere', SETTLE_LIMIT_MS, async () => {
      const seen = (await Promise.all(all.map((server) => server.servers()))).flat();
      return seen.filter(({ Suffrage }) => Suffrage === 'Voter').length === all.length ** 2;
    });
    await until('three healthy servers', SETTLE_LIMIT_MS, async () => {
      const { text } = await this.ours[0].ask('/v1/operator/autopilot/health');
      return /"FailureTolerance": ?1/.test(text);
    });
  }

  /** Waits for a leader among `running`, and restarts `killed` in any case, for the next test. */
  async #elect(running: readonly HttpServer[], killed: HttpServer): Promise<void> {
    try {
      await leaderOf(running);
    } catch (cause) {
      const logs = running.flatMap(({ lines }) => lines.slice(-LAST_LINES));
      throw new Error([(cause as Error).message, ...logs].join('\n'), { cause });
    } finally {
      killed.up();
    }
  }

  /**
   * Makes one of our servers the leader. A Consul that is receiving a snapshot does not vote until
   * it is complete, and a frozen leader never completes it: so Consul gets time to catch up first.
   */
  async letOursLead(): Promise<void> {
    const { all, ours, real } = this;
    await this.allAlive();
    if ((await leaderOf(all)) !== real) return;
    await this.#allCanVote();
    await real.kill();
    await this.#elect(ours, real);
    await this.allAlive();
    await leaderOf(all);
    await this.agree();
  }
}

interface SeenMember {
  readonly Name: string;
  readonly Status: number;
  readonly Tags: { readonly build: string };
}

async function membersOf(server: HttpServer): Promise<readonly SeenMember[]> {
  const { status, text } = await server.ask('/v1/agent/members');
  return status === 200 ? (JSON.parse(text) as readonly SeenMember[]) : [];
}

/** Fields that came after 1.9. While they are empty, today's Consul shows them and ours does not. */
const LATER_EMPTY = new Map<string, unknown>([
  ['ExposedPort', 0],
  ['Interval', ''],
  ['Timeout', ''],
  ['PeerName', ''],
  ['Mode', ''],
]);

/** JSON with sorted object keys. */
function canonical(text: string): string {
  try {
    return JSON.stringify(JSON.parse(text), (_, value: unknown) =>
      value !== null && typeof value === 'object' && !Array.isArray(value)
        ? Object.fromEntries(
            Object.entries(value)
              .filter(([key, inner]) => LATER_EMPTY.get(key) !== inner)
              .sort(([a], [b]) => (a < b ? -1 : 1)),
          )
        : value,
    );
  } catch {
    return text;
  }
}

/**
 * A server loses its disk and returns under its old ID. It has lost its votes and its log: until it
 * has caught up, its vote must not elect a candidate that lacks entries it had acknowledged. (Raft
 * paper 5.4.1)
 */

import type { SeededRandom } from '../../../src/world/simulated/random.ts';
import type { Cluster } from './cluster.ts';
import type { Fault } from './faults.ts';
import { flood } from './flood.ts';
import type { SimulatedServer } from './server.ts';

/** Until the isolated servers lack entries. */
const LAG_MS = [20, 300] as const;
/** It is down for longer than any message is in flight: all that it sent before has arrived. */
const AWAY_MS = [400, 1_000] as const;
/** The leader crashes this long after the empty server is back, or has its first entries. */
const FALLS_MS = [2, 30] as const;
const FALLEN_MS = [3_000, 6_000] as const;
/** A new leader reaches only the empty server for this long. */
const ALONE_MS = [5, 200] as const;
const CHANGES_MAX = 3;

interface Scene {
  readonly leader: SimulatedServer;
  /** Isolated from the others. */
  readonly behind: readonly SimulatedServer[];
  readonly empty: SimulatedServer;
}

/**
 * An isolated minority lacks the latest writes. One of the other servers loses its disk, and while
 * it catches up, the leader crashes and the minority reconnects. Together they are a majority, but
 * must not elect a leader without the entries that only the crashed leader still has.
 */
export const diskForgets: Fault = (cluster, random) => {
  const { leader, servers, simulation } = cluster;
  if (leader === undefined || !cluster.mayLoseOne) return undefined;
  const others = servers
    .filter((server) => server !== leader)
    .map((server) => ({ server, at: random.float() }))
    .sort((a, b) => a.at - b.at)
    .map(({ server }) => server);
  const behind = others.slice(0, (servers.length - 1) / 2);
  const scene = { leader, behind, empty: others.at(-1) as SimulatedServer };
  for (const { host } of behind) simulation.network.isolate(host.name);
  cluster.strikeIn(random.between(...LAG_MS), () => loseDisk(cluster, scene, random));
  const names = behind.map(({ host }) => host.name).join(' ');
  return { text: `${names} are cut off, and will lack something` };
};

async function loseDisk(cluster: Cluster, scene: Scene, random: SeededRandom): Promise<void> {
  const { leader, empty } = scene;
  // Without other writes the isolated servers would lack nothing.
  await cluster.questioner?.tellAll(leader);
  if (random.chance(0.5)) flood(leader, random);
  if (!cluster.mayLoseOne) return;
  empty.loseDisk('same ID');
  cluster.note(`${empty.host.name} loses its disk, and keeps its ID`);
  if (random.chance(0.5)) restartsHalfWay(cluster, empty, random);
  if (random.chance(0.4)) {
    cluster.clock.setTimeout(
      () => leadersChange(cluster, empty, random),
      random.between(...AWAY_MS),
    );
    return;
  }
  const atOnce = random.chance(0.7);
  const fallsInMs = random.between(0, FALLS_MS[random.chance(0.5) ? 0 : 1]);
  cluster.clock.setTimeout(
    () => {
      empty.start();
      if (atOnce) cluster.strikeIn(fallsInMs, () => leaderFalls(cluster, scene, random));
    },
    random.between(...AWAY_MS),
  );
  if (atOnce) return;
  cluster.lieInWait((server, before, after) => {
    if (server !== empty || after.log.lastIndex <= before.log.lastIndex) return false;
    cluster.strikeIn(fallsInMs, () => leaderFalls(cluster, scene, random));
    return true;
  });
}

function leaderFalls(cluster: Cluster, { leader, empty }: Scene, random: SeededRandom): void {
  leader.end('crash');
  cluster.simulation.network.heal();
  cluster.clock.setTimeout(() => leader.start(), cluster.spanMs(random, ...FALLEN_MS));
  cluster.note(`${leader.host.name} loses power while ${empty.host.name} catches up`);
}

/**
 * The empty server catches up from leaders that have just restarted and been elected. Until such a
 * leader commits an entry of its own term, it sends a commit index that is too low.
 */
function leadersChange(cluster: Cluster, empty: SimulatedServer, random: SeededRandom): void {
  const { network } = cluster.simulation;
  const others = cluster.servers.filter((server) => server !== empty);
  const restart = (servers: readonly SimulatedServer[]): void => {
    for (const server of servers) server.end('crash');
    cluster.clock.setTimeout(
      () => {
        for (const server of servers) server.start();
      },
      random.between(1, 100),
    );
  };
  empty.start();
  let left = 1 + (random.uint32() % CHANGES_MAX);
  cluster.strikeIn(0, () => {
    network.heal();
    restart(others);
    cluster.note(`all others lose power while ${empty.host.name} catches up`);
    cluster.lieInWait((server, before, after) => {
      if (after.role !== 'leader' || before.role === 'leader') return false;
      left -= 1;
      const falls = left > 0;
      const rest = others.filter((other) => other !== server).map(({ host }) => host.name);
      network.partition(server.host.name, rest);
      cluster.note(`${server.host.name} is elected, and reaches only ${empty.host.name}`);
      cluster.strikeIn(random.between(...ALONE_MS), () => {
        if (falls) restart([server]);
        network.heal();
      });
      return !falls;
    });
  });
}

/** With a part of the log, only its own note on disk shows that the server is not whole. */
function restartsHalfWay(cluster: Cluster, empty: SimulatedServer, random: SeededRandom): void {
  cluster.lieInWait((server, _before, { catchingUp, persistIndex }) => {
    if (server !== empty || (catchingUp && persistIndex === 0)) return false;
    cluster.strikeIn(0, () => {
      empty.end('kill');
      cluster.note(`${empty.host.name} is killed while it catches up`);
      cluster.clock.setTimeout(() => empty.start(), random.between(1, 30));
    });
    return true;
  });
}

/** Random faults of a federation: each begins, lasts a while and ends. */

import type { SeededRandom } from '../../../src/world/simulated/random.ts';
import type { WholeFederation } from './federation.ts';
import type { WholeGateway } from './gateway.ts';
import { DATACENTERS, type Dc } from './plan.ts';
import type { WholeServer } from './server.ts';

/** A fault in progress. */
export interface Misfortune {
  /** For the report of a failed run. */
  readonly text: string;
  readonly lastsMs: number;
  end(): void;
}

/** Begins the fault; `undefined` when there is nothing to apply it to. */
export type Fault = (federation: WholeFederation, random: SeededRandom) => Misfortune | undefined;

const MINUTE = 60_000;

export function pick<T>(random: SeededRandom, items: readonly T[]): T {
  const item = items[Math.floor(random.float() * items.length)];
  if (item === undefined) throw new Error('nothing to pick from');
  return item;
}

const aWhile = (random: SeededRandom): number => random.between(4_000, 25_000);

const anyDc = (random: SeededRandom): Dc => pick(random, DATACENTERS);

/** Packets between the datacenters are lost. */
const wanLoss: Fault = (federation, random) => {
  const loss = random.between(0.05, 0.4);
  federation.wanLoss(loss);
  return {
    text: `the WAN loses ${(100 * loss).toFixed(0)} %`,
    lastsMs: aWhile(random),
    end: () => federation.wanLoss(0),
  };
};

const gatewayDies: Fault = (federation, random) => {
  const gateway = pick(random, federation.gateways);
  const hard = random.chance(0.5);
  if (hard) gateway.crash();
  else gateway.kill();
  return {
    text: `${gateway.id}.${gateway.dc} ${hard ? 'loses power' : 'is killed'}`,
    lastsMs: aWhile(random),
    end: () => gateway.start(),
  };
};

/** When all gateways of a datacenter move at once, no known address reaches it any more. */
const gatewaysMove: Fault = (federation, random) => {
  const dc = anyDc(random);
  const all = random.chance(0.5);
  const moving = federation.gatewaysOf(dc).filter((one, n) => one.mayMove && (all || n === 0));
  for (const gateway of moving) gateway.move();
  federation.nameDoor();
  return {
    text: all ? `all gateways of ${dc} move` : `a gateway of ${dc} moves`,
    lastsMs: aWhile(random),
    end: () => {},
  };
};

/** Power fails in the whole primary datacenter. */
const primaryLost: Fault = (federation, random) => {
  const gatewaysToo = random.chance(0.5);
  const lost: readonly (WholeServer | WholeGateway)[] = [
    ...federation.serversOf('dc1'),
    ...(gatewaysToo ? federation.gatewaysOf('dc1') : []),
  ];
  for (const one of lost) one.crash();
  return {
    text: `dc1 loses power for a minute${gatewaysToo ? ', gateways too' : ''}`,
    lastsMs: MINUTE,
    end: () => {
      for (const one of lost) one.start();
    },
  };
};

/** The leader's unsynced writes are lost or torn. */
export const leaderCrashes: Fault = (federation, random) => {
  const leader = federation.leaderOf(anyDc(random));
  if (leader === undefined) return undefined;
  leader.crash();
  return {
    text: `${leader.name}, the leader, loses power`,
    lastsMs: aWhile(random),
    end: () => leader.start(),
  };
};

export const serverKilled: Fault = (federation, random) => {
  const server = pick(random, federation.servers);
  server.kill();
  return {
    text: `${server.name} is killed`,
    lastsMs: random.between(100, 20_000),
    end: () => server.start(),
  };
};

/** A partition between the datacenters, sometimes in one direction only. */
export const partition: Fault = (federation, random) => {
  const { network } = federation.simulation;
  const [from, to] = random.chance(0.5) ? DATACENTERS : (['dc2', 'dc1'] as const);
  const both = random.chance(0.7);
  network.partition(federation.hostsOf(from), federation.hostsOf(to), both ? 'both' : 'there');
  return {
    text: `no way from ${from} to ${to}${both ? ' and back' : ''}`,
    lastsMs: aWhile(random),
    end: () => network.heal(),
  };
};

/** A server that can neither be reached nor reach others. */
const serverIsolated: Fault = (federation, random) => {
  const { network } = federation.simulation;
  const server = pick(random, federation.servers);
  network.isolate(server.host.name);
  return {
    text: `${server.name} is cut off`,
    lastsMs: aWhile(random),
    end: () => network.heal(),
  };
};

/**
 * The leader's answers to one of its followers are lost, and in the end their connections break:
 * calls that the follower forwarded have taken effect, but the follower does not know it.
 */
const answersLost: Fault = (federation, random) => {
  const { network } = federation.simulation;
  const leader = federation.leaderOf(anyDc(random));
  if (leader === undefined) return undefined;
  const follower = pick(
    random,
    federation.serversOf(leader.dc).filter((server) => server !== leader),
  );
  const [from, to] = [leader.host.name, follower.host.name];
  network.partition(from, to, 'there');
  return {
    text: `${follower.name} hears no answer of ${leader.name}, the leader`,
    lastsMs: random.between(500, 5_000),
    end: () => {
      network.reset(from, to);
      network.heal();
    },
  };
};

export const FAULTS: readonly Fault[] = [
  wanLoss,
  gatewayDies,
  gatewaysMove,
  primaryLost,
  leaderCrashes,
  serverKilled,
  partition,
  serverIsolated,
  answersLost,
];

/** The idle places of each program, and the counters that are read of them. */

import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PlaceLine } from '../../../src/model/federation/line.ts';
import { sumLine } from '../../../src/model/federation/line-text.ts';
import { type Program, until } from '../../interop/program.ts';
import { READY_MS } from '../../interop/started-nodes.ts';
import { holdSession, runCaller, startService, untilAnswered } from '../places/caller.ts';
import { type Carrier, openPorts, type Route, startFederation } from '../places/carriers.ts';
import { HUB, type Network, type Place, untilPrinted } from '../places/network.ts';
import { watchDisk } from './disk.ts';

/** It stands for the hour of the default. */
export const BACKUP_INTERVAL_SECONDS = 20;
const LINE = { roundTripMs: 40 };
const ROUTES: readonly Route[] = [
  { from: 'shop', to: HUB, port: 10_001 },
  { from: 'spoke', to: HUB, port: 10_002 },
];
/** `depot` keeps its backups at the hub. `store` has the same data, and does not. */
const FAR_PLACES = ['shop', 'spoke', 'depot', 'store'] as const;

/** By `line PLACE`, `counted PLACE`, `written PLACE` and `syncs PLACE`. */
export type Counters = Readonly<Record<string, number>>;

export interface Scene {
  read(): Promise<Counters>;
  /** Makes one write that concerns no other place. */
  write?(): Promise<void>;
  /** Makes small calls and a download from the site and the spoke. */
  call?(): Promise<void>;
  /** Rejects if something has stopped working, which would have been cheap. */
  verify(): Promise<void>;
}

async function askAgent({ host }: Place, path: string, ...flags: string[]): Promise<string> {
  const token = `X-Consul-Token: ${host.managementToken()}`;
  const url = `http://127.0.0.1:8500/v1/${path}`;
  const { ended, lines } = host.launch(['curl', '-sSf', '-m', '30', '-H', token, ...flags, url]);
  if ((await ended).code !== 0) throw new Error(`${path}: ${lines.join(' ')}`);
  return lines.join('\n');
}

async function watchDisks(programs: readonly (readonly [string, Program])[]) {
  const watched = await Promise.all(
    programs.map(async ([name, program]) => ({ name, read: await watchDisk(program) })),
  );
  return (): Counters =>
    Object.fromEntries(
      watched.flatMap(({ name, read }) => {
        const { bytes, syncs } = read();
        return [
          [`written ${name}`, bytes],
          [`syncs ${name}`, syncs],
        ];
      }),
    );
}

/** What the hub itself has counted. A release that does not count gives nothing. */
async function readOwnCounts(hub: Place): Promise<Counters> {
  const text = await askAgent(hub, 'operator/federation/lines').catch((error: Error) => {
    if (/\b404\b/.test(error.message)) return '[]';
    throw error;
  });
  const lines: readonly PlaceLine[] = JSON.parse(text);
  return Object.fromEntries(lines.map((line) => [`counted ${line.Name}`, sumLine(line)]));
}

export async function setUpMobius(network: Network): Promise<Scene> {
  await network.open([...FAR_PLACES, 'lone']);
  await network.useLines(LINE);
  const [hub, lone] = [network.place(HUB), network.place('lone')];
  const settings = `backup { interval = "${BACKUP_INTERVAL_SECONDS}s" }\n`;
  writeFileSync(join(network.place('depot').host.folder, 'backup.hcl'), settings);
  await startService(hub);
  const started = await startFederation(network, FAR_PLACES, { depot: '-config-file=backup.hcl' });
  const alone = await lone.host.start('');
  await openPorts(network, ROUTES);
  for (const number of [1, 2, 3, 4]) {
    writeFileSync(join(hub.host.folder, 'value'), randomBytes(250_000));
    await askAgent(hub, `kv/stock/${number}`, '-XPUT', '--data-binary', '@value');
  }
  await hub.host.output('kv share -yes stock/ depot store');
  await hub.host.output('kv share -yes prices/ shop spoke');
  const untilShared = async (price: number): Promise<void> => {
    await askAgent(hub, 'kv/prices/milk', '-XPUT', `-d${price}`);
    const areCurrent = async () =>
      (await hub.host.output('kv shares')).match(/ current /g)?.length === FAR_PLACES.length;
    await until('the shared keys in all places', READY_MS, areCurrent);
  };
  await untilShared(1);
  await hub.host.output('backup to -datacenter=depot -recovery-key=depot.key hub');
  const entrances = ROUTES.map(({ from, port }) => ({ place: network.place(from), port }));
  for (const entrance of entrances) await untilAnswered(entrance);
  const sessions = await Promise.all(entrances.map(holdSession));
  const measured = started.filter(([name]) => name === 'shop' || name === 'spoke');
  const readDisks = await watchDisks([...measured, ['lone', alone]]);
  return {
    read: async () => ({
      ...Object.fromEntries(
        FAR_PLACES.map((name) => [`line ${name}`, network.readLineBytes(name)]),
      ),
      ...readDisks(),
      ...(await readOwnCounts(hub)),
    }),
    write: async () => void (await askAgent(hub, 'kv/orders/last', '-XPUT', `-d${Date.now()}`)),
    call: async () => {
      for (const entrance of entrances) {
        await runCaller(entrance, 'time-calls', '-count=100', '-every=50ms');
        await runCaller(entrance, 'download', '-for=100ms');
      }
    },
    verify: async () => {
      for (const check of sessions) await check();
      await untilShared(2);
    },
  };
}

export async function setUpSsh(network: Network, startSsh: Carrier): Promise<Scene> {
  const route: Route = { from: HUB, to: 'shop', port: 10_001 };
  await network.open([route.to]);
  await network.useLines(LINE);
  await startService(network.place(route.to));
  await startSsh(network, [route]);
  const entrance = { place: network.place(HUB), port: route.port };
  await untilAnswered(entrance);
  return {
    read: async () => ({ 'line shop': network.readLineBytes(route.to) }),
    verify: await holdSession(entrance),
  };
}

export async function setUpConsul(network: Network, consul: string): Promise<Scene> {
  await network.open([]);
  const { host, address } = network.place(HUB);
  const flags = ['-server', '-bootstrap', '-data-dir=consul-data', `-bind=${address}`];
  const server = await untilPrinted(host.launch([consul, 'agent', ...flags]), 'New leader elected');
  const readDisk = await watchDisks([['lone', server]]);
  return {
    read: async () => readDisk(),
    verify: async () => {
      if (server.child.exitCode !== null)
        throw new Error(`Consul has ended: ${server.lines.at(-1)}`);
    },
  };
}

/**
 * The work that healthy hosts must be able to do, whatever is wrong with the others: writes, reads
 * across datacenters, replication, shared keys, backups and calls.
 */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { textOfRoute, wrongCall } from '../checks/calls.ts';
import type { Node } from '../node.ts';
import { answerOf, ask, insist, run } from '../operator.ts';
import { type Datacenter, type Route, type Scene, Violation } from '../scene.ts';
import type { Answer } from '../stage.ts';

/** Ten tries find a way that fails for every second connection in all but one of 1,000 runs. */
const TRIES = 10;
const PAUSE_MS = 3 * SECOND_MS;
/** The time in which a change must reach a replica. */
const ARRIVAL_MS = 15 * SECOND_MS;

export interface Work {
  readonly text: string;
  /** The datacenters that take part. The first one asks, as a replica does, and the last one answers. */
  readonly between: readonly Datacenter[];
  /** Set for a call of a service. All other work is done by the servers. */
  readonly route?: Route;
  readonly tries: number;
  /** Does the work once, and resolves with what went wrong, or with `undefined`. */
  attempt(): Promise<string | undefined>;
}

export interface Share {
  readonly source: Datacenter;
  readonly replica: Datacenter;
  readonly prefix: string;
}

/** Shares a new prefix with each secondary and each site, and waits until they have its first key. */
export async function shareWithAll(scene: Scene): Promise<readonly Share[]> {
  const shares: Share[] = [];
  for (const replica of scene.datacenters.slice(1).filter(({ kind }) => kind !== 'peer')) {
    const source = replica.partner ?? scene.primary;
    const prefix = `offers${scene.number()}/`;
    await insist(scene, source, ['kv put', `${prefix}first`, '1']);
    await insist(scene, source, ['kv share', prefix, replica.name]);
    await scene.until(`The share of ${prefix}`, async () =>
      complainOf(await answerOf(scene, replica, { path: `/v1/kv/${prefix}first` })),
    );
    shares.push({ source, replica, prefix });
  }
  return shares;
}

/** Lists all the work that needs no other hosts than `healthy`. */
export function listWork(
  scene: Scene,
  healthy: readonly Node[],
  shares: readonly Share[],
): readonly Work[] {
  /** One healthy host of a datacenter, or none. */
  const hostIn = (place: Datacenter) =>
    healthy.filter(({ datacenter }) => datacenter === place).slice(-1);
  const running = scene.datacenters.filter((place) => hostIn(place).length > 0);
  const pairUp = (
    source: Datacenter,
    replica: Datacenter,
    create: (from: Node, to: Node) => Work,
  ) => hostIn(source).flatMap((from) => hostIn(replica).map((to) => create(from, to)));
  return [
    ...healthy.map((node) => writeKey(scene, node)),
    ...healthy.flatMap((node) =>
      running.filter((far) => mayRead(node.datacenter, far)).map((far) => readAcross(node, far)),
    ),
    ...scene.members
      .slice(1)
      .flatMap((secondary) =>
        pairUp(scene.primary, secondary, (from, to) => replicateEntry(scene, from, to)),
      ),
    ...shares.flatMap(({ source, replica, prefix }) =>
      pairUp(source, replica, (from, to) => shareKey(scene, from, to, prefix)),
    ),
    ...running
      .filter(({ copies }) => copies === undefined || running.includes(copies.keeper))
      .flatMap(hostIn)
      .map((node) => makeBackup(scene, node)),
    ...scene.routes
      .filter((route) => route.state === 'works' && isAmong(route, healthy))
      .map((route) => callService(scene, route)),
  ];
}

/** No fault strikes a laptop. */
export function isAmong({ form, from, to }: Route, healthy: readonly Node[]): boolean {
  return (form === 'laptop' || healthy.includes(from)) && healthy.includes(to);
}

/** Members read each other, and a hub reads its sites. Sites and peers read nobody. */
function mayRead(own: Datacenter, far: Datacenter): boolean {
  if (own === far || own.partner !== undefined) return false;
  return far.partner === undefined || (far.kind === 'site' && far.partner === own);
}

/** Every try of every piece of work must succeed. Nothing is repeated after a failure. */
export async function demandWork(scene: Scene, work: readonly Work[]): Promise<void> {
  const failures = await Promise.all(work.map((piece) => tryRepeatedly(scene, piece)));
  const lines = failures.flat();
  if (lines.length > 0) throw new Violation(`The healthy hosts do not work:\n${lines.join('\n')}`);
  scene.say(`The healthy hosts do all ${work.length} kinds of work.`);
}

async function tryRepeatedly(
  scene: Scene,
  { text, tries, attempt }: Work,
): Promise<readonly string[]> {
  const outcomes = Array.from({ length: tries }, async (_, made) => {
    await scene.stage.pause((made * PAUSE_MS * TRIES) / tries);
    return attempt();
  });
  const complaints = await Promise.all(outcomes);
  const failed = complaints.flatMap((complaint, made) =>
    complaint === undefined ? [] : [made + 1],
  );
  if (failed.length === 0) return [];
  const first = complaints.find((complaint) => complaint !== undefined);
  return [`- ${text} fails in try ${failed.join(', ')} of ${tries}: ${first}`];
}

export function complainOf({ status, text }: Answer): string | undefined {
  return status === 200 ? undefined : `${status} ${text}`;
}

export function writeKey(scene: Scene, node: Node): Work {
  return {
    text: `a write on ${node.name}`,
    between: [node.datacenter],
    tries: TRIES,
    attempt: async () => complainOf(await ask(node, 'PUT', '/v1/kv/core', `${scene.number()}`)),
  };
}

function readAcross(node: Node, far: Datacenter): Work {
  return {
    text: `a read of ${far.name} on ${node.name}`,
    between: [node.datacenter, far],
    tries: TRIES,
    attempt: async () => complainOf(await ask(node, 'GET', `/v1/catalog/nodes?dc=${far.name}`)),
  };
}

function replicateEntry(scene: Scene, from: Node, to: Node): Work {
  return {
    text: `the replication to ${to.datacenter.name}`,
    between: [to.datacenter, from.datacenter],
    tries: 2,
    async attempt() {
      const entry = { Kind: 'service-defaults', Name: `probe${scene.number()}` };
      const written = await ask(from, 'PUT', '/v1/config', JSON.stringify(entry));
      return (
        complainOf(written) ?? awaitArrival(scene, to, `/v1/config/${entry.Kind}/${entry.Name}`)
      );
    },
  };
}

function shareKey(scene: Scene, from: Node, to: Node, prefix: string): Work {
  return {
    text: `the share of ${prefix} with ${to.datacenter.name}`,
    between: [to.datacenter, from.datacenter],
    tries: 2,
    async attempt() {
      const path = `/v1/kv/${prefix}${scene.number()}`;
      return complainOf(await ask(from, 'PUT', path, '1')) ?? awaitArrival(scene, to, path);
    },
  };
}

async function awaitArrival({ stage }: Scene, node: Node, path: string) {
  const endMs = stage.nowMs() + ARRIVAL_MS;
  for (;;) {
    await stage.pause(SECOND_MS);
    const complaint = complainOf(await ask(node, 'GET', path));
    if (complaint === undefined || stage.nowMs() > endMs) return complaint;
  }
}

function makeBackup(scene: Scene, node: Node): Work {
  const { datacenter } = node;
  const keeper = datacenter.copies?.keeper;
  const store = keeper === undefined ? 'local' : `datacenter:${keeper.name}`;
  return {
    text: `a backup of ${datacenter.name} to ${store}`,
    between: [datacenter, keeper ?? datacenter],
    tries: 1,
    async attempt() {
      const { exit, stdout, stderr } = await run(scene, node, ['backup now']);
      const isSaved = new RegExp(`^${store} +saved and verified`, 'm').test(stdout);
      return exit === 0 && isSaved ? undefined : `${stdout}${stderr}`.trim();
    },
  };
}

export function callService(scene: Scene, route: Route): Work {
  return {
    text: textOfRoute(route),
    route,
    between: [route.from.datacenter, route.to.datacenter],
    tries: TRIES,
    attempt: async () => (await wrongCall(scene, route, 1)) && 'the service has not answered',
  };
}

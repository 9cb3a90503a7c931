/**
 * Reads what the hosts of a stage hold, as a set of objects that must each change as a whole. What
 * differs between two runs of one command, such as IDs, times and indexes, is left out.
 */

import type { Stage, StageNode } from './stages.ts';

/** The text of each object, by its name. */
export type Objects = ReadonlyMap<string, string>;

type Row = Readonly<Record<string, unknown>>;

/** Lists of the servers. An object that is not in one is judged only by `Changed` of a repetition. */
const LISTS = [
  'kv/?recurse',
  'acl/policies',
  'acl/roles',
  'acl/tokens',
  'acl/auth-methods',
  'acl/binding-rules',
  'config/service-defaults',
  'config/ingress-gateway',
  'config/exported-services',
  'connect/intentions',
  'operator/autopilot/configuration',
];
const NAMING = ['Key', 'Name', 'SourceName', 'SourcePeer', 'DestinationName'];
const VARYING = /(Index|Time|At|Hash)$|^(Status|Output)$/;
const UUID = /[0-9a-f]{8}-[0-9a-f-]{27}/g;

function stableText(value: unknown): string {
  const text = JSON.stringify(value, (key, field) => (VARYING.test(key) ? undefined : field));
  return text.replace(UUID, 'ID');
}

/** Rejects while a host cannot answer. */
export async function readObjects(stage: Stage): Promise<Objects> {
  const read = async <Value>(node: StageNode, path: string): Promise<Value | undefined> => {
    const asking = stage.connect(node).request({ method: 'GET', path: `/v1/${path}` });
    const { status, body } = await stage.simulation.settle(asking);
    if (status === 404) return undefined;
    if (status !== 200) throw new Error(`${path} at ${node.host.name}: ${status} ${body}`);
    return JSON.parse(body.toString());
  };
  const objects = new Map<string, string>();
  for (const path of LISTS) {
    for (const row of [(await read<Row | Row[]>(stage.asked, path)) ?? []].flat()) {
      const name = NAMING.flatMap((field) => row[field] ?? []).join(' ');
      objects.set(`${path} ${name.replace(UUID, 'ID') || stableText(row)}`, stableText(row));
    }
  }
  if (stage.hasMoved) {
    const moves = await read<Row[]>(stage.asked, 'operator/federation/former-addresses');
    for (const { Address, MayGo } of moves ?? []) objects.set(`former ${Address}`, `${MayGo}`);
  }
  const randomKeys = new Set<string>();
  for (const node of stage.nodes) {
    const services = (await read<Record<string, Row>>(node, 'agent/services')) ?? {};
    const checks = Object.values((await read<Record<string, Row>>(node, 'agent/checks')) ?? {});
    for (const id of new Set([
      ...Object.keys(services),
      ...checks.map((one) => one['ServiceID']),
    ])) {
      const own = checks.filter((check) => check['ServiceID'] === id).map(stableText);
      const service = stableText(services[String(id)] ?? null);
      objects.set(`${node.host.name} service ${id}`, `${own.sort()} of ${service}`);
    }
    for (const path of node.host.disk.files.filter((file) => file.endsWith('.keyring'))) {
      const bytes = await stage.simulation.settle(node.host.world.disk.readFile(path));
      const ring = Buffer.from(bytes).toString();
      if (node.agent()?.context.isStarted) for (const key of JSON.parse(ring)) randomKeys.add(key);
      else objects.set(`${node.host.name} ${path}`, ring);
    }
  }
  // The keys of `start` are random. After a rotation, all hosts again have the same single one.
  objects.set('the number of gossip keys', String(randomKeys.size));
  return objects;
}

/** Describes the objects that are as in none of the `allowed` states. */
export function listStrayObjects(found: Objects, allowed: readonly Objects[]): readonly string[] {
  const names = new Set([found, ...allowed].flatMap((objects) => [...objects.keys()]));
  return [...names]
    .filter((name) => allowed.every((objects) => objects.get(name) !== found.get(name)))
    .map((name) => `${name} is ${found.get(name)?.slice(0, 200) ?? 'missing'}`);
}

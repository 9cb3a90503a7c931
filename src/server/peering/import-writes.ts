/**
 * Writes the services that a cluster peer has sent to the store, through the Raft log. Only
 * differences are written, with the commands that Consul uses, and many at a time, so that they
 * share the writes to disk.
 */

import { sameValue } from '../../base/same-value.ts';
import { DeregisterRequest, type Node, RegisterRequest } from '../../model/catalog/catalog.ts';
import type { HealthCheck } from '../../model/catalog/health-check.ts';
import { PROXY_SUFFIX } from '../../model/peering/peering.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { onNode } from '../../state/store/index-rows.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { nodeById, nodeByName } from '../../state/store/read/catalog.ts';
import { checksOf } from '../../state/store/read/health.ts';
import { serviceOn } from '../../state/store/read/on-node.ts';
import { nameKey } from '../../state/store/table.ts';
import { nodesTable, type ServiceRow, servicesTable } from '../../state/store/tables.ts';
import { StoreError } from '../../state/store/transaction.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { serviceKey } from '../../state/store/write/keys.ts';
import { createRemoteJob } from '../../world/queue/job.ts';
import { Turns } from '../../world/turns.ts';
import type { Needs } from '../endpoints/deps.ts';
import { withoutVirtual } from './exported.ts';
import type { Instance } from './messages.ts';
import { instanceBytes, nodeBytes, ROW_BYTES } from './row-memory.ts';

/**
 * The most writes of imported services that are submitted to Raft at a time, so that a client's
 * write never waits behind more than these.
 */
const WRITES_MAX = 256;
/**
 * The most memory that the imported rows in one batch of Raft commands may take, because the whole
 * batch may be applied without a pause.
 */
const WRITES_BYTES_MAX = 1024 * 1024;
const NO_INDEX = { CreateIndex: 0, ModifyIndex: 0 } as const;

export interface ImportTarget extends Needs<'store' | 'raftApply' | 'clock' | 'datacenter'> {
  readonly peer: string;
  /** Once this is aborted, nothing more is written. */
  readonly signal: AbortSignal;
}

type Removal = Partial<DeregisterRequest> & { readonly Node: string };

export function importsOf({ store, peer }: ImportTarget): StoreReader {
  return catalogReader(store.view(), peer);
}

/** Writes all items, many at a time. `write` returns nothing for an item that needs no command. */
async function writeEach<Item>(
  { clock, signal, peer }: ImportTarget,
  items: Iterable<Item>,
  write: (item: Item) => Promise<unknown> | undefined,
  bytesOf: (item: Item) => number,
): Promise<void> {
  const turns = new Turns(clock, createRemoteJob(peer));
  let open: Promise<unknown>[] = [];
  let openBytes = 0;
  for (const item of items) {
    signal.throwIfAborted();
    const writing = write(item);
    // A failure is thrown further down; until then it must not count as an unhandled rejection.
    writing?.catch(() => {});
    if (writing !== undefined) {
      open.push(writing);
      openBytes += bytesOf(item);
    }
    if (open.length >= WRITES_MAX || openBytes >= WRITES_BYTES_MAX) {
      await Promise.all(open);
      open = [];
      openBytes = 0;
    }
    if (turns.over) await turns.next();
  }
  await Promise.all(open);
}

/**
 * Removes imported rows. A `null` among the removals removes nothing, and only lets other tasks
 * run.
 */
function remove(target: ImportTarget, removals: Iterable<Removal | null>): Promise<void> {
  const { raftApply, datacenter: Datacenter, peer: PeerName } = target;
  const imports = importsOf(target);
  const write = (one: Removal | null) =>
    one === null
      ? undefined
      : raftApply(
          COMMAND_TYPES.Deregister,
          DeregisterRequest,
          DeregisterRequest.of({ ...one, Datacenter, PeerName }),
        );
  const checksWith = (one: Removal | null): number =>
    one?.ServiceID ? checksOf(imports, one.Node, one.ServiceID).length : 0;
  return writeEach(target, removals, write, (one) => ROW_BYTES * (1 + checksWith(one)));
}

/** Removes imported instances, and the nodes that are left without any. */
async function removeInstances(target: ImportTarget, rows: readonly ServiceRow[]): Promise<void> {
  await remove(
    target,
    rows.map(({ node, service }) => ({ Node: node, ServiceID: service.ID })),
  );
  await removeEmptyNodes(target, new Set(rows.map(({ node }) => node)));
}

function removeEmptyNodes(target: ImportTarget, nodes: Iterable<string>): Promise<void> {
  const imports = importsOf(target);
  const empty = [...nodes].filter((node) => !imports.hasUnder(servicesTable, onNode(node)));
  return remove(
    target,
    empty.map((Node) => ({ Node })),
  );
}

/**
 * Writes the instances of these services to the store, and removes those that the peer no longer
 * sends. Resolves with the reasons why the store has refused instances, by service name.
 */
export async function importServices(
  target: ImportTarget,
  services: ReadonlyMap<string, readonly Instance[]>,
): Promise<ReadonlyMap<string, string>> {
  const refused = new Map<string, string>();
  const all = [...services.values()].flat();
  // New instances come first, so that a service whose instances are replaced is never empty.
  const withoutId = await register(target, all, refused);
  const imports = importsOf(target);
  const kept = new Set(all.map(({ Node, Service }) => serviceKey(Node.Node, Service.ID)));
  const rows = [...services.keys()].flatMap((name) =>
    imports.lookup(servicesTable.by.name, nameKey(name)),
  );
  await removeInstances(
    target,
    rows.filter(({ node, service }) => !kept.has(serviceKey(node, service.ID))),
  );
  await remove(target, formerChecks(importsOf(target), all));
  await register(target, withoutId, refused);
  return refused;
}

function* formerChecks(
  imports: StoreReader,
  instances: readonly Instance[],
): Iterable<Removal | null> {
  for (const { Node, Service, Checks } of instances) {
    for (const { CheckID } of checksOf(imports, Node.Node, Service.ID)) {
      const isSent = Checks.some((check) => nameKey(check.CheckID) === nameKey(CheckID));
      if (!isSent) yield { Node: Node.Node, CheckID };
    }
    yield null;
  }
}

/**
 * Registers instances. The store takes a known node ID under another name for a renaming, and
 * removes all services of the old node. Such a node is therefore first written without its ID, and
 * the result lists its instances.
 */
async function register(
  target: ImportTarget,
  instances: readonly Instance[],
  refused: Map<string, string>,
): Promise<readonly Instance[]> {
  const imports = importsOf(target);
  const holders = new Map<string, string>();
  const written = new Set<string>();
  const withoutId: Instance[] = [];
  const write = (instance: Instance): Promise<unknown> | undefined => {
    const { Node: node, Service, Checks } = instance;
    const name = nameKey(node.Node);
    // An earlier command of this batch may have changed the node.
    if (!written.has(name) && isStored(imports, instance)) return undefined;
    written.add(name);
    const holder =
      holders.get(nameKey(node.ID)) ?? nameKey(nodeById(imports, node.ID)?.Node ?? name);
    if (holder !== name && node.ID !== '') withoutId.push(instance);
    holders.set(nameKey(node.ID), holder);
    const { Meta: NodeMeta, ...fields } = node;
    const request = RegisterRequest.of({
      ...fields,
      ID: holder === name ? node.ID : '',
      NodeMeta,
      Service,
      Checks,
    });
    return target
      .raftApply(COMMAND_TYPES.Register, RegisterRequest, request)
      .catch((error: unknown) => {
        if (!(error instanceof StoreError)) throw error;
        refused.set(nameKey(Service.Service), error.message);
      });
  };
  await writeEach(
    target,
    instances,
    write,
    ({ Node: node, Service, Checks }) =>
      nodeBytes(node) + instanceBytes(node.Node, Service, Checks),
  );
  return withoutId;
}

function isStored(imports: StoreReader, { Node: node, Service, Checks }: Instance): boolean {
  const service = serviceOn(imports, node.Node, Service.ID);
  if (service === undefined) return false;
  const plain = (row: Node | undefined) => ({ ...row, ...NO_INDEX, Node: '' });
  const said = ({ CheckID, Name, Status }: HealthCheck) => [CheckID, Name, Status].join('\n');
  const stored = new Set(checksOf(imports, node.Node, Service.ID).map(said));
  const TaggedAddresses = withoutVirtual(service.TaggedAddresses);
  return (
    Checks.every((check) => stored.has(said(check))) &&
    sameValue({ ...service, ...NO_INDEX, TaggedAddresses }, Service) &&
    sameValue(plain(nodeByName(imports, node.Node)), plain(node))
  );
}

/**
 * The keys of all service names that a peer may send, according to its list of exported services.
 */
export function listedKeys(names: readonly string[]): ReadonlySet<string> {
  return new Set(names.flatMap((name) => [nameKey(name), nameKey(name + PROXY_SUFFIX)]));
}

/**
 * Removes the imported services that are not listed, and empty nodes, which a former leader may
 * have left.
 */
export async function removeUnlisted(
  target: ImportTarget,
  listed: ReadonlySet<string>,
): Promise<void> {
  const turns = new Turns(target.clock, createRemoteJob(target.peer));
  const gone: Removal[] = [];
  for (const { node, service } of importsOf(target).rows(servicesTable)) {
    if (!listed.has(nameKey(service.Service))) gone.push({ Node: node, ServiceID: service.ID });
    if (turns.over) await turns.next();
  }
  await remove(target, gone);
  await removeEmptyNodes(
    target,
    Array.from(importsOf(target).rows(nodesTable), ({ Node }) => Node),
  );
}

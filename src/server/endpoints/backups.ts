/**
 * Answers the `Backup.…` methods on a server. Operators order, list and fetch backups with them;
 * other datacenters store their copies here; and a restoring host fetches a copy with a ticket.
 */

import { textOf } from '../../base/errors/text.ts';
import { WorkQueue } from '../../base/work-queue.ts';
import { findGroupOrder, listGroupRecipients } from '../../federation/backups/groups.ts';
import { storeStatuses } from '../../federation/backups/health.ts';
import { NOT_RUNNING } from '../../federation/backups/keeper.ts';
import { factsOf, newestFirst } from '../../federation/backups/names.ts';
import {
  ordersIn,
  resultOrDamageIn,
  storedOrdersIn,
  writeOrders,
} from '../../federation/backups/records.ts';
import {
  DIRECTORY,
  KEPT,
  keeperOf,
  LOCAL,
  recipientsOf,
  storeNames,
} from '../../federation/backups/settings.ts';
import { addProofKeys, proofKeysIn, signerIn } from '../../federation/backups/signing.ts';
import type { BackupSource } from '../../federation/backups/store.ts';
import { carriesServers, wanAddress } from '../../federation/gateway-addresses.ts';
import { isPresentGateway } from '../../federation/moves/former-addresses.ts';
import { dialsOut } from '../../federation/paths/marks.ts';
import { placesIn } from '../../federation/sites/places.ts';
import { hubIn, siteNamed, sitesIn } from '../../federation/sites/records.ts';
import { ABSENT } from '../../model/absence.ts';
import {
  BackupOrder,
  type BackupQuery,
  type BackupStatus,
  KeeperReply,
  type KeeperRequest,
  type ProofKeysRequest,
  plainBackupRefusal,
  REFUSED_ORDER,
  StoreContent,
  type TicketRequest,
} from '../../model/federation/backup.ts';
import { namesOfAble, PLACE_KINDS } from '../../model/federation/place-kinds.ts';
import {
  provenSite,
  RpcError,
  type RpcOrigin,
  type ServedMethod,
  serve,
} from '../../rpc/method.ts';
import * as method from '../../rpc/methods/backup.ts';
import { SITE_KEEP } from '../../rpc/methods/sites.ts';
import { federationState } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { recipientViolation } from '../../wire/age.ts';
import type { TlsHandshake } from '../../world/world.ts';
import { countBackupCall } from '../backups/line-bytes.ts';
import { passOn, serveMirror } from '../backups/mirror.ts';
import { absentServers, askServer, otherServers, serverNamed } from '../backups/other-servers.ts';
import { proveCopy, SiteProofs } from '../backups/proofs.ts';
import {
  type BackupDeps,
  keeperDirectoryOf,
  NEEDS_LATER_SERVERS,
  storeNamed,
} from '../backups/stores.ts';
import { listedInTime } from '../backups/time-limits.ts';
import { siteKeyRefusal } from '../sites/recovery-keys.ts';
import { type Holder, opensBackups, ticketsToStore } from '../sites/tickets.ts';
import type { InvitingSetup } from './deps.ts';

const RECIPIENTS_MAX = 16;
/** These stores are on the disks of single servers, so a listing must ask every server. */
const OF_EACH_SERVER = [LOCAL, DIRECTORY, KEPT];

export interface BackupEndpointDeps extends BackupDeps {
  /** Whether the certificate of a connection belongs to a server of that datacenter. */
  readonly isServerOf: (tls: TlsHandshake, datacenter: string) => boolean;
  /** Resolves when this server leads and its store is current. */
  readonly barrier: () => Promise<void>;
  /** Whether this server of `start` was given a `-config-file`. */
  readonly hasConfigFile?: () => boolean;
  readonly inviting?: InvitingSetup | undefined;
}

export function backupEndpoints(deps: BackupEndpointDeps): readonly ServedMethod[] {
  // An order reads its record and writes it back, so two at once would lose one of the changes.
  const orders = new WorkQueue();
  const busySites = new Set<string>();
  const siteProofs = new SiteProofs(deps);
  return [
    serve(method.BACKUP_STATUS, () => statusOf(deps)),
    serve(method.BACKUP_ORDER, (order) => orders.run(() => takeOrder(deps, order))),
    serve(method.BACKUP_SET_PROOF_KEYS, (request) =>
      orders.run(() => takeProofKeys(deps, request)),
    ),
    serve(method.BACKUP_LIST, (query) => listAll({ ...deps, patience: 'brief' }, query)),
    serve(method.BACKUP_READ, (query, origin) => readPiece(deps, query, origin)),
    serve(method.BACKUP_KEEP, (request, { tls }) => {
      if (tls && deps.isServerOf(tls, request.Owner))
        return countBackupCall(deps.lines, request.Owner, request, keep(deps, request));
      const isOfSite = request.Op === 'remove' && siteNamed(deps.store.view(), request.Owner);
      if (isOfSite && tls && deps.isServerOf(tls, deps.datacenter)) return keep(deps, request);
      throw new RpcError('backups are kept only for a server whose certificate has its datacenter');
    }),
    serve(SITE_KEEP, ({ Request }, origin) => {
      const Owner = provenSite(origin);
      const request = { ...Request, Owner };
      const reply =
        request.Op === 'prove' ? siteProofs.prove(request) : keepForSite(deps, request, busySites);
      return countBackupCall(deps.lines, Owner, Request, reply);
    }),
    serve(method.BACKUP_MIRROR, (request, { tls }) => {
      if (tls && deps.isServerOf(tls, deps.datacenter)) return serveMirror(deps, request);
      throw new RpcError(`kept backups are mirrored only to servers of ${deps.datacenter}`);
    }),
    serve(method.BACKUP_BY_TICKET, (request) => byTicket(deps, request)),
  ];
}

/** The number of the last order that is known to be served. `Stores` reports a damaged result. */
function servedIn(reader: StoreReader): number {
  const result = resultOrDamageIn(reader);
  return result === null || result instanceof Error ? 0 : result.served;
}

function statusOf({
  store,
  settings,
  datacenter,
  hasConfigFile,
  inviting,
}: BackupEndpointDeps): BackupStatus {
  const view = store.view();
  const orders = ordersIn(view);
  const gatewaysOf = (name: string) => federationState(view, name).result?.MeshGateways ?? [];
  // A keeper that only dials out may publish one of these, which is lost with this datacenter.
  const own = gatewaysOf(datacenter).map(wanAddress);
  const open = gatewaysOf(datacenter).filter(
    (one) => carriesServers(one) && !dialsOut(one.Service),
  );
  const isHub = sitesIn(view).length + listGroupRecipients(view).length > 0;
  const addresses = [...open.map(wanAddress), inviting?.node.record.wanAddress ?? ''];
  return {
    HubAddresses: isHub ? [...new Set(addresses)].filter(Boolean) : [],
    Datacenter: datacenter,
    Enabled: settings.enabled,
    RecoveryKeys: recipientsOf(settings, orders).length,
    Ordered: orders.ordered,
    Served: servedIn(view),
    Stores: settings.enabled ? storeStatuses(view, settings) : [],
    DialsOut: gatewaysOf(datacenter).some(({ Service }) => dialsOut(Service)),
    HasConfigFile: hasConfigFile?.() === true,
    Signer: signerIn(view),
    ProofKeys: proofKeysIn(view, recipientsOf(settings, orders)).length,
    RestoreFrom: orders.keepers.flatMap(
      (keeper) =>
        hubIn(view)
          ?.places.find((one) => one.datacenter === keeper)
          ?.addresses.map((at) => `${keeper}@${at}`) ??
        gatewaysOf(keeper)
          .filter((gateway) => carriesServers(gateway) && isPresentGateway(gateway))
          .filter((gateway) => !dialsOut(gateway.Service) || !own.includes(wanAddress(gateway)))
          .map((gateway) => `${keeper}@${wanAddress(gateway)}`),
    ),
  };
}

async function takeOrder(deps: BackupEndpointDeps, order: BackupOrder): Promise<BackupStatus> {
  await deps.barrier();
  const [add, remove] = [order.AddKeeper.toLowerCase(), order.RemoveKeeper.toLowerCase()];
  const refusal = await findOrderRefusal(deps, { ...order, AddKeeper: add, RemoveKeeper: remove });
  if (refusal !== undefined) throw new RpcError(`${REFUSED_ORDER}: ${refusal}`);
  const view = deps.store.view();
  const before = storedOrdersIn(view);
  await writeOrders(deps.raftApply, {
    ...before,
    recipients: order.Recipients.length > 0 ? order.Recipients : before.recipients,
    keepers: [...new Set([...before.keepers, add])].filter((name) => name && name !== remove),
    ordered: Math.max(before.ordered, servedIn(view)) + 1,
  });
  return statusOf(deps);
}

async function takeProofKeys(deps: BackupEndpointDeps, { Keys }: ProofKeysRequest) {
  await deps.barrier();
  const keys = Keys ?? {};
  const refusal = Object.values(keys).every((key) => /^[0-9a-f]{64}$/.test(key))
    ? await findOrderRefusal(deps, BackupOrder.of({ Recipients: Object.keys(keys) }))
    : 'a proof key has 64 hexadecimal digits';
  if (refusal !== undefined) throw new RpcError(`${REFUSED_ORDER}: ${refusal}`);
  const view = deps.store.view();
  await addProofKeys(view, deps.raftApply, keys, recipientsOf(deps.settings, ordersIn(view)));
  return statusOf(deps);
}

async function findOrderRefusal(
  deps: BackupDeps,
  { Recipients, AddKeeper, RemoveKeeper }: BackupOrder,
) {
  const { settings, datacenter, node } = deps;
  const orders = ordersIn(deps.store.view());
  if (!settings.enabled) return `the leader ${node} makes none: set backup.enabled on all servers`;
  if (!deps.mayRecord()) return NEEDS_LATER_SERVERS;
  if (Recipients.length > RECIPIENTS_MAX) return `at most ${RECIPIENTS_MAX} keys can be given`;
  for (const recipient of Recipients) {
    const violation = await recipientViolation(recipient);
    if (violation !== undefined) return violation;
  }
  const ofSite = await siteKeyRefusal(deps, Recipients);
  if (ofSite !== undefined) return ofSite;
  if (RemoveKeeper === findGroupOrder(deps.store.view())?.hub) {
    return `the fleet's file of ${RemoveKeeper} asks for these copies: remove backup_recipient from the group of ${datacenter} there, and apply the file`;
  }
  if (RemoveKeeper !== '' && !orders.keepers.includes(RemoveKeeper)) {
    return `${JSON.stringify(RemoveKeeper)} ${ABSENT.keeper} ${datacenter}`;
  }
  if (AddKeeper === '') return undefined;
  const places = placesIn(deps.store.view(), datacenter, deps.router().datacenters);
  const others = namesOfAble(places, 'keepsBackups');
  const { kind } = places.find(({ name }) => name === AddKeeper) ?? {};
  if (kind !== undefined && !others.includes(AddKeeper)) {
    return `${AddKeeper} is a ${PLACE_KINDS[kind].word}, which keeps no backups of ${datacenter}; those that can are ${others.join(', ') || 'none'}`;
  }
  if (!others.includes(AddKeeper)) {
    return `${JSON.stringify(AddKeeper)} is not another datacenter; ${datacenter} knows ${others.join(', ') || 'none'}`;
  }
  const hasKey = Recipients.length + recipientsOf(settings, orders).length > 0;
  return hasKey ? undefined : 'what leaves the datacenter is encrypted: give a recovery key';
}

async function keep(
  deps: BackupDeps,
  request: KeeperRequest,
  holder: Holder = 'datacenter',
): Promise<KeeperReply> {
  const { Op, Owner, Name, Offset, Data, Bytes } = request;
  if (Op === 'prove') return proveCopy(deps, request);
  const Tickets = Op === 'write' ? await ticketsToStore(deps, request, holder) : [];
  const served = await keeperDirectoryOf(deps).serve({ ...request, Tickets });
  // The owner sees only the servers that run, so the request names those that are off.
  const reply = { ...served, Unasked: absentServers(deps) };
  const isComplete = Op === 'write' && Offset + (Data?.length ?? 0) === Bytes;
  return isComplete ? { ...reply, Mirrors: await passOn(deps, Owner, Name) } : reply;
}

/** A site reaches only the leader, which does at the other servers what an owner would do itself. */
async function keepForSite(deps: BackupDeps, request: KeeperRequest, busy: Set<string>) {
  const { Op, Owner, Tickets, Offset, Data, Bytes } = request;
  if (!Tickets.every((ticket) => /^[0-9a-f]{64}$/.test(ticket)))
    throw new RpcError('a ticket is no hash');
  const others = otherServers(deps);
  if (Op === 'remove') {
    // A server that misses it lists the copy again when it leads, and the site then removes it again.
    await Promise.allSettled(
      others.map((one) => askServer(deps, one, method.BACKUP_KEEP, request)),
    );
  }
  if (Op !== 'write') return keep(deps, request, 'site');
  // Room is checked before a copy is written, so a site must not write several at once.
  if (busy.has(Owner))
    throw new RpcError(`another copy of ${Owner} is being sent at the same time`);
  busy.add(Owner);
  const reply = await keep(deps, request, 'site').finally(() => busy.delete(Owner));
  const isAlone = Offset + (Data?.length ?? 0) === Bytes && reply.Mirrors.length === 0;
  return isAlone
    ? { ...reply, Unasked: [...reply.Unasked, ...others.map(({ node }) => node)] }
    : reply;
}

function sourceNamed(deps: BackupDeps, name: string): BackupSource {
  return name === KEPT ? keeperDirectoryOf(deps) : storeNamed(deps, name);
}

async function listAll(deps: BackupDeps, query: BackupQuery): Promise<readonly StoreContent[]> {
  if (deps.dataDir === undefined) return [];
  const names = [...storeNames(deps.settings, ordersIn(deps.store.view())), KEPT];
  const own = names
    .filter((name) => !query.Here || OF_EACH_SERVER.includes(name))
    .map((Store) => contentOf(deps, Store).catch((error) => unlisted(Store, deps.node, error)));
  const unlistedAt = (node: string, error: unknown) =>
    names
      .filter((name) => OF_EACH_SERVER.includes(name))
      .map((name) => unlisted(name, node, error));
  const others = (query.Here ? [] : otherServers(deps)).map((server) =>
    askServer(deps, server, method.BACKUP_LIST, { ...query, Here: true }).catch((error) =>
      unlistedAt(server.node, error),
    ),
  );
  const absent = (query.Here ? [] : absentServers(deps)).flatMap((node) =>
    unlistedAt(node, NOT_RUNNING),
  );
  return [...(await Promise.all([...own, ...others])).flat(), ...absent];
}

async function contentOf(deps: BackupDeps, Store: string): Promise<StoreContent> {
  if (Store === KEPT) {
    const Kept = newestFirst(await keeperDirectoryOf(deps).list());
    return StoreContent.of({ Store, Backups: Kept, Kept });
  }
  const { backups, unasked } = await listedInTime(storeNamed(deps, Store), Store, deps.world.clock);
  return StoreContent.of({ Store, Error: unasked.join('; '), Backups: newestFirst(backups) });
}

function unlisted(Store: string, node: string, error: unknown): StoreContent {
  return StoreContent.of({ Store, Error: `${node}: ${textOf(error)}` });
}

async function readPiece(deps: BackupEndpointDeps, query: BackupQuery, { tls }: RpcOrigin) {
  const { Store, Backup, Offset, From, Here } = query;
  const { datacenter } = deps;
  if (factsOf(Backup.Name) === undefined) throw new RpcError('that is not the name of a backup');
  const isForeign = ({ name }: { readonly name: string }): boolean =>
    name !== datacenter && (name === From || (tls !== undefined && deps.isServerOf(tls, name)));
  const refusal = plainBackupRefusal(Backup, datacenter);
  if (refusal && deps.router().datacenters.some(isForeign)) throw new RpcError(refusal);
  const isElsewhere = keeperOf(Store) === undefined && Store !== 's3' && Backup.Node !== deps.node;
  if (Here || !isElsewhere) return sourceNamed(deps, Store).piece(Backup, Offset);
  const server = serverNamed(deps, Backup.Node);
  return deps.pool.call(server, method.BACKUP_READ, { ...query, Here: true });
}

async function byTicket(deps: BackupDeps, request: TicketRequest): Promise<KeeperReply> {
  const { Ticket, Backup, Offset, Here } = request;
  if (Backup.Name === '') return Here ? listHere(deps, Ticket) : listByTicket(deps, request);
  if (!Here && Backup.Node !== deps.node) {
    const server = serverNamed(deps, Backup.Node);
    return askServer(deps, server, method.BACKUP_BY_TICKET, { ...request, Here: true });
  }
  if (!(await opensBackups(deps, factsOf(Backup.Name)?.datacenter ?? '', Ticket))) {
    throw new RpcError('the recovery key is not that of this backup');
  }
  return KeeperReply.of({ Data: await keeperDirectoryOf(deps).piece(Backup, Offset) });
}

async function listHere(deps: BackupDeps, ticket: string): Promise<KeeperReply> {
  const Backups = await keeperDirectoryOf(deps).list((owner) => opensBackups(deps, owner, ticket));
  return KeeperReply.of({ Backups });
}

/** The caller has proven nothing yet, so it learns which servers have failed, but not why. */
async function listByTicket(deps: BackupDeps, request: TicketRequest): Promise<KeeperReply> {
  const others = otherServers(deps);
  const nodes = [deps.node, ...others.map(({ node }) => node)];
  const absent = absentServers(deps);
  const lists = await Promise.allSettled([
    listHere(deps, request.Ticket),
    ...others.map((server) =>
      askServer(deps, server, method.BACKUP_BY_TICKET, { ...request, Here: true }),
    ),
  ]);
  const Asked = nodes.filter((_, at) => lists[at]?.status === 'fulfilled');
  return KeeperReply.of({
    Backups: lists.flatMap((one) => (one.status === 'fulfilled' ? one.value.Backups : [])),
    Asked,
    Unasked: [...nodes.filter((node) => !Asked.includes(node)), ...absent],
  });
}

/**
 * Virtual addresses of services. Consul's leader turns them on as soon as it can. Ours does so when
 * the first one is needed, because Consul before 1.11 cannot read a snapshot that has any.
 */

import {
  type ManualAddressesResponse,
  ServiceVirtualIP,
  virtualAddress,
} from '../../model/catalog/virtual-ip.ts';
import { ConfigEntryRequest } from '../../model/config-entry/config-entry.ts';
import {
  ASSIGNED_ADDRESSES,
  olderServersViolation,
} from '../../model/config-entry/server-versions.ts';
import { ipFamily } from '../../model/ip.ts';
import { TXN_OPS_MAX, TxnOp, TxnRequest } from '../../model/kv/txn.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { CATALOG_VIRTUAL_IP } from '../../rpc/methods/catalog.ts';
import { INTERNAL_ASSIGN_MANUAL_SERVICE_VIPS } from '../../rpc/methods/internal.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { writeText } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import {
  entryWithAddress,
  instancesWithAddress,
  isAssigning,
  virtualRow,
} from '../../state/store/read/virtual-ip.ts';
import type { Needs, WriteDeps } from './deps.ts';
import { readable } from './read.ts';

/** Maximum number of virtual IPs that can be assigned to one service by hand (Consul 1.16). */
const MANUAL_ADDRESSES_MAX = 8;

type AddressDeps = WriteDeps & Needs<'connect' | 'rpc' | 'lanMembers'>;

export function virtualAddressEndpoints(deps: AddressDeps): readonly ServedMethod[] {
  return [
    serve(CATALOG_VIRTUAL_IP, async (request, origin) => {
      await readable(deps, request);
      const { ServiceName, PeerName = '' } = request;
      if (isOwed(deps, ServiceName, PeerName)) {
        if (!deps.consensus.view().leading) {
          const ofLeader = { ...request, AllowStale: false };
          return deps.rpc.call(CATALOG_VIRTUAL_IP, ofLeader, origin.signal, origin.hops);
        }
        await assignNow(deps, ServiceName, PeerName);
      }
      const row = virtualRow(deps.store.view(), ServiceName, PeerName);
      return row === undefined ? '' : virtualAddress(row.IP);
    }),

    serve(INTERNAL_ASSIGN_MANUAL_SERVICE_VIPS, async ({ Service, ManualVIPs }) => {
      requireAddresses(ManualVIPs ?? []);
      if (isOwed(deps, Service)) await assignNow(deps, Service);
      // Also keeps the command from servers that would stop at it.
      if (virtualRow(deps.store.view(), Service) === undefined) {
        return { Found: false, UnassignedFrom: null };
      }
      const Name = { Name: '', Peer: '', ServiceName: { Name: Service } };
      const command = ServiceVirtualIP.of({ Service: Name, ManualIPs: ManualVIPs });
      const answer = await deps.raftApply(COMMAND_TYPES.UpdateVirtualIP, ServiceVirtualIP, command);
      return answer as ManualAddressesResponse;
    }),
  ];
}

/** Whether a service of the mesh has no address yet, and all servers can assign one. */
function isOwed(deps: AddressDeps, service: string, peer = ''): boolean {
  if (!deps.connect.enabled || virtualRow(deps.store.view(), service, peer)) return false;
  const view = catalogReader(deps.store.view(), peer);
  const isInMesh =
    entryWithAddress(view, service) !== undefined || instancesWithAddress(view, service).length > 0;
  return (
    isInMesh &&
    olderServersViolation(deps.lanMembers?.('servers') ?? [], ASSIGNED_ADDRESSES) === null
  );
}

/**
 * Addresses are assigned only by writes. So the rows of the service are written again as they are,
 * by check-and-set: one that has changed meanwhile got its address with that change.
 */
async function assignNow(deps: AddressDeps, service: string, peer = ''): Promise<void> {
  const { store, raftApply, datacenter: Datacenter } = deps;
  const catalog = () => catalogReader(store.view(), peer);
  for (const row of [ROWS.virtualAddresses, ROWS.virtualAddressesOfGateways]) {
    if (!isAssigning(store.view(), row.name)) await writeText(raftApply, row, 'true');
  }
  // A proxy needs the address on one instance of its upstream only.
  const instances = instancesWithAddress(catalog(), service).slice(0, TXN_OPS_MAX);
  const Ops = instances.map(({ node, service: Service }) =>
    TxnOp.of({ Service: { Verb: 'cas', Node: node, Service } }),
  );
  if (Ops.length > 0) {
    await raftApply(COMMAND_TYPES.Txn, TxnRequest, TxnRequest.of({ Datacenter, Ops }));
  }
  const Entry = entryWithAddress(catalog(), service);
  if (Entry === undefined || virtualRow(store.view(), service) !== undefined) return;
  const request = { Kind: Entry.Kind, Datacenter, Op: 'upsert-cas', Token: '', Entry };
  await raftApply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, request);
}

function requireAddresses(addresses: readonly string[]): void {
  if (addresses.length > MANUAL_ADDRESSES_MAX) {
    throw new RpcError(
      `cannot associate more than ${MANUAL_ADDRESSES_MAX} manual virtual IPs with the same service`,
    );
  }
  const wrong = addresses.find((address) => ipFamily(address) !== 4);
  if (wrong !== undefined) throw new RpcError(`"${wrong}" is not a valid IPv4 address`);
}

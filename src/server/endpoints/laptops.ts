/** Tells a laptop where its hub is, and how it reaches a service. A person needs no right to the catalog for that. */

import { carriesServers, wanAddress } from '../../federation/gateway-addresses.ts';
import { isPresentGateway } from '../../federation/moves/former-addresses.ts';
import { dialsOut } from '../../federation/paths/marks.ts';
import { DiscoveryChainRequest } from '../../model/discovery-chain/discovery-chain.ts';
import { listTargets } from '../../model/discovery-chain/targets.ts';
import { isNameOfPeer } from '../../model/peering/peering.ts';
import { CallTarget, type CallTargetsRequest, type PeopleHub } from '../../model/people/hub.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { PEOPLE_HUB, PEOPLE_TARGETS } from '../../rpc/methods/laptops.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { listSidecars } from '../../state/store/read/callable.ts';
import { discoveryChain } from '../../state/store/read/discovery-chain.ts';
import { isInMesh } from '../../state/store/read/exports.ts';
import { trustBundles } from '../../state/store/read/peering.ts';
import { federationState } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { JoinDeps } from '../joining/host.ts';
import { storedAuthority } from '../joining/records.ts';
import { findCallFault } from '../people/call-faults.ts';
import { type CallableDeps, listPersonCallables } from '../people/callable.ts';
import { requireSession } from '../people/sessions.ts';

export function laptopEndpoints(deps: JoinDeps & CallableDeps): readonly ServedMethod[] {
  return [
    serve(PEOPLE_HUB, () => describeHub(deps)),
    serve(PEOPLE_TARGETS, async (request) => {
      const { Service: service, Place: place, Token } = request;
      const session = requireSession(deps, deps.store.view(), Token);
      const { Services, Silent } = await listPersonCallables(deps, session, { service, place });
      if (Silent.length > 0) throw new RpcError(`${Silent.join(', ')} has not answered`);
      const isListed = Services.some((one) => one.Service === service && one.Place === place);
      const Targets = isListed ? findTargets(deps, deps.store.view(), request) : [];
      const asked = request.WithFault ? Targets : [];
      const faults = await Promise.all(asked.map((target) => findCallFault(deps, target)));
      return { Targets, Fault: faults.includes('') ? '' : faults.join('; ') };
    }),
  ];
}

function describeHub({ store, datacenter, inviting, clock }: JoinDeps): PeopleHub {
  const reader = store.view();
  const authority = storedAuthority(reader, 'agent-ca');
  if (inviting === undefined || authority === undefined) {
    throw new RpcError(
      `laptops cannot log in at ${datacenter}: that needs servers of "mobius start" with -wan-address`,
    );
  }
  const stored = (federationState(reader, datacenter).result?.MeshGateways ?? []).filter(
    (one) => carriesServers(one) && isPresentGateway(one) && !dialsOut(one.Service),
  );
  // The stored state lists a new gateway only after a delay.
  const addresses = new Set([inviting.node.record.wanAddress, ...stored.map(wanAddress)]);
  return {
    Datacenter: datacenter,
    Addresses: [...addresses].filter((address) => address !== ''),
    Authority: authority.certPem,
    NowMs: Math.floor(clock.now()),
  };
}

function findTargets(deps: JoinDeps, reader: StoreReader, { Service, Place }: CallTargetsRequest) {
  const { datacenter, random } = deps;
  if (!deps.datacenters().includes(Place)) return findImport(reader, Service, Place);
  const request = DiscoveryChainRequest.of({ Name: Service, EvaluateInDatacenter: Place });
  const chain = discoveryChain(reader, request, datacenter).result;
  return listTargets(chain, random.float()).flatMap(({ Service, Datacenter, Peer, SNI }) => {
    if (Peer !== '') return findImport(reader, Service, Peer);
    if (Datacenter === datacenter && !isInMesh(reader, Service)) return [];
    return CallTarget.of({ Service, Place: Datacenter, ServerName: SNI });
  });
}

function findImport(reader: StoreReader, Service: string, Place: string): readonly CallTarget[] {
  const bundle = trustBundles(reader).result.find(({ PeerName }) => PeerName === Place);
  const [sidecar] = bundle ? listSidecars(catalogReader(reader, Place), Service) : [];
  const meta = sidecar?.service.Connect.PeerMeta;
  const ServerName = bundle && meta?.SNI?.find((name) => isNameOfPeer(name, bundle));
  if (bundle === undefined || ServerName === undefined) return [];
  const [URIs, RootPEMs] = [meta?.SpiffeID ?? [], bundle.RootPEMs ?? []];
  return [{ Service, Place, ServerName, URIs, RootPEMs }];
}

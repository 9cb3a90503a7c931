/** The problems of cluster peerings. What a peer has chosen is made safe by the finder. */

import { blank, mobius, runAt } from '../../../base/shell/command.ts';
import { advice, type Remedy } from '../../../base/shell/remedy.ts';
import { printable } from '../../../base/text/printable.ts';
import { DESTINATIONS_KEY } from '../../../model/peering/peer-destinations.ts';
import { fieldOf, problem } from '../declaration.ts';
import { listed } from '../words.ts';

const OF_PEER = { health: 'warning', traits: ['of-workloads'], follows: [] } as const;
/** Critical for a peer, and a warning for an untrusted site, which is expected to be off at times. */
const LOST = { ...OF_PEER, health: 'varies', traits: ['of-workloads', 'unlinked'] } as const;
const STREAM = { peer: 'name', address: 'text', error: 'text?' } as const;

function newToken(name: string): Remedy {
  const generate = mobius('peering generate-token', { name: blank('NAME') });
  const establish = mobius('peering establish', { name, 'peering-token': blank('TOKEN') });
  return advice`Have the peer run ${generate}, then run ${establish} here.`;
}

export const PEER_PROBLEMS = {
  'peering.unreachable': problem({
    ...LOST,
    means: 'a [peer](../mesh/peering.md) cannot be dialed',
    fields: STREAM,
    heeds: 'nothing',
    cause: ({ peer, address, error }) =>
      `The peer ${peer} at ${address} cannot be reached (${error}).`,
    remedy: ({ peer }) =>
      advice`Check that its servers or gateways run, and that no firewall blocks that address. If they have moved: ${newToken(peer)}`,
  }),
  'peering.certificate': problem({
    ...LOST,
    means: 'the certificate of a peer is not trusted',
    fields: STREAM,
    heeds: 'nothing',
    cause: ({ peer, address, error }) =>
      `The peer ${peer} at ${address} has a certificate that is not trusted (${error}).`,
    remedy: ({ peer }) =>
      advice`Check the clocks, and that the address leads to the peer. If it has replaced its certificate authority: ${newToken(peer)}`,
  }),
  'peering.follower': problem({
    ...LOST,
    means: 'only followers of a peer answer',
    fields: STREAM,
    heeds: 'nothing',
    cause: ({ peer, address }) => `The peer ${peer} at ${address} does not lead its datacenter.`,
    remedy: () => advice`If this lasts, the peer has no leader: ask its operators.`,
  }),
  'peering.refused': problem({
    ...LOST,
    means: 'a peer no longer accepts the peering',
    fields: STREAM,
    heeds: 'nothing',
    cause: ({ peer, address, error }) =>
      `The peer ${peer} at ${address} no longer accepts this peering (${error}).`,
    remedy: ({ peer }) =>
      advice`${newToken(peer)} To end it, run ${mobius('peering delete', { name: peer })}.`,
  }),
  'peering.broken': problem({
    ...LOST,
    means: 'the stream with a peer has ended with an error',
    fields: STREAM,
    heeds: 'nothing',
    cause: ({ peer, address, error }) =>
      `The stream with the peer ${peer} at ${address} has ended (${error}).`,
    remedy: () =>
      advice`It is opened again by itself. If that fails, look at the peering on the side that dials.`,
  }),
  'peering.silent': problem({
    ...LOST,
    means: 'a peer has stopped sending on an open stream',
    fields: STREAM,
    heeds: 'nothing',
    cause: ({ peer, address }) =>
      `The peer ${peer} at ${address} has stopped sending heartbeats, or anything else.`,
    remedy: () =>
      advice`The stream is opened again by itself. If this repeats, check the network and the load of the leaders.`,
  }),
  'peering.absent': problem({
    ...LOST,
    means: 'a peer that has connected before opens no stream',
    fields: { peer: 'name' },
    heeds: 'nothing',
    cause: ({ peer }) =>
      `The peer ${peer} does not connect, so its services are as it last sent them.`,
    remedy: ({ peer }) =>
      advice`Have its operators run ${mobius('peering list')}, which shows why. To end the peering, run ${mobius('peering delete', { name: peer })}.`,
  }),
  'peering.link-down': problem({
    ...LOST,
    means: 'the link of an untrusted site carries no stream; only `peering read` shows this',
    fields: { peer: 'name' },
    heeds: 'nothing',
    cause: ({ peer }) => `The link that leads to ${peer} carries no stream now.`,
    remedy: () => advice`Run ${mobius('federation sites')} at the hub.`,
  }),
  'peering.not-removed': problem({
    ...LOST,
    means: 'the imports of an ended peering cannot be removed',
    fields: { peer: 'name', error: 'text' },
    heeds: 'nothing',
    cause: ({ peer, error }) =>
      `The imports of the ended peering ${peer} cannot be removed (${error}).`,
    remedy: () => advice`It is tried again by itself. Check that the servers can write.`,
  }),
  'peering.ended': problem({
    ...LOST,
    means: 'a peer has ended the peering',
    health: 'warning',
    fields: { datacenter: 'name', peer: 'name' },
    heeds: 'nothing',
    cause: ({ datacenter, peer }) => `The peer ${peer} has ended its peering with ${datacenter}.`,
    remedy: ({ datacenter, peer }) =>
      advice`Run ${runAt({ datacenter }, mobius('peering delete', { name: peer }))} in ${datacenter}, or peer with it again.`,
  }),
  'peering.unseen': problem({
    ...LOST,
    means: 'a peer has not connected to the present leader yet',
    health: 'unknown',
    fields: { datacenter: 'name', peer: 'name' },
    follows: [{ of: 'leaderless', when: (one, { site }) => fieldOf(one, 'datacenter') === site }],
    heeds: 'nothing',
    cause: ({ datacenter, peer }) =>
      `It is not known whether the peer ${peer} is online: it has not connected to the present leader of ${datacenter}.`,
    remedy: ({ datacenter, peer }) =>
      advice`If the peering is new, establish it with its token. Otherwise see ${runAt({ datacenter }, mobius('peering read', { name: peer }))} in ${datacenter}.`,
  }),
  'peering.inactive': problem({
    ...OF_PEER,
    means: '`federation explain` finds a peering that has not connected yet, or has ended',
    fields: { peer: 'name' },
    heeds: 'nothing',
    cause: ({ peer }) => `The peering ${peer} has not connected yet, or has ended.`,
    remedy: () =>
      advice`Have one side generate a token, and the other establish the peering with it.`,
  }),
  'peering.service-failing': problem({
    ...OF_PEER,
    means: 'a service that a peer or a site exports has no healthy instance',
    traits: ['of-workloads', 'service-out'],
    fields: { peer: 'name', services: 'services', total: 'count', isSite: 'flag' },
    heeds: 'nothing',
    cause: ({ peer, services, total, isSite }) =>
      `The ${isSite ? 'site' : 'peer'} ${peer} has no healthy instance of ${printable(listed(services, total))}.`,
    remedy: ({ peer, isSite }) =>
      isSite
        ? advice`${mobius('status', { datacenter: peer })} says why.`
        : advice`Ask the operators of ${peer}.`,
  }),
  'peering.import-refused': problem({
    ...OF_PEER,
    means: 'something that a peer sends is refused; all else is imported',
    fields: {
      peer: 'name',
      resource: 'text',
      error: 'text',
      lacks: ['nothing', 'trust', 'memory'],
    },
    heeds: 'nothing',
    cause: ({ peer, resource, error }) =>
      `What the peer ${peer} sends for ${resource} is refused: ${error}.`,
    remedy: ({ lacks }) =>
      ({
        trust: advice`Its services are imported, but the mesh does not trust it. Only if both are datacenters of one federation, make and use a new token, and give that pair as -meta here.`,
        memory: advice`Ask its operators to export less, or give all servers a larger heap (--max-old-space-size) and restart them. All else is imported.`,
        nothing: advice`Ask its operators to correct that, or to export less. All else is imported.`,
      })[lacks],
  }),
  'peering.export-failed': problem({
    ...OF_PEER,
    means: 'an exported service cannot be sent to a peer',
    fields: { peer: 'name', resource: 'text', error: 'text', isInFile: 'flag' },
    heeds: ({ peer }, decided) => ({ isInFile: decided.hasSiteInFile(peer) }),
    cause: ({ peer, resource, error }) => `The peer ${peer} does not get ${resource}: ${error}.`,
    remedy: ({ peer, isInFile }) =>
      isInFile
        ? advice`Correct that, or take the callers in ${peer} out of the allow list of that service in the fleet's file, and run ${mobius('apply', {}, blank('FILE'))}.`
        : advice`Correct that, or take the service out of the entry that ${mobius('config read', { kind: 'exported-services', name: 'default' })} shows.`,
  }),
  'peering.address-closed': problem({
    ...OF_PEER,
    means: 'the local gateways may not dial the address of a peer',
    fields: { peer: 'name', error: 'text' },
    heeds: 'nothing',
    cause: ({ peer, error }) =>
      `The mesh gateways here refuse calls to the peer ${peer}: ${error}.`,
    remedy: () =>
      advice`Write the proxy-defaults entry "global" with Config { ${DESTINATIONS_KEY} = ["HOST"] }, listing the gateways of all peers: ${mobius('config write', {}, blank('FILE'))}. If ${mobius('config read', { kind: 'proxy-defaults', name: 'global' })} shows an entry, keep its other settings.`,
  }),
  'peering.server-without-port': problem({
    ...OF_PEER,
    means: 'beside servers of Consul, a server has no gRPC port for peers',
    fields: { node: 'node' },
    heeds: 'nothing',
    cause: ({ node }) =>
      `${node} has no gRPC port for peers, so a leader of Consul may not have told them of it.`,
    remedy: ({ node }) =>
      advice`Set ports.grpc_tls on ${node}, at its advertised address. Give a new token to a peer that finds no leader.`,
  }),
  'peering.older-agents': problem({
    ...OF_PEER,
    means: 'an intention names a peer, and some agents would take that caller for a local one',
    fields: { service: 'service', violation: 'text' },
    heeds: 'nothing',
    cause: ({ service, violation }) =>
      `The intentions of ${JSON.stringify(service)} name a peer, and ${violation}.`,
    remedy: () =>
      advice`Upgrade or remove these agents, or take such sources out of the intentions.`,
  }),
};

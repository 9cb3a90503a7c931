/** The problems on the path from a server to one of another datacenter: addresses, TCP and routes. */

import { mobius, runAt } from '../../../base/shell/command.ts';
import { advice } from '../../../base/shell/remedy.ts';
import { quotedInSentence } from '../../../base/shell/words.ts';
import { type Consequence, inSamePlace, problem, type StartRemedies } from '../declaration.ts';
import { explainRemedy, ifMoved, mtuRemedy, wanLeave } from '../remedies.ts';
import { apartText } from '../words.ts';

export const ON_PATH = { health: 'varies', traits: ['of-path'], follows: [] } as const;
const BREAKS_CALLS = { ...ON_PATH, traits: ['of-path', 'breaks-calls'] } as const;
const OF_TCP = { ...ON_PATH, hop: 'tcp', traits: ['of-path', 'breaks-calls', 'latent'] } as const;

/** `datacenter` is the one in which the remedy is applied. */
export const ENDS = { datacenter: 'name', from: 'name', to: 'name' } as const;
/** Who has dialed `address`: a server or a gateway of `from`. Without gateways it is a server's port. */
const DIAL = { ...ENDS, address: 'name', by: ['server', 'gateway', 'no-gateways'] } as const;

export const PREDICATES = {
  connected: 'accepts connections',
  refused: 'refuses connections',
  timeout: 'does not answer',
  unreachable: 'is not reachable (no route to host)',
  unresolved: 'has a name that does not resolve',
  failed: 'cannot be dialed',
} as const;

export const RESULT = [
  'failed',
  'connected',
  'refused',
  'timeout',
  'unreachable',
  'unresolved',
] as const;

const CHECK_HOST = 'Check that the host runs, and is connected to its network.';

type Dial = Readonly<Record<'from' | 'to' | 'address' | 'by', string>>;

function dialer({ from, by }: Dial): string {
  return by === 'gateway' ? `The gateway of ${from}` : `A server of ${from}`;
}

function dialed({ to, address }: Dial): string {
  return address === '' ? `the gateway of ${to}` : `${address}, the gateway of ${to}`;
}

function opening({ from, to, address }: Dial): string {
  return `TCP from ${from} to ${address || `the gateways of ${to}`}`;
}

function serverPortRemedy({ from, to }: Dial) {
  return advice`Check that the servers of ${to} run, and allow TCP from ${from} to their server port.`;
}

/** The last proxy that was reached answers no inquiries: an Envoy, a load balancer, or an older gateway. */
function foreignProxy(what: 'silent' | 'closes', means: string) {
  const beyond = (datacenter: string, to: string): string =>
    datacenter === to ? `a server of ${to}` : `the gateway of ${to}`;
  return problem({
    ...ON_PATH,
    means,
    hop: 'route',
    fields: { datacenter: 'name', to: 'name', via: 'name' },
    cause({ datacenter, to, via }) {
      const gateway = `The gateway of ${datacenter}${via && ` at ${via}`}`;
      return what === 'silent'
        ? `${gateway} accepts the connection, and then nothing answers: it hangs, or gets no answer from ${beyond(datacenter, to)}.`
        : `${gateway} accepts the connection and closes it without a reason: it has no route to ${beyond(datacenter, to)}, or is refused there.`;
    },
    remedy: ({ datacenter, to }) =>
      advice`Check that it runs with -expose-servers and can reach ${beyond(datacenter, to)}.${what === 'silent' ? ' If so, it hangs: restart it.' : ''} An Envoy lists its destinations at /clusters of its admin port.`,
    underStart: (start) =>
      advice`Check that a load balancer or NAT at that address forwards to the gateway. If it does, the gateway hangs. ${start.restart({})}`,
  });
}

function farGatewayRemedy({ to }: { readonly to: string }) {
  const status = runAt({ datacenter: to }, mobius('federation status'));
  return advice`Check that a gateway of ${to} runs, and run ${status} there.`;
}

/** The relay's own link says why the path ends, and so says more. */
const BEYOND_RELAY: Consequence = {
  of: 'of-path',
  when: (one, cause) =>
    'endsAtRelay' in one.fields &&
    !('endsAtRelay' in cause.fields) &&
    cause.health === 'critical' &&
    inSamePlace(one, cause),
};

export const PATH_PROBLEMS = {
  'address.no-wan': problem({
    ...ON_PATH,
    means: 'a gateway publishes no address that other datacenters can use',
    hop: 'address',
    fields: { datacenter: 'name', from: 'name', lan: 'name?' },
    cause: ({ datacenter, from, lan }) =>
      `The gateway of ${datacenter} publishes no address that ${from} can use.${lan && ` Its LAN address ${lan} does not answer from there.`}`,
    remedy: ({ from, lan }) =>
      advice`Restart it with -wan-address=IP:PORT, the address at which ${from} reaches it.${lan && ' If the LAN address is meant, allow TCP to it.'}`,
    underStart: (start) => start.publish(),
  }),
  'address.wrong-wan': problem({
    ...ON_PATH,
    means:
      'the published address of a gateway does not answer, while one in `primary_gateways` does',
    hop: 'address',
    traits: ['of-path', 'latent'],
    fields: { datacenter: 'name', from: 'name', published: 'name', address: 'name' },
    cause: ({ datacenter, from, published, address }) =>
      `${datacenter} publishes ${published}, which does not answer. ${from} uses ${address} from primary_gateways instead.`,
    remedy: ({ datacenter, address }) =>
      advice`Restart the gateway of ${datacenter} with -wan-address=${quotedInSentence(address)}`,
    underStart: (start) => start.publish(start.address),
  }),
  'name.unresolved': problem({
    ...ON_PATH,
    means: 'the name of a gateway does not resolve',
    hop: 'resolve',
    fields: { datacenter: 'name', host: 'name', by: ['server', 'gateway'] },
    cause: ({ datacenter, host, by }) =>
      `The name ${host || 'of the gateway'} does not resolve on the host of ${by === 'server' ? 'a server' : 'the gateway'} of ${datacenter}: its DNS resolver does not know the name, or does not answer.`,
    remedy: ({ host }) =>
      advice`Make the name ${host || 'of the gateway'} resolve there (/etc/resolv.conf names the resolver), or use an IP address instead.`,
  }),
  'tcp.refused': problem({
    ...OF_TCP,
    means: 'the port of another datacenter is closed',
    fields: DIAL,
    cause: (dial) =>
      dial.by === 'no-gateways'
        ? `${dial.from} is refused at ${dial.address}, a server of ${dial.to}.`
        : `${dialer(dial)} is refused at ${dialed(dial)}: the port is closed, or no gateway listens there.`,
    remedy: (dial) =>
      dial.by === 'no-gateways'
        ? serverPortRemedy(dial)
        : advice`Check that the gateway of ${dial.to} runs, and open the port: allow ${opening(dial)}.${ifMoved(dial.to, dial.from)}`,
  }),
  'tcp.silent': problem({
    ...OF_TCP,
    means: 'a connection to another datacenter gets no answer',
    fields: DIAL,
    cause: (dial) =>
      dial.by === 'no-gateways'
        ? `${dial.from} gets no answer from ${dial.address}, a server of ${dial.to}.`
        : `${dialer(dial)} gets no answer from ${dialed(dial)}: a firewall drops the packets, or the host is down.`,
    remedy: (dial) =>
      dial.by === 'no-gateways'
        ? serverPortRemedy(dial)
        : advice`Check that the host runs, and allow ${opening(dial)}.${ifMoved(dial.to, dial.from)}`,
  }),
  'tcp.unreachable': problem({
    ...OF_TCP,
    means: 'the host of the gateway of another datacenter is off, or there is no route to it',
    fields: DIAL,
    // A host that is off answers no ARP, which the system reports as "no route to host".
    cause: (dial) =>
      `${dialer(dial)} cannot reach ${dialed(dial)}: the host is off, or there is no route to it.`,
    remedy: ({ from, to }) =>
      advice`${CHECK_HOST} If so, add a route, or restart the gateway of ${to} with a -wan-address that ${from} can reach.${ifMoved(to, from)}`,
    underStart: (start) =>
      start.onlyDialsOut
        ? start.publish()
        : advice`${CHECK_HOST}${ifMoved(start.datacenter, start.peer)} Only if it runs and the address has never worked: add a route, or publish an address that the others can reach. ${start.publish()}`,
  }),
  'packet.lost': problem({
    ...ON_PATH,
    means: 'small packets pass between two datacenters, and large ones get lost',
    hop: 'large-packet',
    traits: ['of-path', 'latent'],
    fields: { ...ENDS, passes: ['calls', 'handshake'] },
    cause: ({ from, to, passes }) =>
      `TCP connects from ${from} to ${to} and ${passes === 'calls' ? 'small calls pass' : 'TLS begins'}, but large packets get lost.`,
    remedy: mtuRemedy,
  }),
  'proxy.silent': foreignProxy(
    'silent',
    'an Envoy or a load balancer takes the connection, and passes nothing on',
  ),
  'proxy.closes': foreignProxy(
    'closes',
    'an Envoy or a load balancer closes the connection without a reason',
  ),
  'route.other-datacenter': problem({
    ...ON_PATH,
    means: 'an address leads to the gateway of another datacenter',
    hop: 'route',
    fields: {
      ...ENDS,
      /** Set if a server has dialed it itself, from its own settings. */
      address: 'name?',
      published: 'names?',
      owner: 'name',
      /** The name of the datacenter that has answered. */
      named: 'name',
    },
    cause: ({ from, to, address, published, owner }) =>
      `${address || published.join(' or ') || `The address that ${from} has for ${to}`} is a gateway of ${owner || 'another datacenter'}, not of ${to}.`,
    remedy: ({ datacenter, from, to, named }) =>
      datacenter === from
        ? advice`In ${from}, ${named ? `set primary_datacenter = "${named}"` : 'correct primary_datacenter'} or correct primary_gateways, and restart the servers.`
        : advice`Restart the gateway of ${to} with its own -wan-address.`,
    underStart: ({ address, peer, datacenter, publish }: StartRemedies) =>
      address === undefined || peer === undefined
        ? publish()
        : advice`If a -config-file of ${datacenter} sets primary_datacenter or primary_gateways, take that out, and restart its servers.${ifMoved(peer, datacenter)}`,
  }),
  'route.unknown-server': problem({
    ...ON_PATH,
    means: 'a gateway is asked for a server that is not in its catalog',
    hop: 'route',
    fields: ENDS,
    cause: ({ from, to }) =>
      `The gateway of ${to} does not know the server that ${from} asks for: it is not in the catalog.`,
    remedy: ({ to }) => advice`Start that server. If it is gone for good, run ${wanLeave(to)}.`,
  }),
  'route.unknown-datacenter': problem({
    ...ON_PATH,
    means: 'a gateway knows no gateway of the other datacenter',
    hop: 'route',
    fields: ENDS,
    cause: ({ from, to }) => `The gateway of ${from} knows no gateway of ${to}.`,
    remedy: ({ from, to }) =>
      advice`Run ${runAt({ datacenter: to }, mobius('federation explain', {}, from, to))} in ${to}: it has no gateway, or cannot publish it.`,
  }),
  'way.none': problem({
    ...BREAKS_CALLS,
    means: 'no tunnel or relay leads to a datacenter',
    hop: 'route',
    /**
     * A gateway gives `why`. The messages of tunnels have room only for a sentence, so a server
     * gets the result as `account`.
     */
    fields: {
      ...ENDS,
      why: [
        'unknown',
        'connecting',
        'failed',
        'refused',
        'offline',
        'no-relay',
        'no-tunnel',
        'beyond-relay',
      ],
      address: 'text?',
      error: 'text?',
      relays: 'texts?',
      account: 'text?',
      endsAtRelay: 'flag',
      isRefusedAsCopy: 'flag',
      isRefusedAsImage: 'flag',
    },
    follows: [BEYOND_RELAY],
    cause: ({ from, to, why, address, error, relays, account }) =>
      ({
        unknown: account || `No tunnel or relay leads from ${from} to ${to}.`,
        connecting: `${from} is still connecting to ${to} at ${address}.`,
        failed: `${from} cannot connect to ${to} at ${address}: ${error}.`,
        refused: `${from} does not dial ${to}: ${error}.`,
        offline: `${to} is offline: it has not connected to ${from}.`,
        'no-relay': `${from} and ${to} need a relay, and the shape has none.`,
        'no-tunnel': `${from} has no tunnel to a relay.`,
        'beyond-relay': `${from} reaches ${relays.join(' or ')}, but there the way to ${to} ends.`,
      })[why],
    remedy({ datacenter, from, to, isRefusedAsCopy, isRefusedAsImage }) {
      if (isRefusedAsImage) {
        return advice`Follow the remedy of lineage.went-back, which ${runAt({ datacenter: from }, mobius('status'))} shows in ${from}.`;
      }
      if (isRefusedAsCopy) {
        return advice`Run ${runAt({ datacenter }, mobius('status'))} in ${datacenter}, which names the hosts that run as ${from}.`;
      }
      if (datacenter === from) {
        return advice`Name one with ${mobius('federation shape', { relays: 'NAME' })}.`;
      }
      const status = runAt({ datacenter }, mobius('federation status'));
      const look =
        datacenter === to ? advice` ${status} there shows what it cannot connect to.` : [];
      return advice`Check that a gateway of ${datacenter} runs, and that firewalls and HTTP proxies let it through.${look}`;
    },
  }),
  'way.apart': problem({
    ...BREAKS_CALLS,
    means: 'the shape of the federation forbids traffic between two datacenters',
    hop: 'route',
    fields: ENDS,
    cause: ({ from, to }) => `${apartText(from, to)}.`,
    remedy: ({ from, to }) =>
      advice`If they should talk, run ${mobius('federation shape', { direct: [`${from}:${to}`] })}.`,
  }),
  'way.no-relay': problem({
    ...BREAKS_CALLS,
    means: 'a relay has another shape of the federation, and refuses',
    hop: 'route',
    fields: { ...ENDS, relay: 'name?' },
    cause: ({ from, to, relay }) =>
      `${relay || 'The relay'} does not relay from ${from} to ${to}: it has another shape of the federation.`,
    remedy: () =>
      advice`Wait until both have replicated it. ${mobius('federation status')} shows which one is behind.`,
  }),
  'way.relay-full': problem({
    ...BREAKS_CALLS,
    means: 'a datacenter has reached its limit of connections through a relay',
    hop: 'route',
    fields: { datacenter: 'name', relay: 'name?' },
    cause: ({ datacenter, relay }) =>
      `${datacenter} has reached its limit of connections through ${relay || 'the relay'}.`,
    remedy: () =>
      advice`Raise it with ${mobius('federation shape', { 'relay-connections': 'NUMBER' })}.`,
  }),
  'way.beyond-relay': problem({
    ...BREAKS_CALLS,
    means: 'a relay does not reach the gateway of the other datacenter',
    hop: 'route',
    fields: { ...ENDS, relays: 'names?', result: ['unknown', ...RESULT] },
    cause({ from, to, relays, result }) {
      const what = { ...PREDICATES, unknown: 'is not known there', connected: 'gives no answer' };
      return `${relays.join(' and ') || 'The relay'} passes nothing on from ${from}: the gateway of ${to} ${what[result]}.`;
    },
    remedy: farGatewayRemedy,
  }),
  'way.silent': problem({
    ...BREAKS_CALLS,
    means: 'a tunnel is open, and nothing comes back through it',
    hop: 'route',
    fields: ENDS,
    cause: ({ from, to }) =>
      `A tunnel on the way from ${from} to ${to} is open, but nothing comes back through it.`,
    remedy: farGatewayRemedy,
  }),
  'way.detour': problem({
    ...ON_PATH,
    means: 'a direct path is broken, and a [relay](../operate/dial-out.md) stands in',
    health: 'warning',
    fields: { from: 'name', to: 'name', relays: 'names', account: 'text' },
    cause: ({ from, to, relays, account }) =>
      `${from} reaches ${to} only through ${relays.join(' and ')}. ${account}`,
    remedy: ({ from, to, relays }) =>
      advice`Mend the direct way. If there is to be none, run ${mobius('federation shape', { relays: relays.join(), through: [`${from}:${to}`] })}.`,
  }),
  'link.connecting': problem({
    ...BREAKS_CALLS,
    means: 'a link has had no answer yet',
    hop: 'call',
    fields: ENDS,
    cause: ({ from, to }) => `${from} is still connecting to ${to}.`,
    remedy: explainRemedy,
  }),
  'link.silent': problem({
    ...BREAKS_CALLS,
    means: 'neither the connection in use nor a new one answers, and no dial has failed yet',
    hop: 'tcp',
    fields: ENDS,
    cause: ({ from, to }) =>
      `No answer from ${to} reaches ${from}: a firewall drops packets, or a host is down.`,
    remedy: explainRemedy,
  }),
  'call.failed': problem({
    ...ON_PATH,
    means: 'a call to the servers of another datacenter has failed for another reason',
    hop: 'call',
    fields: { ...ENDS, error: 'text' },
    cause: ({ from, to, error }) => `A call from ${from} to ${to} failed: ${error}.`,
    remedy: explainRemedy,
  }),
  'call.no-way-back': problem({
    ...ON_PATH,
    means: 'a datacenter of Consul is reached, and cannot call back',
    hop: 'call',
    fields: { ...ENDS, addresses: 'names', error: 'text' },
    cause: ({ from, to, error }) =>
      `${to} reaches ${from}, but a call from ${from} to ${to} fails: ${error}.`,
    remedy: ({ from, to, addresses }) =>
      advice`Allow TCP from ${from} to ${addresses.join(' and ') || `the servers of ${to}`}. If that is open, the logs of the servers and gateways of ${from} have the reason.`,
  }),
};

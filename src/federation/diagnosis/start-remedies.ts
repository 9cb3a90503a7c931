/**
 * Replaces the general remedy of a fault with one that fits a datacenter of `mobius start`. Such a
 * datacenter runs its gateway beside a server, manages tokens, keys and certificates itself,
 * and refuses the settings that the general remedies name.
 */

import { blank, type CommandFlags, mobius, runAt } from '../../base/shell/command.ts';
import { advice, type Remedy } from '../../base/shell/remedy.ts';
import type {
  GatewayObservation,
  ServerProfile,
} from '../../model/federation/federation-explain.ts';
import {
  DISCOVERY_POLICY,
  gatewayPolicy,
  type PolicyContent,
  REPLICATION_POLICY,
} from '../joining/access.ts';
import type { Fault } from './fault.types.ts';
import { setAddressCommand, troubleFault } from './path-faults.ts';

export type ServerSetup = Pick<
  ServerProfile,
  'Node' | 'Renews' | 'DataDir' | 'ConfigFiles' | 'RunsGateway' | 'GatewayTokenLost'
>;

/** What is known of the datacenter in which a remedy is applied. */
export interface Setup {
  readonly datacenter: string;
  readonly primary: string;
  readonly gateways: readonly GatewayObservation[];
  /**
   * The server that has described the datacenter; absent if the datacenter is only seen from
   * outside.
   */
  readonly server?: ServerSetup | undefined;
}

/** `peer`: the other end of the link, if the fault is one of a link. */
type Case = Pick<Fault, 'id' | 'address'> & { readonly peer?: string | undefined };

const HOST_PORT = blank('HOST:PORT');

/** The fault with the remedy that fits how its datacenter was started. */
export function fitted(fault: Fault, setup: Setup, peer?: string): Fault {
  return { ...fault, remedy: fittingRemedy({ ...fault, peer }, setup) ?? fault.remedy };
}

/**
 * The remedy for a datacenter of `start`; `undefined` if the general one, for hosts that were set
 * up by hand, fits.
 */
export function fittingRemedy(fault: Case, whole: Setup): Remedy | undefined {
  const meant = whole.gateways.filter(({ Lan }) => Lan === fault.address);
  const setup = meant.length > 0 ? { ...whole, gateways: meant } : whole;
  const { datacenter, gateways, server } = setup;
  const hasOwnGateway = gateways.some(({ Started }) => Started);
  // Gateways of other kinds may run beside the servers of `start`.
  const isStarted =
    fault.id.startsWith('gateway.') && gateways.length > 0
      ? hasOwnGateway
      : (server?.Renews ?? hasOwnGateway);
  const isHere = gateways.every(({ Node }) => Node === server?.Node);
  const lacksToken = fault.id === 'gateway.down' && isHere && server?.GatewayTokenLost;
  if (isStarted) return startRemedy(lacksToken ? { id: 'gateway.token-unknown' } : fault, setup);
  return lacksToken ? troubleFault('token-unknown', datacenter)?.remedy : undefined;
}

function startRemedy({ id, address, peer }: Case, setup: Setup): Remedy | undefined {
  const { datacenter, primary, gateways, server } = setup;
  const holder = gateways.find(({ Started }) => Started)?.Node;
  const published = (wan: CommandFlags[string]) =>
    onlyDialsOut(setup) ? tunnelRemedy(datacenter) : restart(setup, holder, { 'wan-address': wan });
  const invite = (name: string) => mobius('federation invite', {}, blank(name));
  switch (id) {
    case 'gateway.none':
      if (server?.RunsGateway) return startingRemedy(server.Node);
      return advice`Give a server of ${datacenter} a gateway. ${addGateway(setup)}`;
    case 'gateway.down':
      return downRemedy(setup, holder);
    case 'gateway.agent-away':
      return restart(setup, holder, {});
    case 'gateway.proxy-header':
      return advice`${restart(setup, holder, { 'proxy-protocol-from': blank('ADDRESS') })} Its log names the address. Or turn the PROXY protocol off in the load balancer.`;
    case 'gateway.token-rules':
      return advice`Restore its two policies. ${restored(DISCOVERY_POLICY, primary)} ${restored(gatewayPolicy(datacenter), primary)}`;
    case 'token.rules':
      return advice`Restore its policy. ${restored(REPLICATION_POLICY, primary)}`;
    case 'gateway.token-unknown':
    case 'token.unknown':
    case 'token.unset':
    case 'token.agent':
    case 'token.gateway':
      return byItself('a new token', datacenter);
    case 'gossip.other-key':
      return byItself('the present key', datacenter);
    case 'gossip.not-joined':
      return advice`Wait a minute: servers join again, and fetch the gossip key, by themselves. If this stays, the logs of the servers of ${datacenter} say why.`;
    case 'tls.expired':
    case 'tls.not-yet-valid':
      return advice`Correct the clock that is wrong. Servers of ${mobius('start')} sign a new certificate by themselves; if that fails, their log says why.`;
    case 'proxy.closes':
    case 'proxy.silent':
      return advice`Check that a load balancer or NAT at that address forwards to the gateway. If it does, the gateway hangs. ${restart(setup, holder, {})}`;
    case 'address.wrong-wan':
      return published(address);
    case 'address.no-wan':
    case 'tls.not-a-gateway':
      return published(HOST_PORT);
    case 'tcp.unreachable':
      if (onlyDialsOut(setup)) return tunnelRemedy(datacenter);
      return advice`Add a route, or publish an address that the others can reach. ${published(HOST_PORT)}${movedRemedy(datacenter, peer)}`;
    case 'route.other-datacenter':
      if (address === undefined || peer === undefined) return published(HOST_PORT);
      return advice`If a -config-file of ${datacenter} sets primary_datacenter or primary_gateways, take that out, and restart its servers.${movedRemedy(peer, datacenter)}`;
    case 'agreement.primary':
    case 'agreement.two-primaries':
      return advice`Take primary_datacenter out of every -config-file, and restart those servers. Only ${mobius('federation promote', {}, blank('NAME'))} moves the primary.`;
    case 'datacenter.name-taken':
      return advice`Stop the new group. To make it a datacenter of its own, run ${invite('NAME')}, and start it with that invitation and an empty -data-dir.`;
    default:
      return undefined;
  }
}

function onlyDialsOut({ gateways }: Setup): boolean {
  return gateways.length > 0 && gateways.every(({ DialsOut }) => DialsOut);
}

function startingRemedy(node: string): Remedy {
  return advice`Wait a minute: the gateway of ${node} starts after its server. If this stays, the log of ${node} says what it waits for.`;
}

function tunnelRemedy(datacenter: string): Remedy {
  return advice`${datacenter} only dials out, and has an address once it has a tunnel to a relay. If this stays, ${runAt({ datacenter }, mobius('federation status'))} there shows what it cannot connect to.`;
}

function downRemedy(setup: Setup, holder: string | undefined): Remedy {
  const { server, gateways } = setup;
  const start = advice`Start ${holder ?? 'its server'} again: the gateway starts with it. If it runs, read its log.`;
  if (server === undefined || gateways.some(({ Node }) => Node === server.Node)) return start;
  return advice`${start} If that host is lost, give another server a gateway. ${addGateway(setup)}`;
}

/**
 * The remedy that adds a gateway: on the server that has described the datacenter, and of the kind
 * that the datacenter has.
 */
export function addGateway(setup: Setup): Remedy {
  return restart(
    setup,
    setup.server?.Node,
    onlyDialsOut(setup) ? { 'dial-out': true } : { 'wan-address': HOST_PORT },
  );
}

/**
 * The command that restarts a node. It must repeat the data directory and the configuration files,
 * which only that node knows. Its addresses are stored, and are not repeated.
 */
function restart(
  { datacenter, server }: Pick<Setup, 'datacenter' | 'server'>,
  node: string | undefined,
  flags: CommandFlags,
): Remedy {
  const own = server?.Node === node && server?.DataDir ? server : undefined;
  const start = mobius('start', {
    'data-dir': own?.DataDir,
    'config-file': own?.ConfigFiles,
    ...flags,
  });
  const command = runAt({ datacenter, ...(node && { node }) }, start);
  const rest = own ? '' : ', with its -data-dir and -config-file if it has any';
  return advice`Stop ${node ?? `that server of ${datacenter}`}, and run ${command} there${rest}.`;
}

function movedRemedy(moved: string, caller: string | undefined): Remedy {
  if (caller === undefined) return [];
  return advice` If ${moved} has a new address, run ${setAddressCommand({ from: caller, to: moved })} in ${caller}.`;
}

function restored({ Name, Rules }: PolicyContent, primary: string): Remedy {
  const rules = Rules.trim().replace(/\s+/g, ' ');
  const update = mobius('acl policy update', { name: Name, rules: blank('@FILE') });
  return advice`Run ${runAt({ datacenter: primary }, update)} with this in FILE: ${rules}.`;
}

function byItself(what: string, datacenter: string): Remedy {
  return advice`Wait a minute: nodes of ${mobius('start')} fetch ${what} by themselves. If this stays, the log of the leader of ${datacenter} says why.`;
}

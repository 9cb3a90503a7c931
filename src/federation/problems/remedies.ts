/** The commands and steps that the remedies of several kinds of problems share. */

import {
  apart,
  blank,
  mobius,
  programCommand,
  runAt,
  type ShellCommand,
} from '../../base/shell/command.ts';
import { advice, type Remedy } from '../../base/shell/remedy.ts';
import type { StartRemedies } from './declaration.ts';

interface Ends {
  readonly from: string;
  readonly to: string;
}

export const GATEWAY_RULES =
  'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" } ' +
  'agent_prefix "" { policy = "read" } service "mesh-gateway" { policy = "write" }';

export const REPLICATION_RULES = {
  acl: 'acl = "write"',
  operator: 'operator = "write"',
  services: 'service_prefix "" { policy = "read" intentions = "read" }',
} as const;

export function explainRemedy({ from, to }: Ends): Remedy {
  return advice`Run ${mobius('federation explain', {}, from, to)}.`;
}

/** Takes a server of `datacenter` out of the WAN pool. */
export function wanLeave(datacenter: string): ShellCommand {
  return mobius('force-leave', { wan: true, prune: true }, blank(`NODE.${datacenter}`));
}

export function startGatewayRemedy(datacenter: string): Remedy {
  const start = mobius('connect gateway', {
    gateway: 'mesh',
    register: true,
    'expose-servers': true,
    address: blank('IP:PORT'),
    'wan-address': blank('IP:PORT'),
  });
  return advice`Start a gateway in ${datacenter}: ${runAt({ datacenter }, start)}.`;
}

/** Whether this is one of the nodes without an agent on which Consul's Helm chart registers pods. */
export function isKubernetesNode(node: string): boolean {
  return node.endsWith('-virtual');
}

export function gatewayPodRemedy(datacenter: string): Remedy {
  const selected = ['--all-namespaces', '--selector=component=mesh-gateway'];
  const pods = programCommand('kubectl', 'describe', 'pods', ...selected);
  return advice`In the cluster of ${datacenter}, ${pods} says why its pod is not ready. The controller deregisters a pod that is gone.`;
}

export function gatewayRemedy(
  datacenter: string,
  { ID, Node }: { readonly ID: string; readonly Node: string },
): Remedy {
  if (isKubernetesNode(Node)) return gatewayPodRemedy(datacenter);
  const deregister = runAt({ datacenter, node: Node }, mobius('services deregister', { id: ID }));
  return advice`Start it again. If it is gone for good, run ${deregister} on ${Node}.`;
}

export function newGatewayToken(): Remedy {
  return advice`Restart it with -token and a new token with these rules: ${GATEWAY_RULES}`;
}

function setAddressCommand({ from, to }: Ends): ShellCommand {
  return runAt({ datacenter: from }, mobius('federation set-address', {}, to, blank('HOST:PORT')));
}

/** A further sentence of a remedy; empty if it is not known who calls. */
export function ifMoved(moved: string, caller: string | undefined): Remedy {
  if (caller === undefined) return [];
  return advice` If ${moved} has a new address, run ${setAddressCommand({ from: caller, to: moved })} in ${caller}.`;
}

export function mtuRemedy({ from, to }: Ends): Remedy {
  const lower = programCommand('ip', 'link', 'set', blank('DEVICE'), 'mtu', '1280');
  return advice`Check the MTU between ${from} and ${to}: lower it on the hosts of the gateways (${lower}), or let ICMP "fragmentation needed" pass.`;
}

/** The command that creates the certificate of a server. Without `node`, the user fills in its name. */
export function certificateCommand(datacenter: string, node: string, domain = ''): ShellCommand {
  return mobius('tls cert create', {
    server: true,
    dc: apart(datacenter),
    node: apart(node || blank('NODE')),
    domain: domain !== '' && domain !== 'consul' && apart(domain),
  });
}

export function reloadAt(datacenter: string, node = ''): ShellCommand {
  return runAt({ datacenter, ...(node && { node }) }, mobius('reload'));
}

export function removalRemedy(name: string): Remedy {
  return advice`To let it in again, invite it, or run ${mobius('federation admit', {}, name)} in another datacenter`;
}

/** The command that replaces the secrets which a node of this role knows. */
export function rotationAfter(role: string): ShellCommand {
  return mobius('federation rotate', { 'gossip-key': role !== 'server' });
}

/** The remedy under `start` for a secret that its nodes fetch. */
export function fetchedByItself(
  what: string,
): (start: Pick<StartRemedies, 'datacenter'>) => Remedy {
  return ({ datacenter }) =>
    advice`Wait a minute: nodes of ${mobius('start')} fetch ${what} by themselves. If this stays, the log of the leader of ${datacenter} says why.`;
}

/**
 * Chooses between the two remedies that the table of problems has for a kind, by how its datacenter
 * was started, and builds the parts of those for `mobius start`. Such a datacenter runs its gateway
 * beside a server, manages tokens, keys and certificates itself, and refuses the settings that the
 * general remedies name.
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
import type { Fault } from '../problems/found.ts';
import { newGatewayToken } from '../problems/remedies.ts';
import { PROBLEMS } from '../problems/table.ts';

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
interface Case {
  readonly id: string;
  readonly address?: string | undefined;
  readonly peer?: string | undefined;
  /** Whether another server than the one at `address` has a working gateway. */
  readonly hasSpareGateway?: boolean;
  /** Whether the server of that gateway must stay off, because a recovery has left it out. */
  readonly isLeftOut?: boolean;
}

const HOST_PORT = blank('HOST:PORT');

/** The fault with the remedy that fits how its datacenter was started. */
export function fitted(fault: Fault, setup: Setup, peer?: string): Fault {
  const one = { id: fault.id, address: fault.fields['address']?.[0], peer };
  return { ...fault, remedy: fittingRemedy(one, setup) ?? fault.remedy };
}

/**
 * The remedy for a datacenter of `start`; `undefined` if the general one, for hosts that were set
 * up by hand, fits.
 */
export function fittingRemedy(fault: Case, whole: Setup): Remedy | undefined {
  const meant = whole.gateways.filter(({ Lan }) => Lan === fault.address);
  const setup = meant.length > 0 ? { ...whole, gateways: meant } : whole;
  const { gateways, server } = setup;
  const hasOwnGateway = gateways.some(({ Started }) => Started);
  // Gateways of other kinds may run beside the servers of `start`.
  const isStarted =
    PROBLEMS.get(fault.id)?.hop === 'gateway' && gateways.length > 0
      ? hasOwnGateway
      : (server?.Renews ?? hasOwnGateway);
  const isHere = gateways.every(({ Node }) => Node === server?.Node);
  const lacksToken = fault.id === 'gateway.down' && isHere && server?.GatewayTokenLost;
  const hasSpareGateway = whole.gateways.some(
    (other) => !gateways.includes(other) && other.Started && !other.Critical,
  );
  const mended = lacksToken ? { id: 'gateway.token-unknown' } : fault;
  if (isStarted) return startRemedy({ ...mended, hasSpareGateway }, setup);
  return lacksToken ? newGatewayToken() : undefined;
}

function startRemedy(
  { id, address, peer, hasSpareGateway, isLeftOut }: Case,
  setup: Setup,
): Remedy | undefined {
  const { datacenter, primary, gateways, server } = setup;
  const holder = gateways.find(({ Started }) => Started)?.Node;
  return PROBLEMS.get(id)?.underStart?.({
    ...{ datacenter, address, peer, onlyDialsOut: onlyDialsOut(setup) },
    restart: (flags) => restart(setup, holder, flags),
    publish: (wan) =>
      onlyDialsOut(setup)
        ? tunnelRemedy(datacenter)
        : restart(setup, holder, { 'wan-address': wan ?? HOST_PORT }),
    startGateway() {
      if (isLeftOut) return replaceHolder(setup, holder, hasSpareGateway === true);
      return hasSpareGateway ? adviseOnHolder(holder) : downRemedy(setup, holder);
    },
    addGateway: () => addGateway(setup),
    firstGateway: () =>
      server?.RunsGateway
        ? startingRemedy(server.Node)
        : advice`Give a server of ${datacenter} a gateway. ${addGateway(setup)}`,
    restorePolicies: (of) =>
      of === 'gateway'
        ? advice`${restored(DISCOVERY_POLICY, primary)} ${restored(gatewayPolicy(datacenter), primary)}`
        : restored(REPLICATION_POLICY, primary),
  });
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

function adviseOnHolder(holder: string | undefined): Remedy {
  return advice`If ${holder ?? 'its server'} is off, start it: the gateway starts with it. If it runs, check its network, and read its log.`;
}

function replaceHolder(setup: Setup, holder: string | undefined, hasSpare: boolean): Remedy {
  const expel = mobius(
    'federation expel',
    { datacenter: setup.datacenter },
    holder ?? blank('NODE'),
  );
  const first = hasSpare ? [] : advice` Give another server a gateway. ${addGateway(setup)}`;
  return advice`Keep ${holder ?? 'its server'} off: it is no longer in the raft group.${first} Then run ${expel}.`;
}

/** A new gateway needs the restart of a second server, which only the loss of the last gateway is worth. */
function downRemedy(setup: Setup, holder: string | undefined): Remedy {
  const { server, gateways } = setup;
  const start = adviseOnHolder(holder);
  if (server === undefined || gateways.some(({ Node }) => Node === server.Node)) return start;
  return advice`${start} If that host is lost, give another server a gateway. ${addGateway(setup)} ${setup.datacenter} may have no leader during that restart.`;
}

/**
 * The remedy that adds a gateway: on the server that has described the datacenter, and of the kind
 * that the datacenter has.
 */
function addGateway(setup: Setup): Remedy {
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

function restored({ Name, Rules }: PolicyContent, primary: string): Remedy {
  const rules = Rules.trim().replace(/\s+/g, ' ');
  const update = mobius('acl policy update', { name: Name, rules: blank('@FILE') });
  return advice`Run ${runAt({ datacenter: primary }, update)} with this in FILE: ${rules}.`;
}

/** The problems of the mesh gateways of a datacenter. */

import { blank, mobius, runAt } from '../../../base/shell/command.ts';
import { advice } from '../../../base/shell/remedy.ts';
import { printable } from '../../../base/text/printable.ts';
import { onSameNode, problem, type Values } from '../declaration.ts';
import {
  fetchedByItself,
  GATEWAY_RULES,
  gatewayPodRemedy,
  gatewayRemedy,
  newGatewayToken,
  startGatewayRemedy,
} from '../remedies.ts';
import { listed } from '../words.ts';
import { PREDICATES, RESULT } from './paths.ts';

const OF_GATEWAY = {
  health: 'varies',
  hop: 'gateway',
  traits: ['of-path', 'breaks-links', 'breaks-calls'],
  fields: { datacenter: 'name' },
  follows: [],
} as const;

/** A gateway of `owner`, as `datacenter` finds it registered. */
const REGISTERED = {
  datacenter: 'name',
  owner: 'name',
  node: 'node',
  id: 'name',
  registration: 'text',
  published: 'text',
  isStarted: 'flag',
} as const;

function publishes({ owner, registration, published }: Values<typeof REGISTERED>): string {
  return `The gateway ${registration} in ${owner} publishes ${printable(published)}`;
}

function registrationRemedy({ owner, node, id, isStarted }: Values<typeof REGISTERED>) {
  const restart = advice`give it a -wan-address that other datacenters can reach`;
  if (isStarted) return advice`Restart ${printable(node)}, and ${restart}.`;
  const remove = runAt({ datacenter: owner, node }, mobius('services deregister', { id }));
  return advice`If it is no gateway of yours, run ${remove} on ${printable(node)}. Otherwise ${restart}.`;
}

/** The gateway on `node` has left `former` for `address`. */
const MOVED = { datacenter: 'name', node: 'node', former: 'name', address: 'name' } as const;
const BEHIND = { behind: 'texts', total: 'count' } as const;
const OF_MOVE = { health: 'warning', follows: [], heeds: 'nothing', event: ['former'] } as const;

function hasMoved({ datacenter, node, former, address }: Values<typeof MOVED>): string {
  return `The gateway of ${node} in ${datacenter} has moved from ${former} to ${address}`;
}

export const GATEWAY_PROBLEMS = {
  'gateway.none': problem({
    ...OF_GATEWAY,
    means: 'a datacenter has no running gateway',
    fields: { datacenter: 'name', to: 'name?' },
    cause: ({ datacenter, to }) =>
      to === ''
        ? `${datacenter} has no gateway.`
        : `${datacenter} has no running gateway that leads to ${to}.`,
    remedy: ({ datacenter, to }) =>
      advice`${startGatewayRemedy(datacenter)}${to === '' ? ' If one runs, its log says what it waits for.' : ''}`,
    underStart: (start) => start.firstGateway(),
  }),
  'gateway.down': problem({
    ...OF_GATEWAY,
    means:
      'a gateway accepts no connections, or its check is critical; a warning while another works',
    traits: [...OF_GATEWAY.traits, 'spare-used'],
    subject: 'node',
    fields: {
      datacenter: 'name',
      /** By its own leader, by a server that has dialed it, or from another datacenter. */
      seen: ['watched', 'dialed', 'remote'],
      node: 'node?',
      id: 'name?',
      address: 'name?',
      published: 'names?',
      to: 'name?',
      result: RESULT,
      error: 'text?',
      isOnly: 'flag',
      isLeftOut: 'flag',
    },
    heeds: ({ node }, decided) => ({ isLeftOut: node !== '' && decided.leavesOut(node) }),
    follows: [{ of: 'node-out', when: onSameNode }],
    cause: ({ datacenter, seen, node, id, address, published, to, result, error, isOnly }) =>
      ({
        watched: `The ${isOnly ? 'only gateway' : 'gateway'} of ${datacenter}, ${id} on ${node}, is down: ${error}.`,
        dialed: `The gateway of ${datacenter} at ${address} ${PREDICATES[result]}, so no call to ${to} passes through it.`,
        remote: `${isOnly ? 'The only gateway' : 'Every gateway'} of ${datacenter}, at ${published.join(' and ')}, is down: its own agent reports it as critical.`,
      })[seen],
    remedy: ({ datacenter, seen, node, id, address, isLeftOut }) =>
      ({
        watched: isLeftOut
          ? advice`Keep ${node} off: it is no longer in the raft group. ${startGatewayRemedy(datacenter)}`
          : gatewayRemedy(datacenter, { ID: id, Node: node }),
        dialed: advice`Start that gateway. If it runs, allow TCP from the servers of ${datacenter} to ${address}.`,
        remote: advice`Start the gateway of ${datacenter}.`,
      })[seen],
    underStart: (start) => start.startGateway(),
  }),
  'gateway.critical': problem({
    ...OF_GATEWAY,
    means: 'every gateway of a datacenter has a critical check',
    fields: { datacenter: 'name', arePods: 'flag' },
    cause: ({ datacenter }) =>
      `Every gateway of ${datacenter} has a critical check, so its servers use none.`,
    remedy: ({ datacenter, arePods }) =>
      arePods
        ? gatewayPodRemedy(datacenter)
        : advice`Read the checks at /v1/health/state/critical in ${datacenter}, and end a maintenance with ${runAt({ datacenter }, mobius('maint', { disable: true }))} on that node; add -service=ID for that of a service.`,
  }),
  'gateway.not-exposing': problem({
    ...OF_GATEWAY,
    means: 'a gateway runs without `-expose-servers`',
    cause: ({ datacenter }) => `The gateway of ${datacenter} forwards to no server.`,
    remedy: () => advice`Restart it with -expose-servers.`,
  }),
  'gateway.token-rules': problem({
    ...OF_GATEWAY,
    means: 'the token of a gateway may not read nodes and services',
    cause: ({ datacenter }) =>
      `The gateway of ${datacenter} sees no servers: its token may not read nodes and services.`,
    remedy: () => advice`Give its token these rules: ${GATEWAY_RULES}`,
    underStart: (start) => advice`Restore its two policies. ${start.restorePolicies('gateway')}`,
  }),
  'gateway.token-unknown': problem({
    ...OF_GATEWAY,
    means: 'the token of a gateway no longer exists, and a link suffers from that',
    cause: ({ datacenter }) =>
      `The token of the gateway of ${datacenter} is unknown, so its routes are frozen.`,
    remedy: newGatewayToken,
    underStart: fetchedByItself('a new token'),
  }),
  'gateway.agent-away': problem({
    ...OF_GATEWAY,
    means: 'a gateway cannot read its agent',
    cause: ({ datacenter }) =>
      `The gateway of ${datacenter} cannot read its agent, so its routes are frozen.`,
    remedy: () => advice`Start the agent that its -http-addr names.`,
    underStart: (start) => start.restart({}),
  }),
  'gateway.proxy-header': problem({
    ...OF_GATEWAY,
    means: 'a load balancer sends a PROXY protocol header that the gateway does not expect',
    cause: ({ datacenter }) =>
      `The gateway of ${datacenter} gets a PROXY protocol header from a load balancer that it does not list.`,
    remedy: () =>
      advice`Restart it with -proxy-protocol-from=ADDRESS, with the address that its log names, or turn the PROXY protocol off in the load balancer.`,
    underStart: (start) =>
      advice`${start.restart({ 'proxy-protocol-from': blank('ADDRESS') })} Its log names the address. Or turn the PROXY protocol off in the load balancer.`,
  }),
  'gateway.address-refused': problem({
    ...OF_GATEWAY,
    means:
      'the address of [a registered gateway](../operate/troubleshooting.md#a-gateway-is-registered-and-is-not-used) may not be dialed',
    health: 'warning',
    fields: { ...REGISTERED, violation: 'text' },
    heeds: 'nothing',
    cause: (one) =>
      `${publishes(one)}, which ${one.violation}. ${one.datacenter} does not dial it.`,
    remedy: (one) => registrationRemedy(one),
  }),
  'gateway.stray': problem({
    ...OF_GATEWAY,
    means: 'a gateway publishes an address in a datacenter that only dials out',
    health: 'warning',
    fields: REGISTERED,
    heeds: 'nothing',
    cause: (one) =>
      `${publishes(one)}, although ${one.owner} only dials out. Gateways that have a tunnel to ${one.owner} prefer that.`,
    remedy: registrationRemedy,
  }),
  'gateway.moving': problem({
    ...OF_MOVE,
    means:
      'a gateway [has moved](../operate/move-a-hub.md), and its former address is still needed',
    fields: { ...MOVED, ...BEHIND },
    cause: (one) =>
      `${hasMoved(one)}. The former address is still needed by ${listed(one.behind, one.total)}.`,
    remedy: ({ datacenter, former }) =>
      advice`Keep ${former} reachable. A place that is off learns the new address when it returns. ${runAt({ datacenter }, mobius('federation former-addresses'))} lists all places, and says why one cannot reach the new address.`,
  }),
  'gateway.moved': problem({
    ...OF_MOVE,
    means: 'a gateway has moved, and its former address may go',
    fields: MOVED,
    cause: (one) => `${hasMoved(one)}. All places have the new address, so the former one may go.`,
    remedy: ({ datacenter, former }) =>
      advice`Run ${runAt({ datacenter }, mobius('federation retire-address', {}, former))}.`,
  }),
  'gateway.former-closed': problem({
    ...OF_MOVE,
    means: 'a gateway has moved, and cannot keep its former address open for those who need it',
    fields: { ...MOVED, ...BEHIND, error: 'text' },
    cause: (one) =>
      `${hasMoved(one)}, and cannot listen at the former address: ${one.error}. That is still needed by ${listed(one.behind, one.total)}.`,
    remedy: ({ datacenter, node, former, address }) =>
      advice`Free that port or let ${node} bind it, and restart that node. Or forward ${former} to the gateway. Otherwise each place that knows no other gateway needs ${mobius('federation set-address', {}, datacenter, address)} on one of its own hosts.`,
  }),
};

/** Binds the `address-watch` chart to the host's interfaces, the log and the agent. */

import { fromCallback, fromPromise } from 'xstate';
import {
  type AddressesChanged,
  addressWatchMachine,
  RETREAT,
} from '../../machines/agent/address-watch.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import {
  isOnlyServer,
  type MoveCheck,
  outwardAddresses,
  type ReturnCheck,
  withoutRoutes,
} from '../../src/agent/host-address.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { remedyText } from '../../src/base/shell/remedy.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { lostAddressFault } from '../../src/federation/overview/lost-address.ts';
import { onBeats } from '../../src/world/beats.ts';
import type { HostAddress } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import type { AgentBase } from '../assembly/foundation.ts';

/** The interval at which the network interfaces are polled. Node.js has no event for a new address. */
const LOOK_MS = 4 * SECOND_MS;

/**
 * Empty for a node that is meant to run on loopback, and for one that only knows the address of a NAT.
 * `checkReturn` is given for a node that has retreated to loopback.
 */
export function addressWatchSpecs(
  base: AgentBase,
  checkMove?: MoveCheck,
  checkReturn?: ReturnCheck,
): readonly ChildSpec[] {
  const { plan, world } = base;
  const atStart = readAddresses(base);
  const [held] = [plan.addresses.advertiseLan, plan.addresses.bind].flatMap((wanted) =>
    atStart.filter(({ address }) => address === wanted),
  );
  const own = checkReturn ? RETREAT : held;
  if (own === undefined) return [];
  const from = own.address;
  const log = base.log.child('address-watch');
  const post = base.bus.postFor('address-watch');
  const publish = base.own('lostAddress');
  const node = { datacenter: plan.datacenter, node: plan.node.name };
  const logic = addressWatchMachine.provide({
    actors: {
      watchHost: fromCallback<AddressesChanged, readonly HostAddress[]>(({ input, sendBack }) =>
        watchHost(base, input, sendBack),
      ),
      checkMove: fromPromise(async ({ input }) => {
        const servers = base.raft()?.configuration.servers;
        if (servers && !isOnlyServer(servers, base.nodeId)) return { why: 'servers' } as const;
        return checkMove ? checkMove(from, input) : ({ why: 'configured' } as const);
      }),
      checkReturn: fromPromise(async () => (await checkReturn?.()) ?? null),
    },
    actions: {
      report: (_, { lost }) => {
        publish(lost);
        if (lost === null) return log.info('the host has the address again', { address: from });
        const { cause, remedy } = lostAddressFault(node, lost, base.managed !== undefined);
        log.error('the host has lost the address of this node', {
          cause,
          remedy: remedyText(remedy),
        });
      },
      announceChange: () => {
        if (base.managed?.record.dialsOut !== true) return;
        post.send('sites', { type: 'line.changed' });
        // A message would start the process of a gateway that this node does not have.
        if (base.views.gateway.kind === 'listening')
          post.send('gateway-runner', { type: 'line.changed' });
      },
      move: (_, step) => {
        const change =
          step.to === RETREAT.address ? 'the site moves to loopback' : 'the host has a new address';
        log.warn(`${change}: starting again there`, { from, to: step.to });
        const move = { ...step, atMs: Math.floor(world.clock.now()) };
        post.send('agent', { type: 'address.replaced', move });
      },
    },
  });
  return [child('address-watch', logic, { input: { own, atStart } })];
}

/** Only the lone node of a spoke or site follows the default route: nobody dials its address. */
function readAddresses(base: AgentBase): readonly HostAddress[] {
  const addresses = outwardAddresses(base.world.network.interfaces());
  return isAlone(base) ? addresses : withoutRoutes(addresses);
}

function isAlone({ managed, views }: AgentBase): boolean {
  return (
    managed?.record.dialsOut === true &&
    managed.record.role === 'server' &&
    [...(views.lan?.members.values() ?? [])].filter(({ status }) => status !== 'left').length === 1
  );
}

function watchHost(
  base: AgentBase,
  known: readonly HostAddress[],
  send: (event: AddressesChanged) => void,
): () => void {
  const run = (): void => {
    const addresses = readAddresses(base);
    if (sameValue(addresses, known)) return;
    const mayRetreat = base.managed?.record.site !== undefined && isAlone(base);
    send({ type: 'addresses.changed', addresses, mayRetreat });
  };
  // Reading them takes a file descriptor. A shortage of those has its own warning.
  const failed = (): void => {};
  return onBeats(base.world.clock, { intervalMs: LOOK_MS, run, failed }, 'next beat');
}

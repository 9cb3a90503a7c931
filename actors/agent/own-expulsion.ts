/** Asks servers for the `own-expulsion` chart whether they refuse this node, and logs their reason. */

import { fromPromise } from 'xstate';
import { ownExpulsionMachine } from '../../machines/agent/own-expulsion.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { splitHostPort } from '../../src/base/text/host-port.ts';
import { printable } from '../../src/base/text/printable.ts';
import type { ManagedNode } from '../../src/federation/joining/node-folder.ts';
import { callInsecure } from '../../src/rpc/client/insecure.ts';
import { MEMBERSHIP_VERDICT } from '../../src/rpc/methods/membership.ts';
import { child } from '../assembly/child.ts';
import type { Foundation } from '../assembly/foundation.ts';

const REMEDY =
  'Stop this node, and erase its data directory. An empty one can be invited again. "mobius status" says what to save first.';

export function ownExpulsionSpec(
  { clusterWorld, tls, plan, log, own }: Foundation,
  node: ManagedNode,
): ChildSpec {
  const deps = { ...clusterWorld, tls, datacenter: plan.datacenter };
  const publish = own('isExpelled');
  const logic = ownExpulsionMachine.provide({
    actors: {
      readServers: fromPromise(async () => node.record.servers),
      ask: fromPromise(async ({ input: server }) => {
        const at = { address: splitHostPort(server).host, port: plan.ports.server };
        const request = { Certificate: tls.configured().identity?.certPem ?? '' };
        return callInsecure(deps, at, MEMBERSHIP_VERDICT, request);
      }),
    },
    actions: {
      publish: (_, { isExpelled }) => publish(isExpelled),
      announce: (_, { verdict }) =>
        log.child('membership').error(printable(verdict), { remedy: REMEDY }),
    },
  });
  return child('own-expulsion', logic);
}

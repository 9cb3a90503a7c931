/**
 * Tells the operator of an expelled host why nothing works there. Servers only close its connections,
 * so a node that reaches none asks them. It goes on running: the answer may be a forged one.
 */

import { fromPromise } from 'xstate';
import { periodicDutyMachine } from '../../machines/leader/periodic-duty.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { splitHostPort } from '../../src/base/text/host-port.ts';
import { printable } from '../../src/base/text/printable.ts';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { ManagedNode } from '../../src/federation/joining/node-folder.ts';
import { callInsecure } from '../../src/rpc/client/insecure.ts';
import { MEMBERSHIP_VERDICT } from '../../src/rpc/methods/membership.ts';
import type { RouterView } from '../../src/rpc/router-view.ts';
import { pauseUnless } from '../../src/world/pause.ts';
import { child } from '../assembly/child.ts';
import type { AgentBase } from '../assembly/foundation.ts';

const LOOK_MS = 5 * SECOND_MS;
const REPEAT_MS = 10 * MINUTE_MS;

export function ownExpulsionSpec(
  base: AgentBase,
  node: ManagedNode,
  router: () => RouterView,
): ChildSpec {
  const { clusterWorld, tls, plan, world } = base;
  const deps = { ...clusterWorld, tls, datacenter: plan.datacenter };
  const isCutOff = (): boolean =>
    plan.role === 'server'
      ? router().leader === null && !router().leading
      : router().datacenters[0]?.health !== 'reachable';
  const look = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
    await pauseUnless(signal, world.clock, LOOK_MS);
    const request = { Certificate: tls.configured().identity?.certPem ?? '' };
    for (const server of node.record.servers) {
      if (signal.aborted || !isCutOff()) return;
      const at = { address: splitHostPort(server).host, port: plan.ports.server };
      const verdict = await callInsecure(deps, at, MEMBERSHIP_VERDICT, request).catch(() => '');
      if (verdict === '') continue;
      base.log.child('membership').error(printable(verdict), {
        remedy: 'Stop this node, and erase its data directory. An empty one can be invited again.',
      });
      return pauseUnless(signal, world.clock, REPEAT_MS);
    }
  };
  const logic = periodicDutyMachine.provide({ actors: { run: fromPromise(look) } });
  return child('own-expulsion', logic, { input: { intervalMs: 0 } });
}

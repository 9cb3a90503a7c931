/** Sends the reports of an agent to the leader: what the catalog or the disk lacks, and which ports do not listen. */

import { fromPromise } from 'xstate';
import { type Delivery, leaderReportMachine } from '../../machines/agent/leader-report.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { PORT_REPORTS } from '../../src/federation/overview/closed-ports.ts';
import { UNMET_REPORTS } from '../../src/federation/overview/unmet-ports.ts';
import { ABSENCE_REPORTS } from '../../src/federation/overview/unregistered.ts';
import { UNSAVED_REPORTS } from '../../src/federation/overview/unsaved.ts';
import type {
  ClosedPort,
  UnmetPort,
  Unregistered,
  Unsaved,
} from '../../src/model/federation/overview.ts';
import { isUnknownMethod } from '../../src/rpc/errors.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import {
  OPERATOR_CLOSED_PORTS,
  OPERATOR_REPORT_UNMET,
  OPERATOR_REPORT_UNREGISTERED,
  OPERATOR_REPORT_UNSAVED,
} from '../../src/rpc/methods/overview.ts';
import { within } from '../../src/world/within.ts';
import { child } from '../assembly/child.ts';
import type { Foundation } from '../assembly/foundation.ts';

const ANSWER_MS = 10 * SECOND_MS;

export function leaderReportSpecs(base: Foundation, rpc: RpcCaller): readonly ChildSpec[] {
  const { plan, tokens } = base;
  const sender = () => ({ Datacenter: plan.datacenter, Node: plan.node.name, Token: tokens.own() });
  return [
    reportSpec<Unregistered>(base, 'absence-report', ABSENCE_REPORTS, (Items, signal) =>
      rpc.call(OPERATOR_REPORT_UNREGISTERED, { ...sender(), Items }, signal),
    ),
    reportSpec<Unsaved>(base, 'unsaved-report', UNSAVED_REPORTS, (Items, signal) =>
      rpc.call(OPERATOR_REPORT_UNSAVED, { ...sender(), Items }, signal),
    ),
    reportSpec<UnmetPort>(base, 'unmet-report', UNMET_REPORTS, (all, signal) => {
      // The log has all of them. With more, the leader would count its list as incomplete.
      const Items = all.slice(0, UNMET_REPORTS.itemsMax);
      return rpc.call(OPERATOR_REPORT_UNMET, { ...sender(), Items }, signal);
    }),
    reportSpec<ClosedPort>(base, 'port-report', PORT_REPORTS, (Ports, signal) =>
      rpc.call(OPERATOR_CLOSED_PORTS, { ...sender(), Ports }, signal),
    ),
  ];
}

/** The routes let only the message with this kind of `Item` reach the actor `id`. */
function reportSpec<Item extends object>(
  { world, log }: Foundation,
  id: string,
  { everyMs }: { readonly everyMs: number },
  call: (items: readonly Item[], signal: AbortSignal) => Promise<unknown>,
): ChildSpec {
  const send = fromPromise<Delivery, { readonly items: readonly object[] }>(({ input }) =>
    within(world.clock, ANSWER_MS, (signal) => call(input.items as readonly Item[], signal)).then(
      () => 'delivered',
      (error: unknown) => {
        // The trouble itself is in the log already, and so is a loss of all servers.
        log.child(id).debug('cannot report to the leader', { error });
        return isUnknownMethod(textOf(error)) ? 'unknown' : 'failed';
      },
    ),
  );
  return child(id, leaderReportMachine.provide({ actors: { send } }), { input: { everyMs } });
}

/** Prints the demo's progress: one line per event with its time, or one JSON object per line. */

import { commandLine, mobius, programCommand } from '../../base/shell/command.ts';
import { ONE_ADDRESS } from './addresses.ts';
import type { Check, CheckOutcome, Milestone } from './checks.ts';
import {
  type DemoPlan,
  demoInspectorAt,
  demoPageUrl,
  demoServiceName,
  inspectors,
} from './plan.ts';

export interface ReportSink {
  out(text: string): void;
  /** Milliseconds since the demo began. */
  elapsedMs(): number;
}

export interface Report {
  /** The address of the web page. */
  page(url: string): void;
  /** The user has stopped a server or a gateway, or started it again. */
  switched(id: string, state: 'stopped' | 'started'): void;
  phase(text: string): void;
  check(check: Check, outcome: CheckOutcome): void;
  milestone(milestone: Milestone): void;
  verified(pids: ReadonlyMap<string, number>): void;
  /** The demo's own inspector page, which shows all its processes. */
  inspector(url: string): void;
  ended(ending: { readonly kind: string; readonly text?: string }): void;
}

/** Output for a terminal. `program` is the command that started this program. */
export function textReport(
  plan: DemoPlan,
  mode: 'once' | 'stay',
  program: string,
  sink: ReportSink,
): Report {
  const say = (text: string): void => {
    const seconds = (sink.elapsedMs() / 1000).toFixed(2).padStart(7);
    sink.out(`${seconds} s  ${text}\n`);
  };
  return {
    page: (url) => {
      sink.out(`The federation, live: ${url}\n\n`);
      if (plan.settings.network !== ONE_ADDRESS) return;
      say(`all processes share ${ONE_ADDRESS}, so nothing blocks the direct way between servers`);
    },
    switched: (id, state) => {
      const number = plan.gateways.findIndex((one) => one.id === id) + 1;
      say(
        `${id} ${state}${state === 'stopped' && number > 0 ? `; ${number} and Enter starts it again` : ''}`,
      );
    },
    phase: say,
    check: (check, outcome) => {
      if (outcome.holds) say(`  ✓ ${check.id} (${outcome.detail})`);
    },
    milestone: (milestone) => say(`● ${milestone}`),
    verified: (pids) => {
      say('the federation stands: one catalog, one gateway into each datacenter');
      if (mode === 'stay') sink.out(suggestions(plan, program, pids));
    },
    inspector: (url) => {
      say(`inspectors: ${url}`);
      for (const { name, url: at } of inspectors(plan)) say(`  ${name.padEnd(14)} ${at}`);
    },
    ended: (ending) => {
      if (ending.kind === 'failed') say(`failed: ${ending.text ?? ''}`);
      else say(ending.kind === 'verified' ? 'done' : 'stopped');
    },
  };
}

function suggestions(plan: DemoPlan, program: string, pids: ReadonlyMap<string, number>): string {
  const first = plan.servers[0];
  const last = plan.servers.at(-1);
  const gateway = plan.gateways[0];
  if (first === undefined || last === undefined || gateway === undefined) return '';
  const calls = plan.sidecars.map(({ dc, upstream }) => {
    const [caller, called] = [demoServiceName(dc), demoServiceName(upstream.dc)];
    return `  ${commandLine(programCommand('curl', upstream.url))}   # ${caller} calls ${called}, through both gateways\n`;
  });
  const api = { 'http-addr': last.http };
  const ways = plan.gateways
    .map((gateway) => `  ${gateway.dc}: ${gateway.wan || 'none, it only dials out'}\n`)
    .join('');
  const { address, port } = demoInspectorAt(plan);
  const { inspect, inspectSecret = '' } = plan.settings;
  const actors = inspect === true ? `http://${address}:${port}/${inspectSecret}` : first.inspector;
  const inspector = actors === null ? '' : `Its actors:  ${actors}\n`;
  const choices = plan.gateways.map(({ dc }, at) => `${at + 1} for ${dc}`).join(', ');
  return `
The only ports used between the datacenters:
${ways}
Try, in another terminal:

  ${commandLine(mobius('federation status', api), program)}
  ${commandLine(mobius('catalog services', { datacenter: 'all', ...api }), program)}
${calls.join('')}
${gateway.id} is process ${pids.get(gateway.id) ?? '?'}. Files and logs: ${plan.settings.folder}
Ctrl-C stops everything. Without -keep, it also removes the files.

The page:    ${demoPageUrl(plan)}
${inspector}
Watch it break and heal: a number and Enter stops or starts a gateway (${choices}).
`;
}

/** Output for programs: one JSON object per line. */
export function jsonReport(plan: DemoPlan, sink: ReportSink): Report {
  const say = (fields: Readonly<Record<string, unknown>>): void => {
    sink.out(`${JSON.stringify({ ms: Math.round(sink.elapsedMs()), ...fields })}\n`);
  };
  return {
    page: (url) => say({ event: 'page', url }),
    switched: (id, state) => {
      const isServer = plan.servers.some((server) => server.id === id);
      say({ event: isServer ? 'server' : 'gateway', id, state });
    },
    phase: (text) => say({ event: 'phase', text }),
    check: (check, outcome) => {
      if (outcome.holds) say({ event: 'check', id: check.id, detail: outcome.detail });
    },
    milestone: (milestone) => say({ event: 'milestone', milestone }),
    verified: (pids) => say({ event: 'verified', pids: Object.fromEntries(pids) }),
    inspector: (url) => say({ event: 'inspector', url }),
    ended: (ending) => say({ event: 'ended', ...ending }),
  };
}

/** `troubleshoot call`: the agent tries a call, and this prints its hops. */

import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { ALL_SERVICES, placeArgument, placeOf } from '../../model/catalog/own-sidecar.ts';
import { problemOfCall } from '../../model/federation/declared-calls.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi } from '../agent-api.ts';
import { declaredCalls } from '../call-problems.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import {
  describeUnasked,
  inSite,
  listSiteNodes,
  SITE_FLAG,
  serverFlag,
  siteOf,
  withAgentOrSite,
} from '../in-site.ts';
import { jsonForm, printJson, wantsJson } from '../json-output.ts';
import { asHost, calledName, sidecarsOf, targetText } from '../own-sidecars.ts';

const CALL_FAILS = 2;

const CALLS = jsonForm('A list with one object for each call.', {
  As: 'The caller.',
  Service: 'The service that it calls.',
  Datacenter: 'The datacenter that it names; empty for the nearest.',
  Node: 'With -datacenter: the server that has tried it; otherwise empty.',
  Works: 'Whether all hops pass.',
  Hops: 'The hops in their order, each with Hop, OK, Text and Remedy. Those that are timed have Ms and UsualMs, and Slow if they are.',
  Problem: 'What `mobius status` says would stop this call of `reach`; empty if nothing.',
});

export function troubleshootCallCommand(disk: Disk): Command {
  return {
    path: ['troubleshoot', 'call'],
    does: 'reads',
    everyday: { to: 'Find out why a call fails' },
    synonyms: ['trace', 'ping', 'test'],
    synopsis: 'Names the hop at which a call fails or is slow, with a remedy',
    explanation: `
Run it on the host of the caller. It checks the certificate, the catalog, the
intention and the gateway, and opens one connection to the service. If that
works, it gives the times of the line, of the service's sidecar and of the
service, each beside its usual value.

Without an argument, it tries all ports of "reach". For another caller, give
-as and a token with agent:write and that service's identity. The exit code
is 2 if a call fails.

At a hub, -datacenter lets the servers of an untrusted site try their calls.`,
    examples: ['', 'stock', '15432', '-as=web api.west', '-datacenter=shop'],
    parameters: '[NAME[.DATACENTER] | PORT]',
    flags: [
      { name: 'as', kind: 'string', help: 'Name of the caller; by default that of `reach`.' },
      ...AGENT_FLAGS,
      SITE_FLAG,
      serverFlag('all'),
    ],
    json: CALLS,
    run: (flags, terminal) =>
      siteOf({ flags }) === undefined && !flags.has('node')
        ? asHost(disk, tryOnHost)(flags, terminal)
        : withAgentOrSite(disk, tryInSite)(flags, terminal),
  };
}

async function tryOnHost(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  return tryAll(api, [await readHost(api, '', flags)], flags, terminal);
}

/** Without `-node`, each server tries its own ports. A call without a port is tried by one, if possible by a host of its caller. */
async function tryInSite(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const named = flags.string('node');
  const { servers, others } = named ? { servers: [named], others: [] } : await listSiteNodes(api);
  const hosts: Host[] = [];
  for (const node of servers)
    hosts.push(await readHost(inSite(api, api.datacenter ?? '', node), node, flags));
  terminal.err(describeUnasked('Not tried from', others));
  const withPorts = hosts.filter(({ calls }) => calls.some((call) => 'Kind' in call));
  const hasCaller = ({ calls, callers }: Host) =>
    Number(calls.some(({ As }) => callers.includes(As)));
  const able = hosts
    .filter(({ calls }) => calls.length > 0)
    .sort((a, b) => hasCaller(b) - hasCaller(a));
  return tryAll(api, withPorts.length > 0 ? withPorts : able.slice(0, 1), flags, terminal);
}

interface Host {
  readonly api: AgentApi;
  /** Empty for the agent of the command. */
  readonly node: string;
  /** The names under which its ports call. */
  readonly callers: readonly string[];
  readonly calls: ReturnType<typeof callsOf>;
}

async function readHost(api: AgentApi, node: string, flags: Flags): Promise<Host> {
  if (flags.rest.length > 1) throw new UsageError('Give one name or port.');
  const reached = await sidecarsOf(api, 'reach');
  return { api, node, callers: reached.map(({ As }) => As), calls: callsOf(reached, flags) };
}

async function tryAll(api: AgentApi, hosts: readonly Host[], flags: Flags, terminal: Terminal) {
  const all = hosts.flatMap((host) => host.calls.map((call) => ({ host, call })));
  if (all.length === 0) {
    throw new CommandError(
      'No port of "reach" makes such a call. Name the service, and its caller with -as.',
    );
  }
  const tried = [];
  const judged = all.some(({ call }) => 'Kind' in call) ? await declaredCalls(api) : [];
  for (const { host, call } of all) {
    // The readers of a site may ask only with this, and it must come before the others.
    const existing = host.node !== '' && host.callers.includes(call.As);
    const asked = { existing, service: call.Service, as: call.As, in: call.Datacenter };
    const hops = (await host.api.read('GET /v1/agent/troubleshoot/{service}', asked)) ?? [];
    const failed = hops.find(({ OK }) => !OK);
    const ends = { Source: call.As, Service: call.Service, Place: call.Datacenter };
    const { Cause = '' } = problemOfCall(judged ?? [], ends) ?? {};
    const Works = failed === undefined;
    tried.push({ ...call, Node: host.node, Works, Hops: hops, Problem: Cause });
    if (wantsJson(flags)) continue;
    const slow = hops.filter(({ Slow }) => Slow);
    const but =
      slow.length > 0 ? `, but ${printable(slow.map(({ Slow }) => Slow).join(', and '))}` : '';
    const verdict = failed ? `fails at the ${failed.Hop}` : `works${but}`;
    const caller = host.node === '' ? call.As : `${call.As} on ${host.node}`;
    terminal.out(`The call from ${caller} to ${targetText(call)} ${verdict}.\n`);
    const rows = hops.map(({ OK, Slow, Hop, Text }) => [
      OK ? (Slow ? '  SLOW' : '  ok') : '  FAILS',
      Hop,
      Text,
    ]);
    terminal.out(`${columns(rows)}\n`);
    for (const { Remedy } of failed ? [failed] : slow)
      terminal.out(`Remedy: ${printable(Remedy)}\n`);
    if (Cause !== '' && Cause !== failed?.Text)
      terminal.out(`In the status: ${printable(Cause)}\n`);
  }
  if (wantsJson(flags)) printJson(terminal, CALLS, tried);
  return tried.every(({ Works }) => Works) ? 0 : CALL_FAILS;
}

function callsOf(reached: Awaited<ReturnType<typeof sidecarsOf>>, flags: Flags) {
  const [which] = flags.rest;
  const As = flags.string('as');
  const found = reached.filter(
    (one) =>
      one.Service !== ALL_SERVICES &&
      (As ?? one.As) === one.As &&
      (which === undefined ||
        [`${one.Port}`, placeArgument(one), placeOf(one), one.Service, targetText(one)].includes(
          which,
        )),
  );
  if (found.length > 0) return found;
  const called = calledName(which ?? '');
  const callerOf = (name: string) => reached.find(({ Service }) => Service === name)?.As;
  const caller = As ?? callerOf(called.Service) ?? callerOf(ALL_SERVICES);
  return which !== undefined && caller !== undefined ? [{ As: caller, ...called }] : [];
}

/** `troubleshoot call`: the agent tries a call, and this prints its hops. */

import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { problemOfCall } from '../../model/federation/declared-calls.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi } from '../agent-api.ts';
import { declaredCalls } from '../call-problems.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError, UsageError } from '../command.ts';
import { jsonForm, printJson, wantsJson } from '../json-output.ts';
import { asHost, calledName, sidecarsOf, targetText } from '../own-sidecars.ts';

const CALL_FAILS = 2;

const CALLS = jsonForm('A list with one object for each call.', {
  As: 'The caller.',
  Service: 'The service that it calls.',
  Datacenter: 'The datacenter that it names; empty for the nearest.',
  Works: 'Whether all hops pass.',
  Hops: 'The hops in their order, each with Hop, OK, Text and Remedy.',
  Problem: 'What `mobius status` says would stop this call of `reach`; empty if nothing.',
});

export function troubleshootCallCommand(disk: Disk): Command {
  return {
    path: ['troubleshoot', 'call'],
    does: 'reads',
    everyday: { to: 'Find out why a call fails' },
    synonyms: ['trace', 'ping', 'test'],
    synopsis: 'Names the hop at which a call of a service fails, with a remedy',
    explanation: `
Run it on the host of the caller. It checks the certificate, the catalog, the
intention and the gateway, and opens one connection to the service.

Without an argument, it tries all ports of "reach". For another caller, give
-as and a token with agent:write and that service's identity. The exit code
is 2 if a call fails.`,
    examples: ['', 'stock', '15432', '-as=web api.west'],
    parameters: '[NAME[.DATACENTER] | PORT]',
    flags: [
      { name: 'as', kind: 'string', help: 'Name of the caller; by default that of `reach`.' },
      ...AGENT_FLAGS,
    ],
    json: CALLS,
    run: asHost(disk, async (api, flags, terminal) => {
      const tried = [];
      const calls = await callsOf(api, flags);
      const judged = calls.some((call) => 'Kind' in call) ? await declaredCalls(api) : [];
      for (const call of calls) {
        const asked = { service: call.Service, as: call.As, in: call.Datacenter };
        const hops = (await api.read('GET /v1/agent/troubleshoot/{service}', asked)) ?? [];
        const failed = hops.find(({ OK }) => !OK);
        const ends = { Source: call.As, Service: call.Service, Place: call.Datacenter };
        const { Cause = '' } = problemOfCall(judged ?? [], ends) ?? {};
        tried.push({ ...call, Works: failed === undefined, Hops: hops, Problem: Cause });
        if (wantsJson(flags)) continue;
        const verdict = failed ? `fails at the ${failed.Hop}` : 'works';
        terminal.out(`The call from ${call.As} to ${targetText(call)} ${verdict}.\n`);
        const rows = hops.map(({ OK, Hop, Text }) => [OK ? '  ok' : '  FAILS', Hop, Text]);
        terminal.out(`${columns(rows)}\n`);
        if (failed !== undefined) terminal.out(`Remedy: ${printable(failed.Remedy)}\n`);
        if (Cause !== '' && Cause !== failed?.Text)
          terminal.out(`In the status: ${printable(Cause)}\n`);
      }
      if (wantsJson(flags)) printJson(terminal, CALLS, tried);
      return tried.every(({ Works }) => Works) ? 0 : CALL_FAILS;
    }),
  };
}

async function callsOf(api: AgentApi, flags: Flags) {
  const [which, ...more] = flags.rest;
  if (more.length > 0) throw new UsageError('Give one name or port.');
  const As = flags.string('as');
  const reached = await sidecarsOf(api, 'reach');
  const found = reached.filter(
    (one) =>
      (As ?? one.As) === one.As &&
      [undefined, `${one.Port}`, one.Service, targetText(one)].includes(which),
  );
  if (found.length > 0) return found;
  const called = calledName(which ?? '');
  const caller = As ?? reached.find(({ Service }) => Service === called.Service)?.As;
  if (which !== undefined && caller !== undefined) return [{ As: caller, ...called }];
  throw new CommandError(
    'No port of "reach" makes such a call. Name the service, and its caller with -as.',
  );
}

/** The command `permit`, which lets a client agent use the name of a service in `expose` and `reach`. */

import { mobius } from '../../base/shell/command.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { CALLERS_MAY_STAY, hostUseOf } from '../../model/acl/host-access.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi } from '../agent-api.ts';
import { meansAll } from '../all-datacenters.ts';
import { CHANGED, nothingToRemove, ONLY_SHOWN } from '../changes.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError } from '../command.ts';
import { formatted, jsonForm } from '../json-output.ts';
import { judged, look } from '../look.ts';
import { type Reported, reportingAsHost } from '../own-sidecars.ts';
import {
  ADDS_REMOVES_OR_LISTS,
  ALLOW,
  callersChange,
  callersOf,
  describeKeptCallers,
  modeOf,
  removeFlag,
  report,
  reportUnfinished,
  watchCallers,
  withCallers,
} from '../service-commands.ts';

const PERMITS = jsonForm('A list of all permits, or of the one that was given or removed.', {
  Datacenter: 'Datacenter of the node; empty after a change in that of the agent.',
  Node: 'Name of the client agent.',
  Service: 'The name that it may use.',
  Policy: 'The policy that grants it; empty after -remove.',
});

export function permitCommand(disk: Disk): Command {
  return {
    path: ['permit'],
    does: ADDS_REMOVES_OR_LISTS,
    withdraws: (flags) => flags.bool('remove'),
    undo: { by: 'permit', how: 'with or without -remove' },
    twin: { name: 'intention create', which: 'allows or denies calls' },
    synopsis: 'Lets a client agent expose a service, and call as that service',
    group: 'Calls',
    explanation: `
Run it on a server, or with acl:write. The host NODE can then use the name
NAME with "expose" and "reach -as", and fetches the token for it by itself.
It cannot decide who calls NAME: give that here with -allow. Without
arguments, lists the permits.`,
    examples: ['-allow=till app-1 stock', '-datacenter=shop app-2 till', '-remove app-1 stock'],
    parameters: '[NODE NAME]',
    argumentKind: 'several',
    flags: [
      ALLOW,
      {
        name: 'datacenter',
        kind: 'string',
        help: 'Datacenter of NODE; by default that of the agent, and "all" for the list.',
      },
      removeFlag('Take the name from the host, and delete its token.'),
      ...AGENT_FLAGS,
    ],
    json: PERMITS,
    run: reportingAsHost(disk, permit),
  };
}

async function permit(api: AgentApi, flags: Flags): Promise<Reported> {
  const mode = modeOf(flags, 'allow', ['NODE', 'NAME'], ['NODE', 'NAME']);
  if (mode === 'list') return { text: await listPermits(api, flags), ...ONLY_SHOWN };
  const [node = '', service = ''] = flags.rest;
  const changed = (Policy: string, text: string): string => {
    const Datacenter = flags.string('datacenter') ?? '';
    return formatted(flags, PERMITS, [{ Datacenter, Node: node, Service: service, Policy }], text);
  };
  if (mode === 'remove') {
    const describeLoss = await watchCallers(api, service, CHANGED);
    const text = changed(
      '',
      `${node} may no longer use the name ${service}, and its token is deleted.`,
    );
    const outcome = await api
      .read('DELETE /v1/operator/permits', { node, service })
      .catch(readStayingCallers);
    if (outcome === false) {
      const refusal = new CommandError(`${node} has no permit for ${service} in this datacenter.`);
      return { ...nothingToRemove(flags, refusal), text: formatted(flags, PERMITS, [], '') };
    }
    if (outcome === true) {
      const effect = (await describeLoss()) + (await describeKeptCallers(api, service));
      return { text, effect, ...CHANGED };
    }
    const again = { remove: true, 'if-exists': true, datacenter: flags.string('datacenter') };
    return { text, ...reportUnfinished(outcome.why, mobius('permit', again, node, service)) };
  }
  const callers = callersOf(flags);
  const before = await look<readonly { readonly Name: string }[] | null>(api, '/v1/acl/policies');
  const ofCallers = await callersChange(api, flags, service);
  const describeEffect = await watchCallers(api, service, ofCallers);
  const { Policy } = await api.read('PUT /v1/operator/permits', {
    ...{ node, service },
    allow: callers.join(','),
  });
  const intentions = callers.map((name) => ['Intention', `${name} => ${service}`] as const);
  const text = report(
    `${node} may now expose ${service}, and call as ${service}.`,
    [['Policy', Policy], ...intentions],
    [],
  );
  const own = judged(before, (all) => ({ changed: !all?.some(({ Name }) => Name === Policy) }));
  return {
    text: changed(Policy, text),
    effect: await describeEffect(),
    ...withCallers(own, ofCallers),
  };
}

/** The permit is gone in spite of this error, and the command goes on to report that. */
function readStayingCallers(error: unknown): { readonly why: string } {
  if (!(error instanceof UnexpectedStatusError && error.body.startsWith(CALLERS_MAY_STAY)))
    throw error;
  return { why: error.body.slice(CALLERS_MAY_STAY.length) };
}

async function listPermits(api: AgentApi, flags: Flags): Promise<string> {
  const named = flags.string('datacenter');
  const only = (await meansAll(api, named ?? '')) ? undefined : named;
  const rows = ((await api.read('GET /v1/acl/policies', { dc: only })) ?? [])
    .flatMap(({ Description, Name }) => {
      const use = hostUseOf(Description);
      const isListed = use?.Service && (only === undefined || use.Datacenter === only);
      return isListed ? [[use.Datacenter, use.Node, use.Service, Name]] : [];
    })
    .sort((a, b) => (a.join(' ') < b.join(' ') ? -1 : 1));
  const all = rows.map(([Datacenter, Node, Service, Policy]) => ({
    Datacenter,
    Node,
    Service,
    Policy,
  }));
  const table = columns([['Datacenter', 'Node', 'Service', 'Policy'], ...rows]);
  return formatted(flags, PERMITS, all, rows.length > 0 ? table : 'No host has a permit.');
}

/** `federation members` and `federation expel`. */

import type { FlagSpec } from '../../config/flag-syntax.ts';
import type { RecordedNode } from '../../model/federation/membership.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, attempt, withAgentApi } from '../agent-api.ts';
import { ANY_DATACENTER, printListing, readInDatacenters, tableOf } from '../all-datacenters.ts';
import { type Command, UsageError } from '../command.ts';
import { expel } from '../federation-change/expel.ts';
import { OUTCOME, withOutcome } from '../federation-change/outcome.ts';
import { jsonForm } from '../json-output.ts';

const COMMON_FLAGS: readonly FlagSpec[] = [
  { name: 'datacenter', kind: 'string', help: 'Datacenter to ask; by default that of the agent.' },
  ...AGENT_FLAGS,
];

const MEMBERS = jsonForm('A list with one object for each node.', {
  Node: 'Name of the node.',
  Role: 'server or client.',
  State: 'member, expelled or unrecorded.',
  Key: 'Digest of its public key.',
  Since: 'When it became a member or was expelled, in RFC 3339.',
});

export function memberCommands(world: World): readonly Command[] {
  return [
    {
      path: ['federation', 'members'],
      does: 'reads',
      synonyms: ['hosts'],
      twin: { name: 'members', which: 'shows which nodes are alive' },
      synopsis: 'Lists the members of a datacenter, and the nodes that it has expelled',
      explanation: `
A node is "unrecorded" until it and its leader run a release that has this
command, or if "mobius start" has not set it up.`,
      examples: ['-datacenter=west', '-datacenter=all'],
      parameters: '',
      flags: [ANY_DATACENTER, ...AGENT_FLAGS],
      json: MEMBERS,
      run: withAgentApi(world.disk, async (api, flags, terminal) => {
        const read = await attempt('Error listing the members', () =>
          readInDatacenters<readonly RecordedNode[]>(api, flags, 'operator/federation/members', {}),
        );
        const table = tableOf(read, ['Node', 'Role', 'State', 'Since'], (one) => [
          ...[one.Node, one.Role, one.State, one.Since || '-'],
        ]);
        return printListing({ flags, terminal }, read, MEMBERS, table);
      }),
    },
    {
      path: ['federation', 'expel'],
      does: 'removes',
      withdraws: () => true,
      undo: { never: 'the host needs a new invitation and an empty data directory' },
      synonyms: ['kick', 'evict', 'ban'],
      synopsis: 'Removes a server or a client agent, alive or off, and keeps it out',
      explanation: `
Prints its plan and asks. The node leaves raft, gossip and the catalog, and
loses its tokens. All datacenters refuse it from then on, under any name. This
cannot be undone, but an empty directory can be invited under the same name.

The plan says which secrets the host still knows, and the command offers to
replace them, as "mobius federation rotate" does.`,
      examples: ['-plan east-2', 'east-2', '-yes -rotate -datacenter=west app-1'],
      parameters: 'NODE',
      flags: [
        { name: 'plan', kind: 'bool', help: 'Only print what would change.' },
        { name: 'yes', kind: 'bool', help: 'Do not ask.' },
        { name: 'rotate', kind: 'bool', help: 'Then replace the secrets that its host knows.' },
        {
          name: 'force',
          kind: 'bool',
          help: 'Also if it has the only gateway, or unrecorded nodes are shut out with it.',
        },
        ...COMMON_FLAGS,
      ],
      json: OUTCOME,
      run: (flags, terminal) => {
        const [name, ...more] = flags.rest.map((word) => word.toLowerCase());
        if (!name || more.length > 0) throw new UsageError('Name one node.');
        return withAgentApi(world.disk, (api) =>
          withOutcome(flags, terminal, (noting) =>
            expel({
              api,
              clock: world.clock,
              disk: world.disk,
              flags,
              name,
              verb: 'expel',
              ...noting,
            }),
          ),
        )(flags, terminal);
      },
    },
  ];
}

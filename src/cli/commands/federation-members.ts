/** `federation members` and `federation expel`. */

import { printable } from '../../base/text/printable.ts';
import type { FlagSpec } from '../../config/flag-syntax.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, attempt, withAgentApi } from '../agent-api.ts';
import { columns } from '../columns.ts';
import { type Command, UsageError } from '../command.ts';
import { expel } from '../federation-change/expel.ts';

const COMMON_FLAGS: readonly FlagSpec[] = [
  { name: 'datacenter', kind: 'string', help: 'Datacenter to ask; by default that of the agent.' },
  ...AGENT_FLAGS,
];

export function memberCommands(world: World): readonly Command[] {
  return [
    {
      path: ['federation', 'members'],
      synopsis: 'Lists the members of a datacenter, and the nodes that it has expelled',
      explanation: `
A node is "unrecorded" until it and its leader run a release that has this
command, or if "mobius start" has not set it up.`,
      examples: ['-datacenter=west'],
      parameters: '',
      flags: COMMON_FLAGS,
      run: withAgentApi(world.disk, async (api, _, terminal) => {
        const nodes = await attempt('Error listing the members', () =>
          api.read('GET /v1/operator/federation/members'),
        );
        const rows = nodes.map(({ Node, Role, State, Since }) =>
          [Node, Role, State, Since || '-'].map(printable),
        );
        terminal.out(`${columns([['Node', 'Role', 'State', 'Since'], ...rows])}\n`);
        return 0;
      }),
    },
    {
      path: ['federation', 'expel'],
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
        { name: 'force', kind: 'bool', help: 'Also if unrecorded nodes are shut out with it.' },
        ...COMMON_FLAGS,
      ],
      run: (flags, terminal) => {
        const [name, ...more] = flags.rest.map((word) => word.toLowerCase());
        if (!name || more.length > 0) throw new UsageError('Name one node.');
        return withAgentApi(world.disk, async (api) => {
          const session = { api, clock: world.clock, disk: world.disk, flags, terminal, name };
          await expel({ ...session, verb: 'expel' });
          return 0;
        })(flags, terminal);
      },
    },
  ];
}

/** `federation promote`, `federation remove` and `federation admit`. */

import type { FlagSpec } from '../../config/flag-syntax.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, withAgentApi } from '../agent-api.ts';
import { type Command, UsageError } from '../command.ts';
import type { Session } from '../federation-change/session.ts';
import { admit, promote, remove } from '../federation-change/verbs.ts';

const PLAN: FlagSpec = { name: 'plan', kind: 'bool', help: 'Only print what would change.' };
const YES: FlagSpec = { name: 'yes', kind: 'bool', help: 'Do not ask.' };

export function federationChangeCommands(world: World): readonly Command[] {
  const command = (
    verb: Session['verb'],
    synopsis: string,
    own: readonly FlagSpec[],
    work: (session: Session) => Promise<void>,
  ): Command => ({
    path: ['federation', verb],
    synopsis,
    parameters: 'DATACENTER',
    flags: [...own, ...AGENT_FLAGS],
    run: (flags, terminal) => {
      const [name, ...more] = flags.rest.map((word) => word.toLowerCase());
      if (!name || more.length > 0) throw new UsageError('Name one datacenter.');
      return withAgentApi(world.disk, async (api) => {
        await work({ api, clock: world.clock, flags, terminal, verb, name });
        return 0;
      })(flags, terminal);
    },
  });
  return [
    command(
      'promote',
      'Makes another datacenter the primary',
      [PLAN, YES, { name: 'force', kind: 'bool', help: 'The primary is lost: do without it.' }],
      promote,
    ),
    command(
      'remove',
      'Removes a datacenter, alive or dead, and keeps it out',
      [
        PLAN,
        YES,
        { name: 'delete-tokens', kind: 'bool', help: 'Delete the tokens that were made for it.' },
        { name: 'replace-gossip-key', kind: 'bool', help: 'Then replace the key in all pools.' },
      ],
      (session) => remove(session, world.random),
    ),
    command('admit', 'Lets a removed datacenter join again', [PLAN], admit),
  ];
}

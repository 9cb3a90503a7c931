/** `federation promote`, `remove`, `admit` and `accept-revert`. */

import type { FlagSpec } from '../../config/flag-syntax.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, withAgentApi } from '../agent-api.ts';
import { type Change, type ChangingCommand, type Command, UsageError } from '../command.ts';
import { OUTCOME, withOutcome } from '../federation-change/outcome.ts';
import type { Session } from '../federation-change/session.ts';
import { acceptRevert, admit, promote, remove } from '../federation-change/verbs.ts';

export const PLAN: FlagSpec = { name: 'plan', kind: 'bool', help: 'Only print what would change.' };
export const YES: FlagSpec = { name: 'yes', kind: 'bool', help: 'Do not ask.' };

export function federationChangeCommands(world: World): readonly Command[] {
  const command = (
    verb: Session['verb'],
    help: Pick<
      ChangingCommand,
      'does' | 'undo' | 'synonyms' | 'synopsis' | 'explanation' | 'examples'
    >,
    own: readonly FlagSpec[],
    work: (session: Session) => Promise<Change>,
  ): Command => ({
    path: ['federation', verb],
    ...help,
    withdraws: () => verb === 'remove',
    parameters: 'DATACENTER',
    flags: [...own, ...AGENT_FLAGS],
    json: OUTCOME,
    run: (flags, terminal) => {
      const [name, ...more] = flags.rest.map((word) => word.toLowerCase());
      if (!name || more.length > 0) throw new UsageError('Name one datacenter.');
      return withAgentApi(world.disk, (api) =>
        withOutcome(flags, terminal, (noting) =>
          work({ api, clock: world.clock, flags, verb, name, ...noting }),
        ),
      )(flags, terminal);
    },
  });
  return [
    command(
      'promote',
      {
        does: 'sets',
        undo: { by: 'federation promote', how: 'with the former primary' },
        synonyms: ['failover', 'primary'],
        synopsis: 'Makes another datacenter the primary',
        explanation: `
Prints its plan and asks. Writes of config entries and ACLs wait for at most
15 s while the new primary takes over. No file is edited, and nothing is
restarted.

Use -force only if the primary is lost: what the new one has not replicated
is then lost too.`,
        examples: ['-plan west', 'west', '-force west'],
      },
      [PLAN, YES, { name: 'force', kind: 'bool', help: 'The primary is lost: do without it.' }],
      promote,
    ),
    command(
      'remove',
      {
        does: 'removes',
        undo: { never: 'the place must be admitted or invited again' },
        synopsis: 'Removes a datacenter, alive or dead, and keeps it out',
        explanation: `
Prints its plan and asks. The datacenter may be alive or dead, but must not
be the primary. All others then ignore its gossip and refuse its calls.

It still knows the gossip key and all global tokens. The plan says how to end
each secret. "mobius federation admit" lets it join again.

An untrusted site loses its intentions, exports and shares, also in other
sites. -replace keeps them for a successor, such as that of a stolen computer.`,
        examples: ['north', '-yes -delete-tokens -replace-gossip-key north', '-replace shop'],
      },
      [
        PLAN,
        YES,
        { name: 'replace', kind: 'bool', help: 'Keep the grants of a site for its successor.' },
        { name: 'delete-tokens', kind: 'bool', help: 'Delete the tokens that were made for it.' },
        { name: 'replace-gossip-key', kind: 'bool', help: 'Then replace the key in all pools.' },
      ],
      (session) => remove(session, world.random),
    ),
    command(
      'admit',
      {
        // It takes back a removal.
        does: 'removes',
        undo: { by: 'federation remove' },
        synopsis: 'Lets a removed datacenter join again',
        examples: ['north'],
      },
      [
        PLAN,
        { ...YES, help: 'For scripts that give it to all these commands; this one never asks.' },
      ],
      admit,
    ),
    command(
      'accept-revert',
      {
        does: 'sets',
        undo: { never: 'the other datacenters give up what the reverted one has lost' },
        synopsis: 'Lets a datacenter or a site go on from an old image',
        explanation: `
A host that runs on an old image of its disk lacks changes that its neighbours
have seen. They then keep its later keys and backups, and "mobius status"
warns. To get the changes back, restore a backup instead.

This command gives them up, for all neighbours at once. It prints what would
be lost, and asks. For a hub, run it in the hub's federation, not in a site.
For a spoke whose tunnel is refused, run it on the host of that spoke.`,
        examples: ['-plan east', 'east'],
      },
      [PLAN, YES],
      acceptRevert,
    ),
  ];
}

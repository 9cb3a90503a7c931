/** `federation former-addresses` and `federation retire-address`: the end of the move of a hub. */

import { textOf } from '../../base/errors/text.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { printable } from '../../base/text/printable.ts';
import { listed } from '../../federation/problems/words.ts';
import { describeNeed, type FollowerState } from '../../model/federation/former-address.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, attempt, withAgentApi } from '../agent-api.ts';
import { CHANGED, nothingToRemove } from '../changes.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError, UsageError } from '../command.ts';
import { formatted, jsonForm } from '../json-output.ts';

const ADDRESSES = jsonForm('A list with one object for each former address.', {
  Address: 'The former address.',
  Node: 'The server whose gateway has left it.',
  MovedTo: 'The present address of that gateway.',
  Since: 'The time of the move, in RFC 3339.',
  Error: 'Why the gateway does not listen at the former address; absent if it does.',
  MayGo: 'Whether nobody needs the former address any more.',
  Followers:
    'Each site, datacenter, invitation and gateway that it concerns, with Name, Kind, State, NeedsFormer and Error.',
});

const STATES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    reaches: 'reaches it',
    stored: 'has it, but has not tried it',
    unreachable: 'cannot reach it',
    unconfirmed: 'has not learned it yet',
    invited: 'lacks it: use it soon, or invite again',
    unasked: 'learn it at a login or a call',
    publishes: 'still publishes the former one',
  } satisfies Record<FollowerState, string>),
);

const LIST = inSentence(mobius('federation former-addresses'));

export function formerAddressCommands(disk: Disk): readonly Command[] {
  return [listCommand(disk), retireCommand(disk)];
}

function tellLaptops(address: string): string {
  const login = inSentence(mobius('login', {}, address));
  return printable(`Tell people and guests: a laptop that no longer finds the hub needs ${login}.`);
}

function explainEarlierLeader(error: unknown): never {
  if (!isUnknownMethod(textOf(error))) throw error;
  throw new CommandError('The leader keeps no former addresses: it runs Consul.', { cause: error });
}

function listCommand(disk: Disk): Command {
  return {
    path: ['federation', 'former-addresses'],
    does: 'reads',
    synopsis: 'Shows who has followed the move of a gateway to another address',
    explanation: `
A gateway that is restarted with another -wan-address keeps its former address
open, and announces both. Each site and spoke then tries the new one. When all
have answered, "mobius federation retire-address" closes the former one.`,
    examples: [''],
    parameters: '',
    flags: AGENT_FLAGS,
    json: ADDRESSES,
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const all = await attempt('Error listing the former addresses', () =>
        api.read('GET /v1/operator/federation/former-addresses').catch(explainEarlierLeader),
      );
      const parts = all.flatMap(({ Address, Node, MovedTo, Error: error, MayGo, Followers }) => {
        const rows = (Followers ?? []).map(({ Name, Kind, State, Error: why }) =>
          [Name, Kind, `${STATES.get(State) ?? State}${why ? `: ${why}` : ''}`].map(printable),
        );
        const retire = inSentence(mobius('federation retire-address', {}, Address));
        const closed = error ? ` It cannot listen at the former address: ${error}.` : '';
        return [
          printable(`The gateway of ${Node} has moved from ${Address} to ${MovedTo}.${closed}`),
          ...(rows.length === 0 ? [] : [columns([['Name', 'Kind', 'New address'], ...rows])]),
          ...(Followers?.some(({ State }) => State === 'unasked') ? [tellLaptops(MovedTo)] : []),
          printable(MayGo ? `${Address} may go: run ${retire}.` : `${Address} is still needed.`),
        ];
      });
      const text = parts.join('\n\n') || 'No gateway has a former address.';
      terminal.out(`${formatted(flags, ADDRESSES, all, text)}\n`);
      return 0;
    }),
  };
}

function retireCommand(disk: Disk): Command {
  return {
    path: ['federation', 'retire-address'],
    does: 'removes',
    undo: {
      never: 'a place that knows only that address must be given the new one on its own host',
    },
    synopsis: 'Closes the former address of a gateway that has moved',
    explanation: `
The gateway closes the former port without a restart, and sites and spokes
forget the address. The command refuses while a place has not learned the new
address or cannot reach it, and while an open invitation has only the former.

The token needs operator = "write".`,
    examples: ['hq.example.com:8443'],
    parameters: 'HOST:PORT',
    flags: [
      ...AGENT_FLAGS,
      {
        name: 'force',
        kind: 'bool',
        help: 'Retire it although it is still needed. Those places may then need a login.',
      },
    ],
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const [address, more] = flags.rest;
      if (address === undefined || more !== undefined) {
        throw new UsageError('This command takes the former address of a gateway.');
      }
      const force = flags.bool('force');
      const { Known, Retired, Stranded, ForLaptops } = await attempt(
        'Error retiring the address',
        () =>
          api
            .read('PUT /v1/operator/federation/retire-address', { address, force })
            .catch(explainEarlierLeader),
      );
      if (!Known) {
        const text = `No gateway has the former address ${address}. ${LIST} lists them.`;
        return nothingToRemove(flags, new CommandError(text));
      }
      const behind = printable(listed((Stranded ?? []).map(describeNeed)));
      if (!Retired) {
        throw new CommandError(
          `${address} is still needed by ${behind}.\nRepeat this when ${LIST} says that it may go. With -force, a place that knows no other gateway stays offline until somebody logs in there.`,
        );
      }
      terminal.out(`Retired ${address}.\n`);
      if (ForLaptops) terminal.out(`${tellLaptops(ForLaptops)}\n`);
      if (behind !== '') {
        const tell = inSentence(mobius('federation set-address'));
        terminal.err(
          `Warning: it was needed by ${behind}. A place that stays offline needs ${tell} on one of its hosts.\n`,
        );
      }
      return CHANGED;
    }),
  };
}

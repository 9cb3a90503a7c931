/** `operator raft compare`: whether the servers hold the same data, and the repair of one that does not. */

import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import type { ComparedServer, DataComparison } from '../../model/cluster/comparison.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, withAgentApi } from '../agent-api.ts';
import { type Command, CommandError, type Terminal } from '../command.ts';
import {
  comparisonTable,
  describeState,
  differencesTable,
  requestComparison,
  requestRepair,
} from '../data-comparison.ts';
import { confirm } from '../effect/question.ts';
import { jsonForm, printJson, wantsJson } from '../json-output.ts';

const NAME = 'operator raft compare';
const DIFFERENT = 2;
const INCOMPLETE = 3;

const COMPARISON = jsonForm('Without -repair: one object.', {
  Result: 'equal, different, incomplete if a server was not compared, or alone.',
  HasMajority: 'Whether more than half of the servers have the data of the reference.',
  Servers:
    'For each server: Node, Leader, Repairable, State, the Tables that differ, and a Reason.',
  Differences: 'With -records, for each two servers: Between, Count and Records.',
});

export function compareCommand({ disk }: Pick<World, 'disk'>): Command {
  return {
    path: NAME.split(' '),
    undo: { never: '-repair replaces the data of that server by those of another' },
    does: {
      usually: 'acts',
      // The diagnosis token could not fetch the snapshot of a server of Consul.
      readsSecrets: (flags) => flags.string('repair') === undefined,
    },
    synopsis: 'Checks that all servers hold the same data, and repairs one',
    explanation: `
The exit code is 0 if the servers are equal, 2 if some differ, and 3 if one
could not be compared. The command needs operator:read. Listing records, and
comparing with a server of Consul, also need
acl:write.

With -repair, one server gets the data of the majority, while the datacenter
keeps running. The command shows what changes, and asks. The server keeps its
earlier data as a snapshot file. That needs operator:write and acl:write.`,
    examples: ['', '-records', '-repair=east-2', '-repair=east-1 -from=east-3'],
    parameters: '',
    flags: [
      { name: 'records', kind: 'bool', help: 'Also list the records that differ.' },
      { name: 'repair', kind: 'string', help: 'Replace the data of this server.' },
      {
        name: 'from',
        kind: 'string',
        help: 'With -repair: the server whose data are right. Required if the leader differs from the majority, or there is none.',
      },
      { name: 'plan', kind: 'bool', help: 'With -repair: only show what would change.' },
      { name: 'yes', kind: 'bool', help: 'With -repair: do not ask.' },
      ...AGENT_FLAGS,
    ],
    json: COMPARISON,
    run: withAgentApi(disk, (api, flags, terminal) => {
      const node = flags.string('repair');
      const session = { api, flags, terminal };
      if (node !== undefined) return repairServer(session, node);
      if (flags.string('from') !== undefined || flags.bool('plan') || flags.bool('yes')) {
        throw new CommandError('-from, -plan and -yes require -repair.');
      }
      return showComparison(session);
    }),
  };
}

interface Session {
  readonly api: AgentApi;
  readonly flags: Flags;
  readonly terminal: Terminal;
}

async function showComparison({ api, flags, terminal }: Session): Promise<number> {
  const comparison = await requestComparison(api, flags.bool('records') ? { records: 'true' } : {});
  const records = comparison.Differences.map(
    (one) => `Between ${printable(one.Between.join(' and '))}:\n${differencesTable(one)}`,
  );
  if (wantsJson(flags)) printJson(terminal, COMPARISON, comparison);
  else
    terminal.out([comparisonTable(comparison), ...records, `${conclude(comparison)}\n`].join('\n'));
  if (comparison.Result === 'different') return DIFFERENT;
  return ['equal', 'alone'].includes(comparison.Result) ? 0 : INCOMPLETE;
}

function conclude(comparison: DataComparison): string {
  const { Result, Servers } = comparison;
  if (Result === 'equal') return `All ${Servers.length} servers hold the same data.`;
  if (Result === 'alone') return 'There is no other server to compare with.';
  const odd = Servers.find(({ State }) => State === 'different');
  if (odd === undefined) return 'Not all servers were compared.';
  const repair = inSentence(mobius(NAME, { repair: odd.Node }));
  const remedy = odd.Repairable
    ? `Run ${repair}.`
    : `${printable(odd.Node)} runs Consul. Upgrade it to this release, and then run ${repair}.`;
  return `The servers hold different data. ${explainChoice(comparison) ?? remedy}`;
}

/** Why the operator must say whose data are right; `undefined` if leader and majority agree. */
function explainChoice({ HasMajority, Servers }: DataComparison): string | undefined {
  const isLeaderRight = Servers.some(({ Leader, State }) => Leader && State === 'reference');
  if (HasMajority && isLeaderRight) return undefined;
  const reason = HasMajority
    ? 'The leader, which has answered the clients, is not among the majority'
    : 'No majority is known to agree';
  const command = inSentence(mobius(NAME, { repair: blank('WRONG'), from: blank('RIGHT') }));
  return `${reason}, so choose which server is right: ${command}.`;
}

async function repairServer(session: Session, node: string): Promise<number> {
  const { api, flags, terminal } = session;
  if (wantsJson(flags)) throw new CommandError('-format=json cannot be used with -repair.');
  const from = flags.string('from') ?? chooseSource(await requestComparison(api), node)?.Node;
  const plan =
    from === undefined ? undefined : await requestRepair(api, { node, from, plan: 'true' });
  const target = printable(node);
  const source = printable(from ?? 'the majority');
  if (from === undefined || !plan?.Changes.Count) {
    terminal.out(`Nothing was changed: ${target} has the same data as ${source}.\n`);
    return 0;
  }
  terminal.out(`These records of ${target} become as they are on ${source}:\n`);
  terminal.out(`${differencesTable(plan.Changes)}\n`);
  if (flags.bool('plan')) return 0;
  await confirm(session, `Replace the data of ${target}?`);
  const { Kept } = await requestRepair(api, { node, from });
  const kept = Kept === '' ? '' : ` Its earlier data are in ${printable(Kept)} on its host.`;
  terminal.out(`${target} has the data of ${source} now.${kept}\n\n`);
  return showComparison(session);
}

/** The leader, if the majority agrees with it. `undefined` if the server needs no repair. */
function chooseSource(comparison: DataComparison, node: string): ComparedServer | undefined {
  const server = comparison.Servers.find(({ Node }) => Node.toLowerCase() === node.toLowerCase());
  if (server === undefined) {
    throw new CommandError(`This datacenter has no server ${JSON.stringify(node)}.`);
  }
  if (server.State === 'not compared') {
    throw new CommandError(`Nothing was changed: ${printable(node)} was ${describeState(server)}.`);
  }
  const choice = explainChoice(comparison);
  if (choice !== undefined) throw new CommandError(`Nothing was changed. ${choice}`);
  return server.State === 'different' ? comparison.Servers.find(({ Leader }) => Leader) : undefined;
}

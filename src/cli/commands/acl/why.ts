/** `acl why`: shows which rule allows or denies a token's request, or which would allow it. */

import { printable } from '../../../base/text/printable.ts';
import type { Disk } from '../../../world/world.ts';
import { attempt, withAgentApi } from '../../agent-api.ts';
import { type Command, CommandError, UsageError } from '../../command.ts';
import { jsonForm } from '../../json-output.ts';
import {
  ACL_FLAGS,
  dataOf,
  flag,
  formatOf,
  indented,
  type Row,
  rowsIn,
  TOKENS,
  textIn,
  wholeId,
} from './objects.ts';

const VERBS = ['GET', 'PUT', 'POST', 'DELETE'];

export function whyCommand(disk: Disk): Command {
  return {
    path: ['acl', 'why'],
    does: 'reads secrets',
    synopsis: 'Explains why a token may or may not make a request',
    examples: ['PUT /v1/kv/shop/price'],
    parameters: '[GET|PUT|POST|DELETE] ROUTE|RPC-METHOD [NAME]',
    argumentKind: 'several',
    flags: [
      ...ACL_FLAGS,
      flag(
        'accessor-id',
        'string',
        'Token to explain; by default the one that the command is called with.',
      ),
      flag('data', 'string', 'Body of the request as text, as @file, or - for standard input.'),
    ],
    json: jsonForm('One object.', {
      Allowed: 'Whether the request would be answered.',
      AccessorID: 'ID of the token.',
      Description: 'Description of the token.',
      Reasons: 'Each Right with its Name, whether it is Allowed, Source, Rule and Remedy.',
      Unnamed: 'How many further rights are refused, on names that are not shown.',
    }),
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const format = formatOf(flags);
      const asked = questionOf(flags.rest);
      const accessor = flags.string('accessor-id') ?? '';
      const AccessorID =
        accessor === ''
          ? ''
          : await attempt('Error determining token ID', () => wholeId(api, TOKENS, accessor));
      const Body = await dataOf(flags.string('data') ?? '', disk, terminal);
      const answer = await attempt('Error asking about the token', async () => {
        const body = JSON.stringify({ ...asked, AccessorID, Body });
        return JSON.parse(
          (await api.send('POST /v1/internal/acl/why', {}, body)).toString(),
        ) as Row;
      });
      terminal.out(`${format === 'json' ? indented(answer) : prettyAnswer(answer)}\n`);
      return 0;
    }),
  };
}

/** Parses `PUT /v1/kv/ app/x`, `/v1/catalog/nodes` or `KVS.Get app/x`. */
function questionOf(args: readonly string[]): Row {
  const hasVerb = VERBS.includes(args[0] ?? '');
  const [target = '', name = '', ...more] = hasVerb ? args.slice(1) : args;
  if (target === '') throw new UsageError('Missing a route or an RPC method');
  if (more.length > 0) throw new CommandError(`Too many arguments: ${more.join(' ')}`);
  if (!target.startsWith('/')) return { Method: target, Name: name };
  return { Method: hasVerb ? args[0] : 'GET', Path: `${target}${encodeURI(name)}` };
}

function prettyAnswer(answer: Row): string {
  const description = printable(textIn(answer, 'Description'));
  const token = `token ${textIn(answer, 'AccessorID')}${description && ` (${description})`}`;
  const reasons = rowsIn(answer, 'Reasons');
  const unnamed = Number(answer['Unnamed']);
  const verdict = answer['Allowed'] !== true ? 'Refused' : 'Allowed';
  const lacks = reasons.some((one) => one['Allowed'] !== true) || unnamed > 0;
  const part = verdict === 'Allowed' && lacks ? ', but the answer lacks what is refused below' : '';
  const takesNone = reasons.length === 0 && unnamed === 0 ? '\n\n  It takes no right.' : '';
  const more = unnamed === 0 ? '' : `\n\n  and ${unnamed} more, on names that are not shown`;
  return `${verdict} to ${token}${part}.${takesNone}${reasons.map(prettyReason).join('')}${more}`;
}

function prettyReason(reason: Row): string {
  const [right, name] = [textIn(reason, 'Right'), textIn(reason, 'Name')];
  const isAllowed = reason['Allowed'] === true;
  const rule = textIn(reason, 'Rule');
  const by = `${textIn(reason, 'Source')}${rule === '' ? ', as no rule says anything' : `: ${rule}`}`;
  const isPlain = /^(acl|keyring|mesh|operator|peering):|-(all|any)$/.test(right);
  const lines = [
    `${isAllowed ? 'allowed' : 'refused'}  ${right}${isPlain ? '' : ` on ${JSON.stringify(name)}`}`,
    `    by   ${by}`,
    ...(isAllowed ? [] : [`    try  ${textIn(reason, 'Remedy')}`]),
  ];
  return `\n\n  ${lines.join('\n  ')}`;
}

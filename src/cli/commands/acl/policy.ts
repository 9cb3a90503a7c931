/** `acl policy …` */

import type { FlagSpec, Flags } from '../../../config/flag-syntax.ts';
import type { Disk } from '../../../world/world.ts';
import { type AgentApi, attempt } from '../../agent-api.ts';
import { type Command, UsageError } from '../../command.ts';
import { AHEAD } from '../../effect/denials.ts';
import { withLastingPipes } from '../../lasting-pipes.ts';
import { look } from '../../look.ts';
import { deleting, listing, printing, rewriteRow, updating } from './commands.ts';
import { foreseeDenials, idleWarnings, validDatacenters } from './idle-rules.ts';
import {
  dataOf,
  flag,
  formatOf,
  idByName,
  inset,
  lines,
  metaOf,
  noteFlag,
  POLICIES,
  type Row,
  readRow,
  type Shape,
  textIn,
  wholeId,
  writeRow,
} from './objects.ts';

const VALUES_AT = 14;

const head = (row: Row, show: 'meta' | 'plain'): readonly (readonly [string, string])[] => [
  ['Description', textIn(row, 'Description')],
  ['Datacenters', ((row['Datacenters'] ?? []) as readonly string[]).join(', ')],
  ...(show === 'meta' ? metaOf(row) : []),
];

export const POLICY_SHAPE: Shape = {
  fields: [
    ...['ID', 'Name', 'Description', 'Rules', 'Datacenters'],
    ...['Hash', 'CreateIndex', 'ModifyIndex'],
  ],
  pretty: (row, show) => {
    const names = ['ID', 'Name'].map((name) => [name, textIn(row, name)] as const);
    const text = lines([...names, ...head(row, show)], VALUES_AT);
    return `${text}Rules:\n${textIn(row, 'Rules')}`;
  },
  listed: (row, show) => {
    const pairs = [['ID', textIn(row, 'ID')] as const, ...head(row, show)];
    return `${textIn(row, 'Name')}:\n${inset(lines(pairs, VALUES_AT))}`;
  },
};
const LIST_SHAPE: Shape = {
  ...POLICY_SHAPE,
  fields: POLICY_SHAPE.fields.filter((name) => name !== 'Rules'),
};

const NAMED: readonly FlagSpec[] = [
  flag('id', 'string', 'ID of the policy, or its unique beginning.'),
  flag('name', 'string', 'Name of the policy.'),
];
const CONTENT: readonly FlagSpec[] = [
  noteFlag('description', 'What the policy is for.'),
  flag(
    'valid-datacenter',
    'list',
    'Datacenter in which the policy applies; by default all. Repeatable.',
  ),
  flag('rules', 'string', 'The rules as text, as @file, or - for standard input.'),
  AHEAD,
];

export function policyCommands(files: Disk): readonly Command[] {
  // The rules are read before the change, and for it.
  const disk = withLastingPipes(files);
  return [
    createCommand(disk),
    updateCommand(disk),
    printing(disk, POLICY_SHAPE, {
      path: ['acl', 'policy', 'read'],
      does: 'reads secrets',
      synopsis: 'Prints a policy with its rules',
      examples: ['-name=deploy'],
      flags: NAMED,
      run: async (api, flags) => {
        const id = await policyId(api, flags);
        const refusal = `Error reading policy ${JSON.stringify(id)}`;
        return attempt(refusal, () => readRow(api, `/v1/acl/policy/${encodeURIComponent(id)}`));
      },
    }),
    listing(disk, LIST_SHAPE, 'policy', {
      path: ['acl', 'policy', 'list'],
      synopsis: 'Lists the policies',
      examples: [''],
      route: POLICIES.list,
    }),
    deleting(disk, 'Policy', {
      path: ['acl', 'policy', 'delete'],
      list: POLICIES.list,
      isReplicated: true,
      loses: 'the history has its rules, but tokens and roles must be given a new policy again',
      synopsis: 'Deletes a policy; tokens and roles lose it',
      examples: ['-name=deploy'],
      flags: NAMED,
      run: async (api, flags) => policyId(api, flags),
    }),
  ];
}

async function policyId(api: AgentApi, flags: Flags): Promise<string> {
  const [id, name] = [flags.string('id') ?? '', flags.string('name') ?? ''];
  if (id === '' && name === '') {
    throw new UsageError('Must specify either the -id or -name parameters');
  }
  return attempt('Error determining policy ID', () =>
    id === '' ? idByName(api, POLICIES, name) : wholeId(api, POLICIES, id),
  );
}

function foreseeRules(disk: Disk, policy: 'new' | 'stored'): NonNullable<Command['foresee']> {
  return async (api, flags, terminal) => {
    const given = flags.string('rules');
    if (given === undefined || flags.bool(AHEAD.name)) return {};
    const failure = policy === 'new' ? 'Error loading rules' : 'Error loading data source';
    const rules = await attempt(failure, () => dataOf(given, disk, terminal));
    const seen = await foreseeDenials(api, rules);
    if (seen.doubt === undefined || policy === 'new') return seen;
    const id = flags.string('id');
    const key =
      id === undefined
        ? `name/${encodeURIComponent(flags.string('name') ?? '')}`
        : encodeURIComponent(id);
    const stored = await look<{ readonly Rules: string }>(api, `/v1/acl/policy/${key}`);
    return 'found' in stored ? foreseeDenials(api, rules, stored.found?.Rules) : seen;
  };
}

function createCommand(disk: Disk): Command {
  return printing(disk, POLICY_SHAPE, {
    path: ['acl', 'policy', 'create'],
    does: 'acts',
    undo: { by: 'acl policy delete' },
    synopsis: 'Creates a policy',
    explanation: `
A policy is a list of rules. It has no effect until a token or a role names
it, as in "mobius acl token create -policy-name=deploy". deploy.hcl could be:

    key_prefix "shop/" { policy = "write" }
    service "shop"     { policy = "write" }
    node_prefix ""     { policy = "read" }
    operator = "read"

"write" includes "read". If a refusal names 'agent:read' on "east-1", the rule
for it is agent "east-1" { policy = "read" }.`,
    examples: [
      '-name=deploy -rules=@deploy.hcl',
      '-name=readers -rules=\'key_prefix "" { policy = "read" }\'',
    ],
    flags: [flag('name', 'string', 'Name of the new policy. Required.'), ...CONTENT],
    foresee: foreseeRules(disk, 'new'),
    run: async (api, flags, terminal) => {
      const Name = flags.string('name') ?? '';
      if (Name === '') throw new UsageError("Missing require '-name' flag");
      formatOf(flags);
      const Rules = await attempt('Error loading rules', () =>
        dataOf(flags.string('rules') ?? '', disk, terminal),
      );
      const Description = flags.string('description') ?? '';
      const Datacenters = flags.has('valid-datacenter') ? validDatacenters(flags) : null;
      const policy = { Name, Description, Datacenters, Rules };
      const row = await attempt('Failed to create new policy', () =>
        writeRow(api, '/v1/acl/policy', policy),
      );
      terminal.err(await idleWarnings(api, flags));
      return row;
    },
  });
}

function updateCommand(disk: Disk): Command {
  return updating(disk, POLICY_SHAPE, {
    path: ['acl', 'policy', 'update'],
    synopsis: 'Changes the given settings of a policy',
    examples: ['-name=deploy -rules=@deploy.hcl'],
    flags: [
      ...NAMED,
      ...CONTENT,
      flag('no-merge', 'bool', 'Reset the settings of the policy that are not given.'),
    ],
    foresee: foreseeRules(disk, 'stored'),
    run: async (api, flags, terminal) => {
      const ID = await policyId(api, flags);
      formatOf(flags);
      const given = {
        ...(flags.has('name') && { Name: flags.string('name') }),
        ...(flags.has('description') && { Description: flags.string('description') }),
        ...(flags.has('valid-datacenter') && { Datacenters: validDatacenters(flags) }),
        ...(flags.has('rules') && {
          Rules: await attempt('Error loading data source', () =>
            dataOf(flags.string('rules') ?? '', disk, terminal),
          ),
        }),
      };
      const path = `/v1/acl/policy/${encodeURIComponent(ID)}`;
      const named = JSON.stringify(ID);
      const before = flags.bool('no-merge')
        ? {}
        : await attempt(`Error reading policy ${named}`, () => readRow(api, path));
      const update = await attempt(`Error updating policy ${named}`, () =>
        rewriteRow(api, path, { ...before, ...given, ID }),
      );
      terminal.err(await idleWarnings(api, flags));
      return update;
    },
  });
}

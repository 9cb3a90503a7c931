/** `acl role …` */

import type { FlagSpec, Flags } from '../../../config/flag-syntax.ts';
import type { Disk } from '../../../world/world.ts';
import { type AgentApi, attempt } from '../../agent-api.ts';
import { type Command, CommandError, UsageError } from '../../command.ts';
import { deleting, listing, printing, rewriteRow, updating } from './commands.ts';
import { IDENTITIES, type Links, linksIn, merged, POLICY_LINKS } from './links.ts';
import {
  flag,
  formatOf,
  idByName,
  inset,
  lines,
  linksOf,
  metaOf,
  noteFlag,
  ROLES,
  type Row,
  readOptional,
  required,
  type Shape,
  textIn,
  wholeId,
  writeRow,
} from './objects.ts';
import { CHANGED_TEMPLATES, NEW_TEMPLATES, templateField, VARIABLE } from './template-flags.ts';

const VALUES_AT = 14;

function body(row: Row, names: readonly string[], show: 'meta' | 'plain'): string {
  const pairs = names.map((name) => [name, textIn(row, name)] as const);
  const text = lines([...pairs, ...(show === 'meta' ? metaOf(row) : [])], VALUES_AT);
  return `${text}${linksOf(row)}`;
}

const SHAPE: Shape = {
  fields: [
    ...['ID', 'Name', 'Description', 'Policies?', 'ServiceIdentities?', 'NodeIdentities?'],
    ...['TemplatedPolicies?', 'Hash', 'CreateIndex', 'ModifyIndex'],
  ],
  pretty: (row, show) => body(row, ['ID', 'Name', 'Description'], show),
  listed: (row, show) =>
    `${textIn(row, 'Name')}:\n${inset(body(row, ['ID', 'Description'], show))}`,
};

const NAMED: readonly FlagSpec[] = [
  flag('id', 'string', 'ID of the role, or its unique beginning.'),
  flag('name', 'string', 'Name of the role.'),
];
const LINK_FLAGS = [...POLICY_LINKS, ...IDENTITIES];
const DESCRIPTION = noteFlag('description', 'What the role is for.');

export function roleCommands(disk: Disk): readonly Command[] {
  return [
    createCommand(disk),
    updateCommand(disk),
    printing(disk, SHAPE, {
      path: ['acl', 'role', 'read'],
      does: 'reads secrets',
      synopsis: 'Prints a role',
      examples: ['-name=developers'],
      flags: NAMED,
      run: namedRole,
    }),
    listing(disk, SHAPE, 'role', {
      path: ['acl', 'role', 'list'],
      synopsis: 'Lists the roles',
      examples: [''],
      route: ROLES.list,
    }),
    deleting(disk, 'Role', {
      path: ['acl', 'role', 'delete'],
      list: ROLES.list,
      isReplicated: true,
      loses: 'the history has its policies, but tokens must be given a new role again',
      synopsis: 'Deletes a role; tokens lose it',
      examples: ['-name=developers'],
      flags: NAMED,
      run: async (api, flags) => {
        const refusal = 'Must specify the -id or -name parameters';
        const given = required(flags, ['id', 'name'], refusal);
        const find = flags.string('id') ? wholeId : idByName;
        return attempt('Error determining role ID', () => find(api, ROLES, given));
      },
    }),
  ];
}

async function namedRole(api: AgentApi, flags: Flags): Promise<Row> {
  const refusal = 'Must specify either the -id or -name parameters';
  const given = required(flags, ['id', 'name'], refusal);
  const byId = (flags.string('id') ?? '') !== '';
  const key = byId
    ? await attempt('Error determining role ID', () => wholeId(api, ROLES, given))
    : given;
  const path = byId
    ? `/v1/acl/role/${encodeURIComponent(key)}`
    : `/v1/acl/role/name/${encodeURIComponent(key)}`;
  const named = JSON.stringify(key);
  const row = await attempt(`Error reading role ${named}`, () => readOptional(api, path));
  if (row === null) throw new CommandError(`Role not found with ${byId ? 'ID' : 'name'} ${named}`);
  return row;
}

function createCommand(disk: Disk): Command {
  return printing(disk, SHAPE, {
    path: ['acl', 'role', 'create'],
    does: 'acts',
    undo: { by: 'acl role delete' },
    synopsis: 'Creates a role: rights that many tokens share',
    examples: ['-name=developers -policy-name=readers'],
    flags: [
      flag('name', 'string', 'Name of the new role. Required.'),
      DESCRIPTION,
      ...LINK_FLAGS,
      ...NEW_TEMPLATES,
      VARIABLE,
    ],
    run: async (api, flags) => {
      const Name = flags.string('name') ?? '';
      if (Name === '') throw new UsageError("Missing require '-name' flag");
      if (![...LINK_FLAGS, ...NEW_TEMPLATES].some(({ name }) => flags.has(name))) {
        const names = '-policy-name, -policy-id, -service-identity, or -node-identity';
        throw new UsageError(`Cannot create a role without specifying ${names} at least once`);
      }
      formatOf(flags);
      const Description = flags.string('description') ?? '';
      const role = {
        Name,
        Description,
        ...(await linksIn(api, flags)),
        ...(await templateField(disk, flags)),
      };
      return attempt('Failed to create new role', () => writeRow(api, '/v1/acl/role', role));
    },
  });
}

function updateCommand(disk: Disk): Command {
  return updating(disk, SHAPE, {
    path: ['acl', 'role', 'update'],
    synopsis: 'Changes a role, and adds the given policies and identities to it',
    examples: ['-id=9b1d44e7 -policy-name=deploy'],
    flags: [
      flag('id', 'string', 'ID of the role, or its unique beginning. Required.'),
      flag('name', 'string', 'New name of the role.'),
      DESCRIPTION,
      ...LINK_FLAGS,
      ...CHANGED_TEMPLATES,
      flag('no-merge', 'bool', 'Reset the settings of the role that are not given.'),
    ],
    run: async (api, flags) => {
      const refusal = 'Cannot update a role without specifying the -id parameter';
      const given = required(flags, ['id'], refusal);
      formatOf(flags);
      const ID = await attempt('Error determining role ID', () => wholeId(api, ROLES, given));
      const path = `/v1/acl/role/${encodeURIComponent(ID)}`;
      const before = await attempt('Error when retrieving current role', () =>
        readOptional(api, path),
      );
      if (before === null) throw new CommandError(`Role not found with ID ${JSON.stringify(ID)}`);
      const templates = await templateField(disk, flags, flags.bool('no-merge') ? {} : before);
      return attempt(`Error updating role ${JSON.stringify(ID)}`, async () =>
        rewriteRow(api, path, { ...(await changed(api, flags, before)), ...templates, ID }),
      );
    },
  });
}

async function changed(api: AgentApi, flags: Flags, before: Row): Promise<Row> {
  const links = await linksIn(api, flags);
  const [Name, Description] = [flags.string('name') ?? '', flags.string('description') ?? ''];
  if (flags.bool('no-merge')) return { Name, Description, ...links };
  const added = Object.entries(links).map(([name, rows]) => [
    name,
    merged(before, name as keyof Links, rows),
  ]);
  return {
    ...before,
    ...(Name !== '' && { Name }),
    ...(Description !== '' && { Description }),
    ...Object.fromEntries(added),
  };
}

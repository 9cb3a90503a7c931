/** `acl role …` */

import type { FlagSpec, Flags } from '../../../config/flag-syntax.ts';
import type { Disk } from '../../../world/world.ts';
import { type AgentApi, attempt, withAgentApi } from '../../agent-api.ts';
import { type Command, CommandError, UsageError } from '../../command.ts';
import { IDENTITIES, type Links, linksIn, merged, POLICY_LINKS } from './links.ts';
import {
  ACL_FLAGS,
  deleteObject,
  FORMAT,
  flag,
  formatOf,
  idByName,
  inset,
  lines,
  linksOf,
  META,
  metaOf,
  printList,
  printOne,
  ROLES,
  type Row,
  readOptional,
  readRows,
  required,
  type Shape,
  textIn,
  wholeId,
  writeRow,
} from './objects.ts';

const VALUES_AT = 14;

function body(row: Row, names: readonly string[], show: 'meta' | 'plain'): string {
  const pairs = names.map((name) => [name, textIn(row, name)] as const);
  const text = lines([...pairs, ...(show === 'meta' ? metaOf(row) : [])], VALUES_AT);
  return `${text}${linksOf(row)}`;
}

const SHAPE: Shape = {
  fields: [
    ...['ID', 'Name', 'Description', 'Policies?', 'ServiceIdentities?', 'NodeIdentities?'],
    ...['Hash', 'CreateIndex', 'ModifyIndex'],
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
const DESCRIPTION = flag('description', 'string', 'What the role is for.');

export function roleCommands(disk: Disk): readonly Command[] {
  return [
    createCommand(disk),
    updateCommand(disk),
    {
      path: ['acl', 'role', 'read'],
      synopsis: 'Prints a role',
      parameters: '',
      flags: [...ACL_FLAGS, ...NAMED, META, FORMAT],
      run: withAgentApi(disk, async (api, flags, terminal) => {
        printOne(terminal, flags, SHAPE, await namedRole(api, flags));
        return 0;
      }),
    },
    {
      path: ['acl', 'role', 'list'],
      synopsis: 'Lists the roles',
      parameters: '',
      flags: [...ACL_FLAGS, META, FORMAT],
      run: withAgentApi(disk, async (api, flags, terminal) => {
        const refusal = 'Failed to retrieve the role list';
        printList(terminal, flags, SHAPE, await attempt(refusal, () => readRows(api, ROLES.list)));
        return 0;
      }),
    },
    {
      path: ['acl', 'role', 'delete'],
      synopsis: 'Deletes a role; tokens lose it',
      parameters: '',
      flags: [...ACL_FLAGS, ...NAMED],
      run: withAgentApi(disk, async (api, flags, terminal) => {
        const refusal = 'Must specify the -id or -name parameters';
        const given = required(flags, ['id', 'name'], refusal);
        const find = flags.string('id') ? wholeId : idByName;
        const id = await attempt('Error determining role ID', () => find(api, ROLES, given));
        const path = `/v1/acl/role/${id}`;
        return deleteObject(api, terminal, { kind: 'Role', key: id, path });
      }),
    },
  ];
}

async function namedRole(api: AgentApi, flags: Flags): Promise<Row> {
  const refusal = 'Must specify either the -id or -name parameters';
  const given = required(flags, ['id', 'name'], refusal);
  const byId = (flags.string('id') ?? '') !== '';
  const key = byId
    ? await attempt('Error determining role ID', () => wholeId(api, ROLES, given))
    : given;
  const path = byId ? `/v1/acl/role/${key}` : `/v1/acl/role/name/${encodeURIComponent(key)}`;
  const named = JSON.stringify(key);
  const row = await attempt(`Error reading role ${named}`, () => readOptional(api, path));
  if (row === null) throw new CommandError(`Role not found with ${byId ? 'ID' : 'name'} ${named}`);
  return row;
}

function createCommand(disk: Disk): Command {
  return {
    path: ['acl', 'role', 'create'],
    synopsis: 'Creates a role: rights that many tokens share',
    parameters: '',
    flags: [
      ...ACL_FLAGS,
      flag('name', 'string', 'Name of the new role. Required.'),
      DESCRIPTION,
      ...LINK_FLAGS,
      META,
      FORMAT,
    ],
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const Name = flags.string('name') ?? '';
      if (Name === '') throw new UsageError("Missing require '-name' flag");
      if (!LINK_FLAGS.some(({ name }) => flags.has(name))) {
        const names = '-policy-name, -policy-id, -service-identity, or -node-identity';
        throw new CommandError(`Cannot create a role without specifying ${names} at least once`);
      }
      formatOf(flags);
      const Description = flags.string('description') ?? '';
      const role = { Name, Description, ...(await linksIn(api, flags)) };
      const row = await attempt('Failed to create new role', () =>
        writeRow(api, '/v1/acl/role', role),
      );
      printOne(terminal, flags, SHAPE, row);
      return 0;
    }),
  };
}

function updateCommand(disk: Disk): Command {
  return {
    path: ['acl', 'role', 'update'],
    synopsis: 'Changes a role, and adds the given policies and identities to it',
    parameters: '',
    flags: [
      ...ACL_FLAGS,
      flag('id', 'string', 'ID of the role, or its unique beginning. Required.'),
      flag('name', 'string', 'New name of the role.'),
      DESCRIPTION,
      ...LINK_FLAGS,
      flag('no-merge', 'bool', 'Reset the settings of the role that are not given.'),
      META,
      FORMAT,
    ],
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const refusal = 'Cannot update a role without specifying the -id parameter';
      const given = required(flags, ['id'], refusal);
      formatOf(flags);
      const ID = await attempt('Error determining role ID', () => wholeId(api, ROLES, given));
      const path = `/v1/acl/role/${ID}`;
      const before = await attempt('Error when retrieving current role', () =>
        readOptional(api, path),
      );
      if (before === null) throw new CommandError(`Role not found with ID ${JSON.stringify(ID)}`);
      const row = await attempt(`Error updating role ${JSON.stringify(ID)}`, async () =>
        writeRow(api, path, { ...(await changed(api, flags, before)), ID }),
      );
      printOne(terminal, flags, SHAPE, row);
      return 0;
    }),
  };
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

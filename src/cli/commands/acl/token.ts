/** `acl token …` */

import type { FlagSpec, Flags } from '../../../config/flag-syntax.ts';
import type { Disk } from '../../../world/world.ts';
import { type AgentApi, attempt, withAgentApi } from '../../agent-api.ts';
import { type Command, CommandError, UsageError } from '../../command.ts';
import { deleting, listing, printing, rewriteRow, updating } from './commands.ts';
import { formOf } from './json-forms.ts';
import { IDENTITIES, type Links, linksIn, merged, POLICY_LINKS, ROLE_LINKS } from './links.ts';
import {
  ACL_FLAGS,
  flag,
  formatOf,
  lines,
  linksOf,
  META,
  metaOf,
  noteFlag,
  ordered,
  printOne,
  type Row,
  readRow,
  required,
  rowsIn,
  type Shape,
  TOKENS,
  textIn,
  wholeId,
  writeRow,
} from './objects.ts';
import { POLICY_SHAPE } from './policy.ts';
import { rightsText } from './rights.ts';
import { CHANGED_TEMPLATES, NEW_TEMPLATES, templateField, VARIABLE } from './template-flags.ts';

const VALUES_AT = 18;
const NOT_EXPANDED =
  'Cannot use both -expanded and -self. Instead, use -expanded and -accessor-id=<accessor id>.';
const LEGACY_NOW = "Can't use -upgrade-legacy on a non-legacy token";

/** Formats a time as Go prints it. */
function timeText(text: string): string {
  const [, date, time, zone = 'Z'] = /^([^T]*)T([\d:.]*)(Z|[+-]\d\d:\d\d)$/.exec(text) ?? [];
  if (date === undefined) return text;
  const offset = zone.replace(':', '');
  return `${date} ${time} ${zone === 'Z' ? '+0000 UTC' : `${offset} ${offset}`}`;
}

function facts(row: Row, more: readonly (readonly [string, string])[]): string {
  const said = (title: string, name: string): readonly (readonly [string, string])[] => {
    const value = textIn(row, name);
    return value === '' ? [] : [[title, name.endsWith('Time') ? timeText(value) : value]];
  };
  const pairs = [
    ['Description', textIn(row, 'Description')] as const,
    ['Local', textIn(row, 'Local')] as const,
    ...said('Auth Method', 'AuthMethod'),
    ...said('Create Time', 'CreateTime'),
    ...said('Expiration Time', 'ExpirationTime'),
    ...more,
  ];
  return lines(pairs, VALUES_AT);
}

function idsOf(row: Row): string {
  return lines(
    [...(row['Name'] ? ['Name'] : []), 'AccessorID', 'SecretID'].map((name) => [
      name,
      textIn(row, name),
    ]),
    VALUES_AT,
  );
}

const LINKS = [
  'Policies?',
  'Roles?',
  'ServiceIdentities?',
  'NodeIdentities?',
  'TemplatedPolicies?',
];

export const TOKEN_SHAPE: Shape = {
  fields: [
    ...['CreateIndex', 'ModifyIndex', 'Name?', 'AccessorID', 'SecretID', 'Description', ...LINKS],
    ...['Local', 'AuthMethod?', 'ExpirationTime?', 'CreateTime', 'Hash?', 'Rules?'],
  ],
  pretty: (row, show) => {
    const rules = textIn(row, 'Rules');
    const legacy = rules === '' ? '' : `Rules:\n${rules}\n`;
    const more = show === 'meta' ? metaOf(row) : [];
    return `${idsOf(row)}${facts(row, more)}${linksOf(row)}${legacy}`;
  },
  listed: (row, show) => {
    const legacy = ['Legacy', String(row['Legacy'] === true)] as const;
    const more = show === 'meta' ? metaOf(row) : [];
    return `${idsOf(row)}${facts(row, [legacy, ...more])}${linksOf(row)}`;
  },
  parted: '\n',
};
const LIST_SHAPE: Shape = {
  ...TOKEN_SHAPE,
  fields: [
    ...['CreateIndex', 'ModifyIndex', 'Name?', 'AccessorID', 'SecretID?', 'Description', ...LINKS],
    ...['Local', 'AuthMethod?', 'ExpirationTime?', 'CreateTime', 'Hash', 'Legacy'],
  ],
};

/** A token with the rules of all policies and roles that it links to. */
const EXPANDED_SHAPE: Shape = {
  ...TOKEN_SHAPE,
  fields: [
    ...['ExpandedPolicies', 'ExpandedRoles'],
    ...['NamespaceDefaultPolicyIDs', 'NamespaceDefaultRoleIDs'],
    ...['AgentACLDefaultPolicy', 'AgentACLDownPolicy', 'ResolvedByAgent'],
    ...TOKEN_SHAPE.fields,
  ],
  pretty: (row, show) =>
    `${idsOf(row)}${facts(row, show === 'meta' ? metaOf(row) : [])}${rightsText(row)}`,
};

function withWholePolicies(row: Row): Row {
  const policies = rowsIn(row, 'ExpandedPolicies').map((one) => ordered(POLICY_SHAPE, one));
  return { ...row, ExpandedPolicies: policies.length === 0 ? null : policies };
}

const NAMED: readonly FlagSpec[] = [
  flag('accessor-id', 'string', 'Accessor of the token, or its unique beginning.'),
  flag('id', 'string', 'Old name of -accessor-id.'),
];
const NAME = flag('name', 'string', 'Name of the token.');
const LINK_FLAGS = [...POLICY_LINKS, ...ROLE_LINKS, ...IDENTITIES];

async function tokenId(api: AgentApi, flags: Flags, refusal: string): Promise<string> {
  const given = required(flags, ['accessor-id', 'id'], refusal);
  return attempt('Error determining token ID', () => wholeId(api, TOKENS, given));
}

export function tokenCommands(disk: Disk): readonly Command[] {
  return [
    createCommand(disk),
    updateCommand(disk),
    readCommand(disk),
    {
      path: ['acl', 'token', 'clone'],
      does: 'acts',
      undo: { by: 'acl token delete' },
      synopsis: 'Creates a token with the rights of another one',
      examples: ['-accessor-id=3c7a10d2 -description="second host"'],
      parameters: '',
      flags: [...ACL_FLAGS, ...NAMED, noteFlag('description', 'Description of the new token.')],
      json: formOf(TOKEN_SHAPE),
      run: withAgentApi(disk, async (api, flags, terminal) => {
        const refusal = 'Cannot update a token without specifying the -id parameter';
        const id = await tokenId(api, flags, refusal);
        formatOf(flags);
        const given = { Description: flags.string('description') ?? '' };
        const row = await attempt('Error cloning token', () =>
          writeRow(api, `/v1/acl/token/${encodeURIComponent(id)}/clone`, given),
        );
        printOne(terminal, flags, TOKEN_SHAPE, row);
        return 0;
      }),
    },
    listing(disk, LIST_SHAPE, 'token', {
      path: ['acl', 'token', 'list'],
      synopsis: 'Lists the tokens; their secrets need the right to write ACLs',
      examples: [''],
      route: TOKENS.list,
      usual: { Legacy: false },
    }),
    deleting(disk, 'Token', {
      path: ['acl', 'token', 'delete'],
      list: TOKENS.list,
      isReplicated: true,
      loses: 'its holders need a new token',
      missing:
        'Nothing was changed: this datacenter has no token with that accessor ID, so the token that you mean may still work. ' +
        'Give its AccessorID, not its SecretID, and for a local token of another datacenter add -datacenter.',
      synopsis: 'Deletes a token, which stops working at once',
      examples: ['-accessor-id=3c7a10d2'],
      flags: NAMED,
      run: async (api, flags) => tokenId(api, flags, 'Must specify the -id parameter'),
    }),
  ];
}

function readCommand(disk: Disk): Command {
  return {
    path: ['acl', 'token', 'read'],
    does: 'reads secrets',
    synopsis: 'Prints a token with its secret',
    examples: ['-self', '-accessor-id=3c7a10d2 -expanded'],
    parameters: '',
    flags: [
      ...ACL_FLAGS,
      ...NAMED,
      flag('self', 'bool', 'Read the token that the command is called with.'),
      flag('expanded', 'bool', 'Also show the rules of its policies, roles and identities.'),
      META,
    ],
    json: formOf(TOKEN_SHAPE, 'One object. -expanded adds ExpandedPolicies and ExpandedRoles.'),
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const isSelf = flags.bool('self');
      const isExpanded = flags.bool('expanded');
      if (isSelf && isExpanded) throw new CommandError(NOT_EXPANDED);
      const id = isSelf ? 'self' : await tokenId(api, flags, 'Must specify the -id parameter');
      const refusal = `Error reading token${isSelf ? '' : ` ${JSON.stringify(id)}`}`;
      const query = isExpanded ? { expanded: 'true' } : {};
      const row = await attempt(refusal, () =>
        readRow(api, `/v1/acl/token/${encodeURIComponent(id)}`, query),
      );
      if (isExpanded) printOne(terminal, flags, EXPANDED_SHAPE, withWholePolicies(row));
      else printOne(terminal, flags, TOKEN_SHAPE, row);
      return 0;
    }),
  };
}

function createCommand(disk: Disk): Command {
  return printing(disk, TOKEN_SHAPE, {
    path: ['acl', 'token', 'create'],
    does: 'acts',
    undo: { by: 'acl token delete' },
    synonyms: ['tokens'],
    synopsis: 'Creates a token',
    explanation: `
Prints the SecretID, which programs send, and the AccessorID, which names the
token in other commands. Commands take the secret from CONSUL_HTTP_TOKEN, and
the HTTP API from the header X-Consul-Token.

A service identity may register that service and its sidecar, and read all
services and nodes. A node identity is for an agent. Other rights come from
policies: see "mobius acl policy create". Your own token needs acl = "write".`,
    examples: ['-service-identity=web', '-policy-name=deploy -expires-ttl=1h'],
    flags: [
      NAME,
      flag('accessor', 'string', 'Accessor ID of the token, a UUID; random by default.'),
      flag('secret', 'string', 'Secret of the token, a UUID; random by default.'),
      noteFlag('description', 'What the token is for.'),
      flag('local', 'bool', 'Make the token valid in this datacenter only.'),
      flag(
        'expires-ttl',
        'duration',
        'Lifetime of the token, 1m to 24h; by default it does not expire.',
      ),
      ...LINK_FLAGS,
      ...NEW_TEMPLATES,
      VARIABLE,
    ],
    run: async (api, flags) => {
      if (![...LINK_FLAGS, ...NEW_TEMPLATES].some(({ name }) => flags.has(name))) {
        const names = '-policy-name, -policy-id, -role-name, -role-id, -service-identity';
        const refusal = `Cannot create a token without specifying ${names}, or -node-identity`;
        throw new UsageError(`${refusal} at least once`);
      }
      formatOf(flags);
      const token = {
        AccessorID: flags.string('accessor') ?? '',
        SecretID: flags.string('secret') ?? '',
        Description: flags.string('description') ?? '',
        Local: flags.bool('local'),
        ...(flags.has('expires-ttl') && { ExpirationTTL: flags.string('expires-ttl') }),
        ...(flags.has('name') && { Name: flags.string('name') }),
        ...(await linksIn(api, flags)),
        ...(await templateField(disk, flags)),
      };
      return attempt('Failed to create new token', () => writeRow(api, '/v1/acl/token', token));
    },
  });
}

/** Flags with which new links are added to the token's links instead of replacing them. */
const MERGING: Readonly<Record<keyof Links, string>> = {
  Policies: 'merge-policies',
  Roles: 'merge-roles',
  ServiceIdentities: 'merge-service-identities',
  NodeIdentities: 'merge-node-identities',
};

function updateCommand(disk: Disk): Command {
  return updating(disk, TOKEN_SHAPE, {
    path: ['acl', 'token', 'update'],
    synopsis: 'Changes the given settings of a token',
    examples: ['-accessor-id=3c7a10d2 -append-policy-name=readers'],
    flags: [
      ...NAMED,
      noteFlag('description', 'What the token is for.'),
      ...LINK_FLAGS,
      ...LINK_FLAGS.map(({ name, kind }) =>
        flag(`append-${name}`, kind, `Like -${name}, but keeps the existing links.`),
      ),
      ...Object.values(MERGING).map((name) =>
        flag(name, 'bool', 'Keep the existing links of this kind, and add the given ones.'),
      ),
      NAME,
      ...CHANGED_TEMPLATES,
      flag('upgrade-legacy', 'bool', 'Replace the rules of a token made before Consul 1.4.'),
    ],
    run: async (api, flags) => {
      const refusal = 'Cannot update a token without specifying the -id parameter';
      const id = await tokenId(api, flags, refusal);
      formatOf(flags);
      const before = await attempt('Error when retrieving current token', () =>
        readRow(api, `/v1/acl/token/${encodeURIComponent(id)}`),
      );
      if (flags.bool('upgrade-legacy') && textIn(before, 'Rules') === '') {
        throw new CommandError(LEGACY_NOW);
      }
      const description = flags.string('description') ?? '';
      const token = {
        ...before,
        ...(flags.bool('upgrade-legacy') && { Rules: '' }),
        ...(description !== '' && { Description: description }),
        ...(flags.has('name') && { Name: flags.string('name') }),
        ...(await changedLinks(api, flags, before)),
        ...(await templateField(disk, flags, before)),
      };
      return attempt(`Failed to update token ${id}`, () =>
        rewriteRow(api, `/v1/acl/token/${encodeURIComponent(id)}`, token),
      );
    },
  });
}

async function changedLinks(api: AgentApi, flags: Flags, before: Row): Promise<Links> {
  const changed: Record<string, readonly Row[]> = {};
  for (const [name, links] of Object.entries(await linksIn(api, flags))) {
    const field = name as keyof Links;
    changed[field] = flags.bool(MERGING[field]) ? merged(before, field, links) : links;
  }
  for (const [name, links] of Object.entries(await linksIn(api, flags, 'append-'))) {
    const field = name as keyof Links;
    if (changed[field] !== undefined) {
      throw new CommandError(`Cannot both set and append ${field}: use one kind of flags`);
    }
    changed[field] = merged(before, field, links);
  }
  return changed;
}

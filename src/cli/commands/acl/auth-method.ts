/** `acl auth-method …` */

import { wholeJsonFault } from '../../../base/json/parse.ts';
import type { FlagSpec, Flags } from '../../../config/flag-syntax.ts';
import type { Disk } from '../../../world/world.ts';
import { type AgentApi, attempt } from '../../agent-api.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../../command.ts';
import { deleting, listing, printing, rewriteRow, updating } from './commands.ts';
import {
  dataOf,
  flag,
  formatOf,
  indented,
  inset,
  lines,
  metaOf,
  noteFlag,
  type Row,
  readOptional,
  required,
  type Shape,
  textIn,
  writeRow,
} from './objects.ts';

/** Fields in Consul's order. Those with a question mark are omitted if empty. */
function pairs(row: Row, names: readonly string[], show: 'meta' | 'plain') {
  const said = names.flatMap((given) => {
    const name = given.replace('?', '');
    const value = textIn(row, name);
    return value === '' && name !== given ? [] : [[name, value] as const];
  });
  return [...said, ...(show === 'meta' ? metaOf(row) : [])];
}

const SHAPE: Shape = {
  fields: [
    ...['MaxTokenTTL?', 'Name', 'Type', 'DisplayName?', 'Description?', 'TokenLocality?'],
    ...['TokenNameFormat?', 'Config', 'CreateIndex', 'ModifyIndex'],
  ],
  pretty: (row, show) => {
    const names = ['Name', 'Type', 'DisplayName?', 'Description', 'MaxTokenTTL?', 'TokenLocality?'];
    const format = row['TokenNameFormat']
      ? `TokenNameFormat: ${textIn(row, 'TokenNameFormat')}\n`
      : '';
    return `${lines(pairs(row, names, show), 15)}${format}Config:\n${indented(row['Config'] ?? null, 2)}`;
  },
  listed: (row, show) => {
    const names = ['Type', 'DisplayName?', 'Description'];
    return `${textIn(row, 'Name')}:\n${inset(lines(pairs(row, names, show), 14))}`;
  },
};
const LIST_SHAPE: Shape = {
  ...SHAPE,
  fields: SHAPE.fields.filter((name) => name !== 'Config'),
};

const NAME = flag('name', 'string', 'Name of the auth method. Required.');
/** Flags, and the setting that each one sets. */
const KUBERNETES: readonly (readonly [FlagSpec, string])[] = [
  [flag('kubernetes-host', 'string', 'Address of the API server of Kubernetes.'), 'Host'],
  [
    flag(
      'kubernetes-ca-cert',
      'string',
      'CA of the Kubernetes API server as PEM text, or as @file.',
    ),
    'CACert',
  ],
  [
    flag('kubernetes-service-account-jwt', 'string', 'Token that may review other tokens.'),
    'ServiceAccountJWT',
  ],
];
const CONTENT: readonly FlagSpec[] = [
  noteFlag('display-name', 'Name that is shown in place of the technical one.'),
  noteFlag('description', 'What the method is for.'),
  flag('max-token-ttl', 'duration', 'Lifetime of the tokens that a login creates.'),
  flag(
    'token-locality',
    'string',
    'Kind of tokens that a login creates: local (default) or global.',
  ),
  noteFlag('token-name-format', 'Template for the names of the tokens that a login creates.'),
  flag('config', 'string', 'Settings of the method as JSON, as @file, or - for standard input.'),
  ...KUBERNETES.map(([spec]) => spec),
];

export function authMethodCommands(disk: Disk): readonly Command[] {
  const path = (name: string): string => `/v1/acl/auth-method/${encodeURIComponent(name)}`;
  return [
    createCommand(disk),
    updateCommand(disk, path),
    printing(disk, SHAPE, {
      path: ['acl', 'auth-method', 'read'],
      does: 'reads secrets',
      synopsis: 'Prints an auth method with its settings',
      examples: ['-name=ci'],
      flags: [NAME],
      run: async (api, flags) => {
        const name = required(flags, ['name'], 'Must specify the -name parameter');
        const refusal = `Error reading auth method ${JSON.stringify(name)}`;
        const row = await attempt(refusal, () => readOptional(api, path(name)));
        if (row === null) throw unknown(name);
        return row;
      },
    }),
    listing(disk, LIST_SHAPE, 'auth method', {
      path: ['acl', 'auth-method', 'list'],
      synopsis: 'Lists the auth methods',
      examples: [''],
      route: '/v1/acl/auth-methods',
    }),
    deleting(disk, 'Auth method', {
      path: ['acl', 'auth-method', 'delete'],
      list: '/v1/acl/auth-methods',
      isReplicated: false,
      loses: 'its binding rules and the tokens of its logins are deleted with it',
      synopsis: 'Deletes an auth method with its binding rules and tokens',
      examples: ['-name=ci'],
      flags: [NAME],
      run: async (_, flags) => required(flags, ['name'], 'Must specify the -name parameter'),
    }),
  ];
}

function unknown(name: string): CommandError {
  return new CommandError(`Auth method not found with name ${JSON.stringify(name)}`);
}

function createCommand(disk: Disk): Command {
  return printing(disk, SHAPE, {
    path: ['acl', 'auth-method', 'create'],
    does: 'acts',
    undo: { by: 'acl auth-method delete' },
    synopsis: 'Creates an auth method, which exchanges a JWT for an ACL token',
    examples: ['-name=ci -type=jwt -config=@ci.json'],
    flags: [
      flag('type', 'string', 'Type of the method: jwt or kubernetes. Required.'),
      NAME,
      ...CONTENT,
    ],
    run: async (api, flags, terminal) => {
      for (const name of ['type', 'name']) {
        if (!flags.string(name)) throw new UsageError(`Missing required '-${name}' flag`);
      }
      formatOf(flags);
      const Type = flags.string('type') ?? '';
      const Config = await config(flags, disk, terminal);
      if (Type === 'kubernetes') requireSettings(Config);
      const method = { Type, Name: flags.string('name'), ...said(flags), Config };
      return attempt('Failed to create new auth method', () =>
        writeRow(api, '/v1/acl/auth-method', method),
      );
    },
  });
}

function updateCommand(disk: Disk, path: (name: string) => string): Command {
  return updating(disk, SHAPE, {
    path: ['acl', 'auth-method', 'update'],
    synopsis: 'Changes the given settings of an auth method',
    examples: ['-name=ci -max-token-ttl=1h'],
    flags: [
      NAME,
      ...CONTENT,
      flag('no-merge', 'bool', 'Reset the settings of the method that are not given.'),
    ],
    run: async (api, flags, terminal) => {
      const refusal = 'Cannot update an auth method without specifying the -name parameter';
      const name = required(flags, ['name'], refusal);
      formatOf(flags);
      const before = await current(api, path(name));
      if (before === null) throw unknown(name);
      const { Name, Type } = before;
      const settings = await config(flags, disk, terminal);
      const isWhole = flags.has('config');
      const Config = isWhole ? settings : { ...(before['Config'] as Row), ...settings };
      if (flags.bool('no-merge') && Type === 'kubernetes') requireSettings(settings);
      const method = flags.bool('no-merge')
        ? { Name, Type, ...said(flags), Config: settings }
        : { ...before, ...said(flags), Config };
      return attempt(`Error updating auth method ${JSON.stringify(name)}`, () =>
        rewriteRow(api, path(name), method),
      );
    },
  });
}

function current(api: AgentApi, path: string): Promise<Row | null> {
  return attempt('Error when retrieving current auth method', () => readOptional(api, path));
}

/** The fields set by flags. */
function said(flags: Flags): Row {
  const fields = {
    DisplayName: flags.string('display-name'),
    Description: flags.string('description'),
    MaxTokenTTL: flags.string('max-token-ttl'),
    TokenLocality: flags.string('token-locality'),
    TokenNameFormat: flags.string('token-name-format'),
  };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => Boolean(value)));
}

/** Reads the settings from `-config` or from the flags for Kubernetes. */
async function config(flags: Flags, disk: Disk, terminal: Terminal): Promise<Row> {
  const given = KUBERNETES.filter(([{ name }]) => Boolean(flags.string(name)));
  const whole = flags.string('config') ?? '';
  if (whole === '') {
    const settings = given.map(async ([{ name }, field]) => {
      const text = flags.string(name) ?? '';
      if (field !== 'CACert') return [field, text];
      const refusal = `Invalid '-${name}' value`;
      return [field, await attempt(refusal, () => dataOf(text, disk, terminal))];
    });
    return Object.fromEntries(await Promise.all(settings)) as Row;
  }
  if (given.length > 0) {
    throw new CommandError("Cannot use command line arguments with '-config' flags");
  }
  const text = await attempt('Error loading configuration file', () =>
    dataOf(whole, disk, terminal),
  );
  const cause = wholeJsonFault(text);
  if (cause === undefined) return JSON.parse(text) as Row;
  const fault = cause.message.replace(/^(unexpected )?EOF$/, 'unexpected end of JSON input');
  throw new CommandError(`Error parsing JSON configuration file: ${fault}`, { cause });
}

function requireSettings(given: Row): void {
  for (const [{ name }, field] of KUBERNETES) {
    if (!given[field]) throw new CommandError(`Missing required '-${name}' flag`);
  }
}

// The commands that the web page offers for copying, run by a real shell against a server.

import { execFile } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { base64Of } from '../../../src/api/page/app/editor/bytes.ts';
import { deleteCommand, writeCommand } from '../../../src/api/page/app/views/access/commands.ts';
import {
  type AclKind,
  type AclObject,
  AUTH_METHODS,
  BINDING_RULES,
  idOf,
  POLICIES,
  pathOf,
  ROLES,
  type Settings,
  settingsIn,
  settingsText,
  TOKENS,
} from '../../../src/api/page/app/views/access/objects.ts';
import {
  deleteEntryCommand,
  writeEntryCommand,
} from '../../../src/api/page/app/views/config/commands.ts';
import { entryText, settingsOf } from '../../../src/api/page/app/views/config/entry-text.ts';
import { stepsCommand } from '../../../src/api/page/app/views/keys/commands.ts';
import { pairsOf } from '../../../src/api/page/app/views/keys/pairs.ts';
import { moving, writing } from '../../../src/api/page/app/views/keys/plan.ts';
import { AclServer } from '../acl-server.ts';
import { BUNDLE, temporaryFolder } from '../program.ts';

/** A shell that expands any part of this text changes it, or leaves a file. */
const ODD = `it's "$HOME" \`touch made\` $(touch made) * ! \\ ; ä`;

const folder = temporaryFolder();
let server: AclServer;
let root: string;

beforeAll(async () => {
  server = await AclServer.start({ maker: 'mobius', consul: '', subnet: 1, folder: folder.path });
  root = JSON.parse((await server.ask('PUT', '/v1/acl/bootstrap')).text).SecretID;
});

afterAll(async () => {
  await server.stop();
  const files = readdirSync(folder.path);
  folder.remove();
  expect(files).not.toContain('made');
});

async function run(commands: string): Promise<void> {
  const env = {
    ...process.env,
    CONSUL_HTTP_ADDR: `${server.address}:8500`,
    CONSUL_HTTP_TOKEN: root,
  };
  const script = `mobius() { '${process.execPath}' '${BUNDLE}' "$@"; }\n${commands}`;
  await promisify(execFile)('sh', ['-c', script], { env, cwd: folder.path });
}

const read = async (path: string) => (await server.ask('GET', path, root)).text;
const allPairs = async () => pairsOf(await read('/v1/kv/?recurse'));

it('keys and values arrive byte for byte, and a move stops before it would lose one', async () => {
  const entries = [
    { key: '-dash', value: base64Of('-cas'), flags: '18446744073709551615' },
    { key: 'a//\u202efile', value: base64Of('@made'), flags: '0' },
    { key: 'at', value: base64Of('@made'), flags: '0' },
    {
      key: 'binary',
      value: base64Of(Uint8Array.from({ length: 3000 }, (_, at) => at)),
      flags: '0',
    },
    { key: ODD, value: base64Of(`${ODD}\n\n`), flags: '0' },
  ];
  await run(stepsCommand(writing('dc1', entries, [])));
  const pairs = await allPairs();
  expect(pairs).toMatchObject(entries);

  const from = { datacenter: 'dc1', path: '-dash', pairs: pairs.slice(0, 1) };
  const onto = (path: string) => stepsCommand(moving(from, { datacenter: 'dc1', path, pairs: [] }));
  await expect(run(onto('binary'))).rejects.toThrow('CAS failed');
  expect(await allPairs()).toEqual(pairs);
  await run(onto('z'));
  expect(await allPairs()).toMatchObject([...entries.slice(1), { ...entries[0], key: 'z' }]);
});

it('a config entry is written only at its index, and deleted', async () => {
  const entry = { Kind: 'service-defaults', Name: 'web', Meta: { note: `${ODD} \${x}` } };
  const write = writeEntryCommand(entryText(entry, 'hcl'), 0);
  await run(write);
  const stored = JSON.parse(await read('/v1/config/service-defaults/web'));
  expect(settingsOf(stored)).toEqual(entry);
  await expect(run(write)).rejects.toThrow('not updated');
  await run(deleteEntryCommand(stored));
  expect(await read('/v1/config/service-defaults')).toBe('[]');
});

it('each kind of ACL object is created and changed as shown', async () => {
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const keys = [publicKey.export({ type: 'spki', format: 'pem' })];
  const Config = JSON.stringify({ JWTValidationPubKeys: keys }, null, 2);
  const Policies = [{ Name: 'p' }];
  const ServiceIdentities = [{ ServiceName: 'web', Datacenters: ['dc1', 'dc2'] }];
  const cases: readonly (readonly [AclKind, Settings, Settings])[] = [
    [
      POLICIES,
      { Name: 'p', Rules: '/*\nEOF\n*/', Datacenters: ['dc1'] },
      { Rules: '\tacl = "read"', Datacenters: [] },
    ],
    [ROLES, { Name: 'r', Policies, ServiceIdentities }, { Policies: [] }],
    // No command removes the last policy of a token, so this change is a request with curl.
    [
      TOKENS,
      { Policies, Roles: [{ Name: 'r' }], Local: true, ExpirationTTL: '' },
      { Policies: [] },
    ],
    [AUTH_METHODS, { Name: 'm', Type: 'jwt', Config }, { DisplayName: 'M' }],
    [BINDING_RULES, { AuthMethod: 'm', BindType: 'service', BindName: 'web' }, { BindName: 'api' }],
  ];
  const find = async (kind: AclKind): Promise<AclObject | undefined> => {
    const all: readonly AclObject[] = JSON.parse(await read(`/v1/acl/${kind.many}`));
    const found = all.find(({ Description }) => Description === ODD);
    return found && JSON.parse(await read(pathOf(kind, idOf(kind, found))));
  };
  let id = '';
  for (const [kind, first, change] of cases) {
    let stored: AclObject | undefined;
    for (const settings of [first, { ...first, ...change }]) {
      const draft = { ...settings, Description: ODD };
      await run(writeCommand(kind, 'dc1', stored ?? null, draft));
      stored = await find(kind);
      expect(stored && settingsText(kind, settingsIn(kind, stored))).toBe(
        settingsText(kind, draft),
      );
    }
    id = stored?.ID ?? '';
  }
  await run(deleteCommand(BINDING_RULES, 'dc1', id));
  expect(await find(BINDING_RULES)).toBeUndefined();
});

// The dialogs that change keys, intentions, config entries and ACLs. Keys are in west, so that a command must name their datacenter.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { visit } from '../browser.ts';
import { chooseFile, confirm, press, pressAt, write } from '../editing.ts';
import type { DialogCase, DialogLab } from './lab.ts';

/** For fewer keys, the page shows one command for each in place of one for all. */
const MANY = ['a', 'b', 'c', 'd/e'];

/** A folder, and a key whose name begins like it. */
async function putKeys(lab: DialogLab, name: string): Promise<void> {
  for (const key of MANY) await lab.ask('PUT', `kv/${name}/f/${key}?dc=west&flags=7`, key);
  await lab.ask('PUT', `kv/${name}/fig?dc=west`, 'neighbour');
}

async function readKeys(lab: DialogLab, name: string) {
  const read = async (dc: string) =>
    (await lab.list(`kv/${name}?recurse&dc=${dc}`, name)).map(
      ({ Key, Value, Flags }) => `${dc} ${Key} ${atob(String(Value))} ${Flags}`,
    );
  return [...(await read('hub')), ...(await read('west'))];
}

const keys = { prepare: putKeys, read: readKeys };
const having = (row: unknown) => expect.arrayContaining([row]);
const lacking = (row: unknown) => expect.not.arrayContaining([row]);
const withFields = (fields: object) => having(expect.objectContaining(fields));

function transfer(verb: 'Copy' | 'Move', to: string): DialogCase {
  return {
    ...{ ...keys, title: `${verb} to ${to}`, verb, leaves: having(`hub NAME/${to}/d/e d/e 7`) },
    async open(page, name) {
      await pressAt(page, `keys/${name}/f/?dc=west`, verb);
      await page.getByLabel('To datacenter').selectOption('hub');
      await page.getByLabel('To path').fill(`${name}/${to}`);
      await confirm(page, 'Review');
    },
  };
}

const fileOf = (name: string) =>
  JSON.stringify(MANY.map((key) => ({ key: `${name}/${key}`, flags: 3, value: btoa('new') })));

async function intend(lab: DialogLab, name: string, ...sources: readonly string[]): Promise<void> {
  for (const SourceName of sources) {
    const one = { SourceName, DestinationName: name, Action: 'allow', Description: 'first' };
    await lab.ask('POST', 'connect/intentions', { ...one, Meta: { ticket: 'OPS-12' } });
  }
}

const intentions = {
  prepare: (lab: DialogLab, name: string) => intend(lab, name, 'billing', 'web'),
  read: (lab: DialogLab, name: string) => lab.list('connect/intentions', name),
};

const entries = {
  prepare: (lab: DialogLab, Name: string) =>
    lab.ask('PUT', 'config', { Kind: 'service-defaults', Name, Meta: { owner: 'shop' } }),
  read: (lab: DialogLab, name: string) => lab.list('config/service-defaults', name),
};

async function addPolicy(lab: DialogLab, Name: string): Promise<void> {
  await lab.ask('PUT', 'acl/policy', {
    Name,
    Description: 'first',
    Rules: 'operator = "read"',
    Datacenters: ['west'],
  });
}

async function addToken(lab: DialogLab, name: string): Promise<void> {
  await addPolicy(lab, name);
  const links = { Policies: [{ Name: name }], ServiceIdentities: [{ ServiceName: 'web' }] };
  await lab.ask('PUT', 'acl/token', { Description: name, ExpirationTTL: '1h', ...links });
}

async function readAcls(lab: DialogLab, name: string) {
  const policy = await lab.ask('GET', `acl/policy/name/${name}`);
  const lists = ['acl/tokens', 'acl/roles'].map((path) => lab.list(path, name));
  return [...(policy ? [policy] : []), ...(await Promise.all(lists)).flat()];
}

export const DATA_DIALOGS = {
  'save-key': [
    {
      ...{
        ...keys,
        title: 'keeps its flags',
        verb: 'Save',
        leaves: having("west NAME/f/a it's $new 7"),
      },
      async open(page, name) {
        await pressAt(page, `keys/${name}/f/a?dc=west`, 'Edit');
        await write(page, "it's $new");
        await press(page, 'Review');
      },
    },
  ],
  'delete-key': [
    {
      ...{ ...keys, title: 'one key', verb: 'Delete', leaves: lacking('west NAME/f/a a 7') },
      open: (page, name) => pressAt(page, `keys/${name}/f/a?dc=west`, 'Delete'),
    },
  ],
  'delete-folder': [
    {
      ...{ ...keys, title: 'a folder', verb: 'Delete', leaves: ['west NAME/fig neighbour 0'] },
      open: (page, name) => pressAt(page, `keys/${name}/f/?dc=west`, 'Delete', 'Review'),
    },
  ],
  'copy-or-move-keys': [transfer('Copy', 'f'), transfer('Move', 'g')],
  'copy-differences': [
    {
      ...{ ...keys, title: 'to the hub', verb: 'Copy', leaves: having('hub NAME/f/d/e d/e 7') },
      async open(page, name) {
        await visit(page, `keys/${name}/f/?dc=west&compare=hub`);
        await page.getByRole('button', { name: /all.* to hub/i }).click();
      },
    },
  ],
  'import-keys': [
    {
      ...{
        ...keys,
        title: 'below a prefix',
        verb: 'Import',
        leaves: having('west NAME/NAME/d/e new 3'),
      },
      async open(page, name, lab) {
        writeFileSync(join(lab.hub.folder, 'keys.json'), fileOf(name));
        await pressAt(page, 'keys/?dc=west', 'Import');
        await chooseFile(page, 'keys.json', Buffer.from(fileOf(name)));
        await page.getByText('keys.json').waitFor();
        await page.getByLabel('Prefix').fill(name);
        await confirm(page, 'Review');
      },
    },
  ],
  'undo-keys': [
    {
      ...{ ...keys, title: 'a deletion', verb: 'Undo', leaves: having('west NAME/f/d/e d/e 7') },
      async open(page, name) {
        await pressAt(page, `keys/${name}/f/?dc=west`, 'Delete', 'Review');
        await confirm(page, 'Delete');
        await press(page, 'Undo');
      },
    },
  ],
  'undo-history': [
    {
      ...{
        title: 'by force',
        verb: 'Put it back',
        asks: true,
        read: readKeys,
        leaves: ['west NAME old 0'],
      },
      async prepare(lab, name) {
        for (const value of ['old', 'mistake', 'newest'])
          await lab.ask('PUT', `kv/${name}?dc=west`, value);
      },
      async open(page, name) {
        await visit(page, `history?kind=key&name=${name}&dc=west`);
        const undos = page.getByRole('button', { name: `Undo: key ${name}` });
        await undos.nth(2).waitFor();
        await undos.nth(1).click();
        await page.getByLabel('Force it').check();
        await page.getByText('1 put back').waitFor();
      },
    },
    {
      ...{
        title: 'a folder at a time',
        verb: 'Put it back',
        asks: true,
        read: readKeys,
        leaves: having('west NAME/f/d/e d/e 7'),
      },
      async prepare(lab, name) {
        await putKeys(lab, name);
        // The dialog takes whole seconds, and one must lie between the writes and their deletion.
        await pause(1_100);
        lab.pasted = new Date(Date.now() - new Date().getTimezoneOffset() * 60_000).toISOString();
        await lab.ask('DELETE', `kv/${name}/?recurse&dc=west`);
      },
      async open(page, name, lab) {
        await pressAt(page, `history?kind=key&q=${name}/f/&dc=west`, 'Put these keys back…');
        await page.getByLabel('As they were at').fill(lab.pasted.slice(0, 19).replace(/:00$/, ''));
        await page.getByText('4 put back').waitFor();
      },
    },
  ],
  'save-intention': [
    {
      ...{
        ...intentions,
        title: 'a new one',
        verb: 'Create',
        leaves: withFields({ SourceName: 'till', Description: 'second' }),
      },
      async open(page, name) {
        await visit(page, `intentions/create?from=till&to=${name}`);
        await page.getByLabel('Description').fill('second');
        await press(page, 'Review');
      },
    },
    {
      ...{ ...intentions, title: 'a changed one', verb: 'Save' },
      leaves: withFields({ SourceName: 'web', Description: 'second', Meta: { ticket: 'OPS-12' } }),
      async open(page, name) {
        await pressAt(page, `intentions/web/${name}`, 'Edit');
        await page.getByLabel('Description').fill('second');
        await press(page, 'Review');
      },
    },
  ],
  'allow-call': [
    {
      ...{
        ...intentions,
        title: 'beside others',
        verb: 'Allow this call',
        leaves: withFields({ SourceName: 'till', Action: 'allow' }),
      },
      async prepare(lab, name) {
        await intend(lab, name, 'billing');
        const proxy = {
          DestinationServiceName: 'till',
          Upstreams: [{ DestinationName: name, LocalBindPort: 9000 }],
        };
        const Service = {
          Kind: 'connect-proxy',
          Service: 'till-sidecar-proxy',
          Port: 21_000,
          Proxy: proxy,
        };
        await lab.ask('PUT', 'catalog/register', { Node: 'till', Address: '192.0.2.1', Service });
      },
      async open(page, name) {
        await pressAt(page, 'calls', `till to ${name}: denied`);
        await page.getByLabel('Difference').waitFor();
      },
    },
  ],
  'delete-intention': [
    {
      ...{
        ...intentions,
        title: 'beside another',
        verb: 'Delete',
        leaves: [{ SourceName: 'billing', Meta: { ticket: 'OPS-12' } }],
      },
      open: (page, name) => pressAt(page, `intentions/web/${name}`, 'Delete'),
    },
  ],
  'save-entry': [
    {
      ...{ ...entries, title: 'a changed one', verb: 'Save', leaves: [{ Protocol: 'http' }] },
      async open(page, name) {
        await pressAt(page, `config/service-defaults/${name}`, 'Edit');
        await write(page, `Kind = "service-defaults"\nName = "${name}"\nProtocol = "http"`);
        await press(page, 'Review');
      },
    },
  ],
  'delete-entry': [
    {
      ...{ ...entries, title: 'service defaults', verb: 'Delete', leaves: [] },
      open: (page, name) => pressAt(page, `config/service-defaults/${name}`, 'Delete'),
    },
  ],
  'save-acl-object': [
    {
      ...{ title: 'a changed policy', verb: 'Save', prepare: addPolicy, read: readAcls },
      leaves: [
        { Rules: expect.stringContaining('mesh'), Description: 'first', Datacenters: ['west'] },
      ],
      async open(page, name) {
        await pressAt(page, 'access/policies', name, 'Edit');
        await write(page, 'mesh = "read"');
        await press(page, 'Review');
      },
    },
    {
      ...{
        title: 'a new token',
        verb: 'Create',
        prepare: addPolicy,
        read: readAcls,
        leaves: withFields({ Description: 'NAME' }),
      },
      async open(page, name) {
        await visit(page, 'access/tokens/create');
        await page.getByLabel('Description').fill(name);
        await page.getByLabel('Policies').fill(name);
        await page.getByLabel('Service identities').fill('web:west');
        await page.getByLabel('Expires after').fill('1h');
        await press(page, 'Review');
      },
    },
    {
      ...{
        title: 'a changed token',
        verb: 'Save',
        prepare: addToken,
        read: readAcls,
        leaves: withFields({ Description: 'NAME again' }),
      },
      async open(page, name) {
        await pressAt(page, `access/tokens?q=${name}`, name, 'Edit');
        await page.getByLabel('Description').fill(`${name} again`);
        await press(page, 'Review');
      },
    },
  ],
  'delete-acl-object': [
    {
      ...{
        title: 'a token',
        verb: 'Delete',
        prepare: addToken,
        read: readAcls,
        leaves: [{ Name: 'NAME' }],
      },
      open: (page, name) => pressAt(page, `access/tokens?q=${name}`, name, 'Delete'),
    },
  ],
} satisfies Readonly<Record<string, readonly DialogCase[]>>;

/** Goal: `intention …` has the same output and exit codes as recorded from Consul 1.9.1. */

import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { intentionCommands } from '../../src/cli/commands/intention.ts';
import { datacenterEndingNote } from '../../src/cli/datacenter-endings.ts';
import { mistakeIn } from '../../src/cli/misspelled-services.ts';
import { RpcRegistry } from '../../src/rpc/server/registry.ts';
import { type BoxedServer, startBoxedServer } from '../replay/in-process.ts';
import { asRecorded, readRecordedRun, runLine } from '../support/agents/terminal.ts';
import { createFolderDisk, type FolderDisk } from '../support/world/folder-disk.ts';

let server: BoxedServer;
let disk: FolderDisk;
beforeAll(async () => {
  server = await startBoxedServer();
  disk = await createFolderDisk();
});
afterAll(async () => {
  await server.close();
  await disk.destroy();
});

const run = (line: string) =>
  runLine(intentionCommands(disk), line, { CONSUL_HTTP_ADDR: server.target.baseUrl });

/** Replaces IDs and times, which differ in each run. */
function shape(text: string): string {
  return text
    .replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/, '<id>')
    .replace(/\w+day, \d\d-\w{3}-\d\d \d\d:\d\d:\d\d [A-Z]+/, '<time>');
}

it.each([
  'intention-create',
  'intention-create-deny',
  'intention-create-exists',
  'intention-check',
  'intention-check-denied',
  'intention-get',
  'intention-get-missing',
  'intention-match',
  'intention-delete',
  'intention-delete-missing',
])('%s', async (name) => {
  const recorded = readRecordedRun(name);
  const seen = asRecorded(await run(recorded.command));
  expect({ ...seen, stdout: shape(seen.stdout) }).toEqual({
    exit: recorded.exit,
    stdout: shape(recorded.stdout),
    stderr: recorded.stderr.trimEnd(),
  });
});

it('replaces, lists and deletes, also by ID', async () => {
  await run('intention create -meta=team=a front back');
  const again = await run('intention create -deny -replace front back');
  expect(again).toEqual({
    exit: 0,
    stdout: '',
    stderr: [
      'front loses back.',
      'Their open calls end too.',
      'Replaced: Action (was "allow"), Meta.',
    ].join('\n'),
  });
  const { stdout } = await run('intention get front back');
  expect(stdout).toContain('deny');
  expect(stdout).not.toContain('team');
  const id = /ID: +(\S+)/.exec(stdout)?.[1] ?? '';
  expect((await run('intention list')).stdout).toContain(`${id}  front   deny    back`);
  expect((await run(`intention get ${id}`)).stdout).toBe(stdout);
  expect(await run(`intention delete ${id}`)).toMatchObject({ exit: 0 });
  expect(await run(`intention get ${id}`)).toMatchObject({
    exit: 1,
    stderr: `Intention not found with ID "${id}"`,
  });
});

it('deletes by names beside an intention with metadata, which stays', async () => {
  await run('intention create -meta=ticket=OPS-12 billing ledger');
  await run('intention create shop ledger');
  const before = await run('intention get billing ledger');
  expect(await run('intention delete shop ledger')).toMatchObject({ exit: 0 });
  expect((await run('intention get shop ledger')).exit).toBe(1);
  expect(await run('intention get billing ledger')).toEqual(before);
});

it('reads files, but rejects permissions', async () => {
  await disk.writeFileAtomic('a.json', Buffer.from('{"SourceName":"a","DestinationName":"b"'));
  expect((await run('intention create -file a.json')).exit).toBe(1);
  const permissions = '{"SourceName":"a","DestinationName":"b","Permissions":[{}]}';
  await disk.writeFileAtomic('a.json', Buffer.from(permissions));
  expect((await run('intention create -file a.json')).stderr).toContain('L7 intention');
  const whole = '{"SourceName":"a","DestinationName":"b","Action":"allow"}';
  await disk.writeFileAtomic('a.json', Buffer.from(`\ufeff${whole}`, 'utf16le'));
  expect((await run('intention create -file a.json')).stdout).toBe('Created: a => b (allow)\n');
});

it('distinguishes an error from a denial', async () => {
  expect((await run('intention check a')).exit).toBe(2);
  expect((await run('intention check -http-addr=127.34.0.1:1 a b')).exit).toBe(2);
});

it('adds a source to a config entry that has the intentions of the destination', async () => {
  const Sources = [{ Name: 'till', Action: 'allow' }];
  const body = JSON.stringify({ Kind: 'service-intentions', Name: 'stock', Sources });
  await fetch(`${server.target.baseUrl}/v1/config`, { method: 'PUT', body });
  expect((await run('intention create -meta=a=b web stock')).stderr).toContain('Meta');
  expect(await run('intention create -deny -ahead web stock')).toMatchObject({
    exit: 0,
    stdout: 'Created: web => stock (deny)\n',
  });
  expect((await run('intention check web stock')).stdout).toBe('Denied\n');
  expect((await run('intention create -deny till stock')).stderr).toContain('add -replace');
  expect((await run('intention get till stock')).stdout).toMatch(/Action: +allow\n$/);
  expect((await run('intention create -replace -deny till stock')).exit).toBe(0);
  expect((await run('intention check till stock')).stdout).toBe('Denied\n');
});

it('sends no write that the server would refuse and log as an error', async () => {
  const Sources = [{ Name: 'till', Action: 'allow' }];
  const body = JSON.stringify({ Kind: 'service-intentions', Name: 'prices', Sources });
  await fetch(`${server.target.baseUrl}/v1/config`, { method: 'PUT', body });
  const lookups = vi.spyOn(RpcRegistry.prototype, 'lookup');
  expect((await run('intention create web prices')).exit).toBe(0);
  const writes = lookups.mock.calls.filter(([name]) => name === 'Intention.Apply');
  lookups.mockRestore();
  expect(writes).toHaveLength(1);
});

it('deletes the intention of a caller in a peer by either of its names, and no other', async () => {
  const path = `${server.target.baseUrl}/v1/config`;
  const Sources = [{}, { Peer: 'shop' }, { Peer: 'plant' }].map((peer) => ({
    ...{ Name: 'till', Action: 'allow' },
    ...peer,
  }));
  const body = JSON.stringify({ Kind: 'service-intentions', Name: 'stock', Sources });
  expect((await fetch(path, { method: 'PUT', body })).status).toBe(200);
  const callers = async () =>
    (await run('intention match stock')).stdout.match(/\S+(?= => \S*stock)/g)?.sort() ?? [];

  expect(await run('intention delete till@shop stock')).toMatchObject({ exit: 0 });
  expect(await callers()).toEqual(['till', 'till@plant']);
  for (const gone of ['till@shop', 'peer:shop/till']) {
    expect(await run(`intention delete ${gone} stock`)).toMatchObject({ exit: 1 });
  }
  expect(await run('intention delete till stock')).toMatchObject({ exit: 0 });
  expect(await callers()).toEqual(['till@plant']);
  expect(await run('intention delete peer:plant/till stock')).toMatchObject({ exit: 0 });
  expect((await fetch(`${path}/service-intentions/stock`)).status).toBe(404);
});

it.each(['web stock.dc1', 'web.DC1 stock'])('%s is not taken for a call of stock', async (pair) => {
  const note = expect.stringContaining('intentions apply in all datacenters');
  expect(await run(`intention create -deny ${pair}`)).toMatchObject({ exit: 1, stderr: note });
  expect((await run(`intention get ${pair}`)).exit).toBe(1);
  expect(await run(`intention check ${pair}`)).toMatchObject({ stderr: note });
  expect(await run(`intention create ${pair}`)).toMatchObject({ exit: 0, stderr: note });
});

it('a name with a dot is not taken as meant when the datacenters cannot be read', async () => {
  const api = { ask: () => Promise.reject(new Error('no answer')) };
  expect(await datacenterEndingNote(api, ['web', 'db.west'])).toMatch(
    /^The datacenters cannot be read, so west may be one\./,
  );
});

it('a name with a dot is denied if it is meant', async () => {
  const body = JSON.stringify({ Node: 'n', Address: '127.0.0.1', Service: { Service: 'own.dc1' } });
  await fetch(`${server.target.baseUrl}/v1/catalog/register`, { method: 'PUT', body });
  for (const name of ['own.dc1', 'default/later.dc1', 'stock.eu']) {
    expect(
      asRecorded(
        await run(
          `intention create -deny ${name === 'stock.eu' ? '-ahead ' : ''}default/web ${name}`,
        ),
      ),
    ).toMatchObject({
      exit: 0,
      stderr: '',
    });
  }
});

it.each([
  ['web,till books', 'one intention for each'],
  ['web,till@shop books', 'one intention for each'],
  ['web books.service.dc1.consul', 'the name of the service, books.'],
  ['web books:5432', 'the name of the service, books.'],
  ['web books@dc1', 'in all datacenters, so write books.'],
  ['Consul books', 'so write consul.'],
  ['web books-sidecar-proxy', 'write books.'],
  ['web-sidecar-proxy books', 'write web.'],
])('refuses the denial %s, which would stop no call', async (pair, advice) => {
  const stderr = expect.stringContaining(advice);
  expect(await run(`intention create -deny ${pair}`)).toMatchObject({ exit: 1, stderr });
  expect((await run(`intention get ${pair}`)).exit).toBe(1);
  expect(await run(`intention check ${pair}`)).toMatchObject({ stderr });
  expect(await run(`intention create ${pair}`)).toMatchObject({ exit: 0, stderr });
});

it('an odd name is denied if a service has it, or if the user insists', async () => {
  const body = JSON.stringify({ Node: 'n', Address: '127.0.0.1', Service: { Service: 'own:80' } });
  await fetch(`${server.target.baseUrl}/v1/catalog/register`, { method: 'PUT', body });
  for (const name of ['own:80', 'default/a,b', 'peer:shop/a,b', '-ahead Later']) {
    expect(await run(`intention create -deny ${name} default/ledger`)).toMatchObject({ exit: 0 });
  }
});

it('does not take a catalog that it cannot read for one without the service', async () => {
  const api = { ask: () => Promise.reject(new Error('no leader')) };
  expect(await mistakeIn(api, ['Web', 'db'])).toMatch(/cannot be read.* write web\./);
  expect(await mistakeIn(api, ['web', 'db@west'])).toMatch(/cannot be read.* write db\./);
  expect(await mistakeIn(api, ['web', 'db'])).toBe('');
});

it('a denial names the allowed caller that it resembles, and no other', async () => {
  await run('intention create till@shop safe');
  const warning = 'Warning: till@shop is another caller than';
  for (const typed of ['till', 'shop', 'Till@shop']) {
    expect((await run(`intention create -deny -ahead ${typed} safe`)).stderr).toContain(warning);
  }
  for (const typed of ['web', 'till@plant', '-replace till@shop', 'TILL']) {
    expect((await run(`intention create -deny -ahead ${typed} safe`)).stderr).not.toContain(
      warning,
    );
  }
});

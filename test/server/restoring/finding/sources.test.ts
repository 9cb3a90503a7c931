/** Goal: each form of `-restore` leads to the backup that it means, or to a refusal with its cause. */

import { describe, expect, test } from 'vitest';
import { ticketFor } from '../../../../src/federation/backups/tickets.ts';
import { KeeperReply } from '../../../../src/model/federation/backup.ts';
import { type FoundBackup, loadBackup } from '../../../../src/server/restoring/finding/found.ts';
import {
  findBackup,
  keeperIn,
  type SourceOptions,
} from '../../../../src/server/restoring/finding/sources.ts';
import {
  bytesOf,
  errorOf,
  HOUR,
  hostInMemory,
  plainName,
  sealedName,
} from '../../../federation/backups/builders.ts';
import { NO_S3_SETTINGS } from '../../../support/federation/s3-store.ts';
import { useSynchronousAge } from '../../../support/world/repeatable.ts';
import { restoringHost } from '../federation.ts';
import { keys, sealed } from '../sealed.ts';

useSynchronousAge();

const OPTIONS: SourceOptions = {
  ...{ datacenter: undefined, expectsEncrypted: false, keys },
  s3: async () => ({ ...NO_S3_SETTINGS, region: 'no region' }),
};

/** The name of each later backup, or why it cannot be opened. */
async function laterOf({ later }: FoundBackup) {
  const opened = ((await later?.()) ?? []).map((open) => open());
  return Promise.all(
    opened.map((one) =>
      one.then(
        ({ name }) => name,
        (error) => error.message,
      ),
    ),
  );
}

test.each([
  ['West_1@gw.test', { datacenter: 'west_1', address: 'gw.test:8443' }],
  ['west@127.0.0.1:19443/name', { datacenter: 'west', address: '127.0.0.1:19443' }],
  ['west@[::1a]:1', { datacenter: 'west', address: '[::1a]:1' }],
  ['my west@gw', undefined],
  ['west@gw:123456', undefined],
  ['/store/west@gw', undefined],
])('%s names the keeper %j', (text, keeper) => expect(keeperIn(text)).toEqual(keeper));

describe('on a disk,', () => {
  const [OLD, NEW, WEST] = [plainName(0, 1), plainName(HOUR, 2), plainName(0, 1, 'west')];

  async function host() {
    const one = hostInMemory();
    for (const name of [OLD, NEW, 'saved']) await one.write(`/own/${name}`, name);
    for (const name of [OLD, WEST]) await one.write(`/both/${name}`, name);
    await one.write('/empty/notes');
    const find = (text: string, more: Partial<SourceOptions> = {}) =>
      findBackup(one.world, text, { ...OPTIONS, ...more });
    return { ...one, find };
  }

  test.each<[string, Partial<SourceOptions>, string]>([
    ['/own', {}, NEW],
    [`/own/${OLD}`, { expectsEncrypted: true }, OLD],
    ['/own/saved', {}, 'saved'],
    ['/both', { datacenter: 'west' }, WEST],
  ])('%s with %j is %s', async (text, options, name) => {
    const { find, calls } = await host();
    expect(`${await loadBackup(await find(text, options), bytesOf)}`).toBe(name);
    const count = (verb: string) => calls.filter((call) => call.startsWith(verb)).length;
    expect(count('close')).toBe(count('open'));
  });

  test('a directory may end with slashes, or have the name of a backup', async () => {
    const { find, write } = await host();
    expect((await find('/own//')).earlier).toBe(`/own/${OLD}`);
    await write(`/${NEW}/${OLD}`);
    expect((await find(`/${NEW}`)).name).toBe(OLD);
  });

  const TAKES = '-restore takes a file, a directory, s3://BUCKET/PREFIX or DATACENTER@HOST:PORT';

  test.each<[string, Partial<SourceOptions>, string]>([
    ['/gone', {}, `open /gone: no such file or directory. ${TAKES}`],
    [`/gone/${OLD}`, {}, `open /gone/${OLD}: no such file or directory. ${TAKES}`],
    ['xs3://b', {}, `open xs3://b: no such file or directory. ${TAKES}`],
    ['west@gw/x', {}, `open west@gw/x: no such file or directory. ${TAKES}`],
    ['S3://b/', {}, 'S3://b cannot be listed: "no region" is not a region'],
    ['/empty', {}, '/empty has no backups'],
    ['/both', {}, '/both has backups of east, west: add -datacenter'],
    ['/both', { datacenter: 'north' }, '/both has no backups of north, only of east, west'],
    [
      '/own',
      { expectsEncrypted: true },
      `${NEW} is not encrypted: the recovery key cannot show who has made it. To take it, name the file or leave out -recovery-key`,
    ],
  ])('%s with %j is refused', async (text, options, refusal) => {
    expect(await errorOf((await host()).find(text, options))).toBe(refusal);
  });

  test('an encrypted file is opened with the recovery key', async () => {
    const { find, write } = await host();
    await write('/copy.age', await sealed(sealedName()));
    expect(`${await loadBackup(await find('/copy.age'), bytesOf)}`).toBe('state');
  });

  test('a device is no backup', async () => {
    const { world } = hostInMemory();
    const inspect = async (realPath: string) => ({ realPath, kind: 'other', bytes: 0 }) as const;
    const finding = findBackup({ ...world, disk: { ...world.disk, inspect } }, '/pipe', OPTIONS);
    expect(await errorOf(finding)).toBe(`/pipe is no regular file. ${TAKES}`);
  });

  test('the later backups of a file are beside it, and a failed listing is not none', async () => {
    const { find, fail } = await host();
    const found = await find(`/own/${OLD}`);
    expect(await laterOf(found)).toEqual([NEW]);
    fail('list /own', 'EACCES');
    expect(await errorOf(laterOf(found))).toBe('list /own: permission denied');
    expect(await laterOf(await find('/own/saved'))).toEqual([]);
    await expect(find('/own')).rejects.toMatchObject({ cause: { code: 'EACCES' } });
  });
});

describe('at a keeper,', () => {
  const PLACE = 'west@127.0.0.1:9100';
  const [OLD, NEW] = [sealedName(0, 1), sealedName(HOUR, 2)];

  /** The keeper has these files for the second of two recovery keys. */
  async function find(names: string[], Unasked: string[], text = PLACE, more = {}) {
    const { greeting, world, simulation } = restoringHost();
    const own = await keys();
    const ticket = ticketFor('west', own.recipients[0] ?? '');
    const files = new Map<string, Buffer>();
    for (const name of names) files.set(name, await sealed(name));
    await greeting(9100, 'west', ({ Backups: asked }) => {
      if (asked?.Ticket !== ticket) return { KeeperDirectory: KeeperReply.zero() };
      const Backups = [...files].map(([Name, { length }]) => ({ Name, Bytes: length, Node: 'w' }));
      const file = asked.Backup.Node === 'w' ? files.get(asked.Backup.Name) : undefined;
      const Data = file?.subarray(asked.Offset, asked.Offset + 500) ?? null;
      return { KeeperDirectory: KeeperReply.of({ Backups, Unasked, Data }) };
    });
    const both = async () => ({ ...own, recipients: ['other', ...own.recipients] });
    const finding = findBackup(world, text, { ...OPTIONS, keys: both, ...more });
    return { found: await simulation.settle(finding), simulation };
  }

  test('the newest backup is fetched with the ticket that has listed it', async () => {
    const { found, simulation } = await find([OLD, NEW], []);
    expect([found.name, found.earlier, found.later]).toEqual([NEW, `${PLACE}/${OLD}`, undefined]);
    expect(`${await simulation.settle(loadBackup(found, bytesOf))}`).toBe('state');
  });

  test('a named backup is taken although servers are off, which may have a later one', async () => {
    const names = [OLD, NEW, sealedName(0, 1, 'north')];
    const { found, simulation } = await find(names, ['a', 'b'], `${PLACE}/${OLD}`);
    expect([found.name, ...(await simulation.settle(laterOf(found)))]).toEqual([
      OLD,
      `a later backup may be on a, b of ${PLACE}, which could not be asked`,
      NEW,
    ]);
  });

  const off = (what: string, servers: string, them: string) =>
    `${what} may be on the ${servers} of ${PLACE}, which could not be asked. Start ${them}, and run this again`;
  const without = (them: string, flag: string) =>
    `. To go on without ${them}, name the newest that the others have, of 2027-01-07T00:00:00Z: ${flag}${PLACE}/${OLD}`;

  test.each<[string[], string[], string, Partial<SourceOptions>, string]>([
    [
      [],
      [],
      '',
      {},
      `${PLACE} cannot be listed: west keeps no backups for this recovery key. For those of a removed site, invite it again and give "mobius start" that invitation as -join, or use "mobius backup fetch" in west. The key of a group of sites needs -signer`,
    ],
    [[OLD], [], `/${NEW}`, {}, `${PLACE} has no ${NEW}`],
    [
      [plainName()],
      [],
      '',
      {},
      `${plainName()} is not encrypted: servers write only encrypted backups to this store`,
    ],
    [[OLD], ['a'], '', {}, off('a newer backup', 'server a', 'it') + without('it', '-restore=')],
    [
      [OLD],
      ['a', 'b'],
      '',
      { isArgument: true },
      off('a newer backup', 'servers a, b', 'them') + without('them', ''),
    ],
    [[OLD], ['a'], '', { datacenter: 'north' }, off('a backup', 'server a', 'it')],
    [[], ['a'], '', {}, off('a backup', 'server a', 'it')],
    [[OLD], ['a'], `/${NEW}`, {}, off(NEW, 'server a', 'it')],
  ])('a doubt is a refusal: %#', async (names, unasked, name, options, text) => {
    expect(await errorOf(find(names, unasked, PLACE + name, options))).toBe(text);
  });

  test.each([
    ['it has no leader', 'it has no leader'],
    ['', 'its server has sent no list of backups'],
  ])('a server that answers with the failure %j lists nothing', async (Failure, cause) => {
    const { greeting, world, simulation } = restoringHost();
    await greeting(9100, 'west', () => ({ Failure }));
    const own = await keys();
    const finding = simulation.settle(
      findBackup(world, PLACE, { ...OPTIONS, keys: async () => own }),
    );
    expect(await errorOf(finding)).toBe(`${PLACE} cannot be listed: ${cause}`);
  });
});

test('a refusal names the datacenters of a place in the order of the alphabet', async () => {
  const { world, write } = hostInMemory();
  for (const name of [plainName(), plainName(HOUR, 1, 'west')]) await write(`/both/${name}`);
  expect(await errorOf(findBackup(world, '/both', OPTIONS))).toBe(
    '/both has backups of east, west: add -datacenter',
  );
});

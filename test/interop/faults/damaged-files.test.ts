// Damaged files of the data directory and of the code cache, with real processes and a real shell.
// `simulation/backups/damaged-files.test.ts` has each file alone, with each kind of damage.

import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { damaged, type Prepared, prepare, Trials } from '../../support/damage/trials.ts';
import { ProcessDamageLab } from '../damage-lab.ts';
import { BUNDLE, startCommand, temporaryFolder } from '../program.ts';

const LONG = { timeout: 600_000 };

describe('the data directory', () => {
  let lab: ProcessDamageLab;
  let prepared: Prepared;

  beforeAll(async () => {
    lab = await ProcessDamageLab.open();
    prepared = await prepare(lab);
  }, LONG.timeout);
  afterAll(() => lab.close());

  test('of a server is repaired after all its small files are changed', LONG, async () => {
    const files = [...prepared.files.hub.keys()].filter((file) => !/spare|^raft\/wal/.test(file));
    expect(await new Trials(lab, prepared, 'hub').run({ files, damage: 'changed' })).toBe(
      'repaired',
    );
  });

  test('of the only server is restored after its log is cut', LONG, async () => {
    const files = [...prepared.files.spoke.keys()].filter((file) => file.startsWith('raft/wal'));
    expect(await new Trials(lab, prepared, 'spoke').run({ files, damage: 'cut' })).toBe('refused');
  });

  test('without its record is refused, until a new invitation', LONG, async () => {
    const lost = { files: ['federation/node.json'], damage: 'removed', spares: 'none' } as const;
    expect(await new Trials(lab, prepared, 'client').run(lost)).toBe('refused');
  });
});

test('a damaged code cache is named, and written again', LONG, async () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const filter = (path: string) => !/\.(map|tar)$|\.cache/.test(path);
  cpSync(dirname(BUNDLE), folder.path, { recursive: true, filter });
  writeFileSync(join(folder.path, 'package.json'), '{}');
  const run = async () => {
    const args = [join(folder.path, 'main.js'), 'start', '-help'];
    const { lines, ended } = startCommand(process.execPath, args, { HOME: folder.path });
    expect(await ended, lines.join('\n')).toEqual({ code: 0, signal: null });
    return lines.filter((line) => line.includes('is damaged'));
  };
  expect(await run()).toEqual([]);
  const cache = join(
    folder.path,
    readdirSync(folder.path).find((name) => name.endsWith('.cache')) ?? '',
  );
  const good = new Map([['cache', readFileSync(cache)]]);
  const zeroed = readFileSync(cache).fill(0, 4096, 200_000);
  const others = (['changed', 'emptied'] as const).map((how) =>
    damaged(good, ['cache'], how).get('cache'),
  );
  for (const bytes of [zeroed, ...others]) {
    writeFileSync(cache, bytes ?? '');
    expect(await run()).toEqual([expect.stringContaining(cache)]);
  }
  expect(await run()).toEqual([]);
});

import { expect, test } from 'vitest';
import {
  DATA_FORMAT,
  findFormatObstacle,
  recordFormat,
} from '../../../src/migrations/agent/data-format.ts';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';

const OWN = `mobius data format ${DATA_FORMAT}\n`;

async function directoryWith(text: string | undefined) {
  const disk = createMemoryDisk();
  await disk.makeDirectory('data');
  if (text !== undefined) await disk.writeFileAtomic('data/format', Buffer.from(text));
  const warnings: string[] = [];
  const log = { warn: (message: string) => void warnings.push(message) };
  return { disk, log, warnings };
}

test.each([undefined, '', '\0\0\0', '99', 'mobius data format 4\n', OWN])(
  'a directory whose file has %j opens, and gets the present number',
  async (text) => {
    const { disk, log } = await directoryWith(text);
    expect(await findFormatObstacle(disk, 'data')).toBeUndefined();
    await recordFormat(disk, 'data', log);
    expect(`${Buffer.from(await disk.readFile('data/format'))}`).toBe(OWN);
  },
);

test('a later format is refused with the next step', async () => {
  const { disk } = await directoryWith(`mobius data format ${DATA_FORMAT + 1}\n`);
  expect(await findFormatObstacle(disk, 'data')).toMatch(
    new RegExp(
      `^data has data of format ${DATA_FORMAT + 1}, .* Install the release that has last run there`,
    ),
  );
});

test('a full disk is logged, and stops nothing', async () => {
  const { disk, log, warnings } = await directoryWith(undefined);
  const full = {
    ...disk,
    readFile: disk.readFile.bind(disk),
    writeFileAtomic: () => Promise.reject(new Error('ENOSPC')),
  };
  await recordFormat(full, 'data', log);
  expect(warnings).toEqual(['cannot record the format of the data directory']);
});

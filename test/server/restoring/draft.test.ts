/** Goal: a backup is loaded only if it fits, and goes on above all that its servers can have written. */

import { describe, expect, test } from 'vitest';
import { openDraft } from '../../../src/server/restoring/draft.ts';
import { systemMetadata } from '../../../src/state/store/read/small-tables.ts';
import { chunksOf, DAY, errorOf, hostInMemory, NOW } from '../../federation/backups/builders.ts';
import { writeRecord } from '../../support/raw-rows.ts';
import { packed } from '../../support/store/archives.ts';
import { useSynchronousZlib } from '../../support/world/repeatable.ts';
import { addNode, archiveOf, emptyDraft } from './drafts.ts';

useSynchronousZlib();

describe('a loaded backup', () => {
  const TEN_YEARS = 10 * 365 * 86_400;

  test.each([
    [`12-100-${NOW - 1500}`, NOW - 1500, 62],
    [`2-100-${NOW + DAY}`, NOW + DAY, 60],
    [`x2-100-${NOW}`, undefined, TEN_YEARS],
    [`2-100-${NOW}x`, undefined, TEN_YEARS],
  ])(
    'with the ID %s goes on above all that its servers can have written',
    async (ID, madeAtMs, seconds) => {
      const { world, write, names } = hostInMemory();
      await write('/tmp/spool/left');
      const draft = await openDraft(
        world,
        chunksOf(await archiveOf(emptyDraft({ ID }))),
        '/tmp/spool',
      );
      const index = 100 + seconds * 50_000;
      expect([draft.madeAtMs, draft.term, draft.freeze().index]).toEqual([
        madeAtMs,
        2 + seconds,
        index,
      ]);
      await writeRecord(draft.raftApply, 'row', {});
      expect(systemMetadata(draft.store.view(), 'row').result?.ModifyIndex).toBe(index + 1);
      expect(await names('/tmp')).toEqual([]);
    },
  );

  test('is refused if it does not fit into the memory of this host', async () => {
    const limits = { heapBytes: 1000, totalBytes: 1000 };
    const memory = async () => ({ limits, isNearlyExhausted: () => true });
    const draft = emptyDraft();
    await addNode(draft, 'old');
    const world = { ...hostInMemory().world, memory };
    const opening = openDraft(world, chunksOf(await archiveOf(draft)), '/spool');
    expect(await errorOf(opening)).toContain('its data do not fit into');
  });

  test('is refused in an unknown version, and leaves no file', async () => {
    const { world, names } = hostInMemory();
    const archive = await packed({ meta: emptyDraft({ Version: 2 }).meta, state: Buffer.of() });
    expect(await errorOf(openDraft(world, chunksOf(archive), '/tmp/spool'))).toContain(
      'snapshot version 2',
    );
    expect(await names('/tmp')).toEqual([]);
  });
});

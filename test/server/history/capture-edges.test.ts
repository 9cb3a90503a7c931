/** The exact limits of the capture, and what it must not mistake or forget. */

import { describe, expect, it } from 'vitest';
import { ACLToken, ACLTokenBatchSetRequest } from '../../../src/model/acl/acl.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import type { AppliedCommand } from '../../../src/state/fsm/fsm.ts';
import { trailerOf } from '../../../src/state/fsm/trailer.ts';
import { configEntriesTable } from '../../../src/state/store/tables.ts';
import { writeRecord } from '../../support/raw-rows.ts';
import { blockOf, DEPLOY, draft, KIB, MIB, rule, T0, textIn, version } from './builders.ts';
import { started, type TestServer } from './server.ts';

const STAMP = { timeMs: T0, index: 1, isApproximate: false, trailer: trailerOf(DEPLOY) };

/** Adds a record that makes a block of exactly this size. */
function fill({ capture }: TestServer, bytes: number): void {
  const ofLength = (length: number) => version(null, 1, { Bytes: Buffer.allocUnsafe(length) });
  const sample = Math.min(bytes, 3 * MIB) - KIB;
  const overhead = blockOf([{ at: [T0, 1], New: ofLength(sample) }]).bytes.length - sample;
  capture.add(STAMP, 0, draft({ New: ofLength(bytes - overhead) }));
}

describe('memory', () => {
  it('is handed over at exactly 2 MiB, in which each block counts for 2 KiB more', async () => {
    const server = await started();
    const wakes: number[] = [];
    server.capture.watch(() => wakes.push(server.capture.blocks.length));
    for (const bytes of [60 * KIB, 2 * MIB - 64 * KIB]) fill(server, bytes);
    expect(wakes).toEqual([2]);
  });

  it('is full at exactly 32 MiB, and still at exactly half of that', async () => {
    const server = await started();
    for (const bytes of [16 * MIB - 2 * KIB, 16 * MIB]) fill(server, bytes);
    server.capture.release(server.capture.blocks.slice(1));
    server.put('a');
    expect(server.capture.progress.covered).toEqual([]);
  });
});

it('logs a single change that cannot be described', async () => {
  const server = await started();
  const rows = [{ table: configEntriesTable, after: { Kind: 'x', Name: 'y', body: null } }];
  const applied = {
    ...{ entry: { index: 1 }, type: COMMAND_TYPES.ConfigEntry, trailer: new Uint8Array(0) },
    tx: { outcome: () => ({ rows, deletions: [] }) },
  };
  server.capture.applied(applied as unknown as AppliedCommand);
  expect(server.log.lines).toMatchObject([{ level: 'error' }]);
});

it('still knows after a snapshot when the term began', async () => {
  const server = await started();
  server.put('a');
  await server.skipTo(5);
  server.put('b');
  expect(server.capture.latestTerm).toEqual({ term: 1, beganMs: T0 + 1_000 });
});

it('keeps the value "anonymous", although a token has that secret', async () => {
  const server = await started();
  const Tokens = [ACLToken.of({ AccessorID: 'accessor', SecretID: 'anonymous' })];
  const request = ACLTokenBatchSetRequest.of({ Tokens });
  server.apply(COMMAND_TYPES.ACLTokenSet, ACLTokenBatchSetRequest, request);
  server.put('user', 'anonymous');
  expect(textIn(server.pending().at(-1)?.New)).toBe('anonymous');
});

it('records a prefix again whose exclusion an earlier release has stored', async () => {
  const server = await started();
  const stored = rule('x/', 0, { isPrefix: true, excluded: 'now' });
  await writeRecord(server.raftApply, 'history-rule-2ed639ce222b758361bfe544b3ebf817', stored);
  await server.rule('include', 'x/');
  server.put('x/a');
  expect(await server.names()).toEqual(['x/a']);
});

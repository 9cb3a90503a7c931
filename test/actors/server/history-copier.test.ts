/** When a server asks the others for the history that it lacks, and how it takes their failures. */

import { expect, it, onTestFinished } from 'vitest';
import { createActor } from 'xstate';
import { createHistoryCopierActor } from '../../../actors/server/history-copier.ts';
import { HOUR_MS } from '../../../src/base/time.ts';
import { CopyReply, type CopyRequest } from '../../../src/model/history/copy.ts';
import { unknownMethodText } from '../../../src/rpc/errors.ts';
import { serveCopy } from '../../../src/server/history/copy.ts';
import { T0 } from '../../server/history/builders.ts';
import { accessOf, type Others } from '../../server/history/datacenter.ts';
import { failing, started } from '../../server/history/server.ts';

const LOOK_MS = 5_000;
const DOWN = new Error('connection refused');
const empty = () => CopyReply.zero();

/** A server that has begun with a snapshot at `index`. */
async function setUp(others: Others, index = 5) {
  const server = await started();
  if (index > 0) await server.skipTo(index);
  const { access, calls } = accessOf(server, others);
  const copier = createActor(createHistoryCopierActor(access), { clock: server.clock }).start();
  onTestFinished(() => void copier.stop());
  /** The servers that it asks until its next look at the history. What they give is stored. */
  const asked = async (ms = LOOK_MS) => {
    calls.length = 0;
    await server.clock.advance(ms);
    await server.history.write();
    return [...new Set(calls.map(({ node }) => node))].join();
  };
  return { server, copier, calls, asked };
}

it('asks nobody if the server has been there from the beginning', async () => {
  const { server, asked } = await setUp({ answers: { two: empty } }, 0);
  expect(await asked()).toBe('');
  server.put('a');
  expect(await asked()).toBe('');
});

it('asks for earlier events if the log has brought all earlier writes', async () => {
  const { server, asked } = await setUp({ answers: { two: empty } }, 0);
  server.entry = { appendedAtMs: T0 - 1 };
  server.put('a');
  await server.history.write();
  expect(await asked()).toBe('two');
});

it('asks each server that keeps a history once, and again after a new hole', async () => {
  const { server, asked } = await setUp({
    answers: { two: empty, three: empty },
    lacking: ['old'],
  });
  expect([await asked(), await asked()]).toEqual(['three', 'two']);
  expect(server.history.lacksEarlierEvents).toBe(true);
  expect([await asked(), server.history.lacksEarlierEvents]).toEqual(['', false]);
  expect(server.capture.progress.covered).toMatchObject([{ After: 5, Through: 5 }]);
  expect(server.history.files.index.removed).toEqual({});
  await server.skipTo(9);
  expect([await asked(), await asked(), await asked()]).toEqual(['three', 'two', '']);
  expect(server.log.lines).toEqual([]);
});

it('asks again in a new log', async () => {
  const { server, asked } = await setUp({ answers: { two: empty } });
  expect(await asked()).toBe('two');
  server.capture.begin({ ...server.capture.progress, log: 1 });
  expect(await asked()).toBe('two');
});

it('gives the writer no work once all have been asked', async () => {
  const { server, asked } = await setUp({ answers: { two: empty } });
  for (const _ of [1, 2]) await asked();
  await server.clock.advance(2 * LOOK_MS);
  expect(server.history.hasWork()).toBe(false);
});

it('does not give up on earlier events while it knows no other server', async () => {
  const { server, asked } = await setUp({});
  await asked();
  expect(server.history.lacksEarlierEvents).toBe(true);
});

it('asks nobody before the router knows its datacenter', async () => {
  const { server, calls } = await setUp({});
  const { access } = accessOf(server);
  const router = () => ({ ...access.router(), datacenters: [] });
  const copier = createActor(createHistoryCopierActor({ ...access, router })).start();
  await server.clock.advance(LOOK_MS);
  copier.stop();
  expect([calls, server.capture.copies, server.log.lines]).toEqual([[], [], []]);
});

it('waits until the last copy is stored', async () => {
  const { server, calls } = await setUp({ answers: { two: empty, three: empty } });
  await server.clock.advance(3 * LOOK_MS);
  expect(calls).toMatchObject([{ node: 'three', method: 'History.Copy' }]);
});

it('waits while the log is applied again, which may bring what is missing', async () => {
  const { server, asked } = await setUp({ answers: { two: empty } }, 0);
  server.capture.replaced(5, server.view);
  expect(await asked()).toBe('');
});

it('logs from which server it has copied', async () => {
  const source = await started({ node: 'two' });
  source.put('a');
  await source.history.write();
  const two = (request: CopyRequest) => serveCopy(source.history, request);
  const { server, asked } = await setUp({ answers: { two } }, 1);
  await asked();
  expect(await server.names()).toEqual(['a']);
  expect(server.log.lines).toMatchObject([
    { level: 'info', text: 'earlier history was copied', fields: { from: 'two' } },
  ]);
});

it('does not ask again a server that lacks the method', async () => {
  const two = failing(new Error(unknownMethodText('History.Copy')));
  const { server, asked } = await setUp({ answers: { two } });
  await asked();
  expect(await asked()).toBe('');
  expect([await asked(HOUR_MS / 60), server.history.lacksEarlierEvents]).toEqual(['', false]);
});

it('doubles the pause after each failure up to an hour, and warns once, at the third', async () => {
  const { server, asked } = await setUp({ answers: { two: failing(DOWN) } });
  const warnings: number[] = [];
  expect(await asked()).toBe('two');
  for (const seconds of [5, 10, 20, 40, 80, 160, 320, 640, 1_280, 2_560, 3_600, 3_600]) {
    warnings.push(server.log.lines.length);
    expect([await asked(seconds * 1_000 - 1), await asked(1)]).toEqual(['', 'two']);
  }
  expect(warnings.slice(0, 3)).toEqual([0, 0, 1]);
  expect(server.log.lines).toMatchObject([
    {
      level: 'warn',
      text: 'earlier history cannot be copied, and is lost with the last server that has it',
      fields: { from: 'two', error: DOWN.message },
    },
  ]);
});

it('asks the next server while one fails, and still lacks what that one has', async () => {
  const { server, asked } = await setUp({ answers: { three: failing(DOWN), two: empty } });
  expect([await asked(), await asked(), await asked()]).toEqual(['three', 'three', 'two']);
  expect(server.history.lacksEarlierEvents).toBe(true);
});

it('cancels a running copy when it stops, and reports no failure', async () => {
  const { server, copier, calls, asked } = await setUp({
    answers: { two: () => new Promise(() => {}) },
  });
  await asked();
  copier.stop();
  expect([calls, server.log.lines]).toMatchObject([
    [{ options: { signal: { aborted: true } } }],
    [],
  ]);
});

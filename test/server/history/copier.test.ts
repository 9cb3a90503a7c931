/** When a server asks the others for the history that it lacks, and how it takes their failures. */

import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../src/base/time.ts';
import { CopyReply, type CopyRequest } from '../../../src/model/history/copy.ts';
import { unknownMethodText } from '../../../src/rpc/errors.ts';
import { HistoryCopier } from '../../../src/server/history/copier.ts';
import { serveCopy } from '../../../src/server/history/copy.ts';
import { NEVER, T0 } from './builders.ts';
import { accessOf, type Others } from './datacenter.ts';
import { failing, started } from './server.ts';

const DOWN = new Error('connection refused');
const empty = () => CopyReply.zero();

/** A server that has begun with a snapshot at `index`. */
async function setUp(others: Others, index = 5) {
  const server = await started();
  if (index > 0) await server.skipTo(index);
  const { access, calls } = accessOf(server, others);
  const copier = new HistoryCopier(access);
  /** The servers that one run asks. What it brings is stored. */
  const asked = async (signal = NEVER) => {
    calls.length = 0;
    await copier.run(signal);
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
  expect([await asked(), await asked()]).toEqual(['two', 'three']);
  expect(server.history.lacksEarlierEvents).toBe(true);
  expect([await asked(), server.history.lacksEarlierEvents]).toEqual(['', false]);
  expect(server.capture.progress.covered).toMatchObject([{ After: 5, Through: 5 }]);
  expect(server.history.files.index.removed).toEqual({});
  await server.skipTo(9);
  expect([await asked(), await asked(), await asked()]).toEqual(['two', 'three', '']);
  expect(server.log.lines).toEqual([]);
});

it('asks again in a new log', async () => {
  const { server, asked } = await setUp({ answers: { two: empty } });
  expect(await asked()).toBe('two');
  server.capture.begin({ ...server.capture.progress, log: 1 });
  expect(await asked()).toBe('two');
});

it('gives the writer no work once all have been asked', async () => {
  const { server, copier, asked } = await setUp({ answers: { two: empty } });
  for (const _ of [1, 2]) await asked();
  await copier.run(NEVER);
  expect(server.history.hasWork()).toBe(false);
});

it('does not give up on earlier events while it knows no other server', async () => {
  const { server, asked } = await setUp({});
  await asked();
  expect(server.history.lacksEarlierEvents).toBe(true);
});

it('waits until the last copy is stored', async () => {
  const { copier, calls } = await setUp({ answers: { two: empty, three: empty } });
  for (const _ of [1, 2]) await copier.run(NEVER);
  expect(calls).toMatchObject([
    { node: 'two', method: 'History.Copy', options: { signal: NEVER } },
  ]);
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
  server.clock.pass(HOUR_MS);
  expect([await asked(), server.history.lacksEarlierEvents]).toEqual(['', false]);
});

it('doubles the pause after each failure up to an hour, and warns once, at the third', async () => {
  const { server, asked } = await setUp({ answers: { two: failing(DOWN) } });
  const warnings: number[] = [];
  for (const seconds of [5, 10, 20, 40, 80, 160, 320, 640, 1_280, 2_560, 3_600, 3_600]) {
    expect(await asked()).toBe('two');
    warnings.push(server.log.lines.length);
    server.clock.pass(seconds * 1_000 - 1);
    expect(await asked()).toBe('');
    server.clock.pass(1);
  }
  expect(warnings.slice(0, 3)).toEqual([0, 0, 1]);
  expect(server.log.lines).toMatchObject([
    {
      level: 'warn',
      text: 'earlier history cannot be copied, and is lost with the last server that has it',
      fields: { from: 'two', error: DOWN },
    },
  ]);
});

it('asks the next server while one fails, and still lacks what that one has', async () => {
  const { server, asked } = await setUp({ answers: { two: failing(DOWN), three: empty } });
  expect([await asked(), await asked(), await asked()]).toEqual(['two', 'three', '']);
  expect(server.history.lacksEarlierEvents).toBe(true);
});

it('does not count its own stop as a failure of the other server', async () => {
  const { asked } = await setUp({ answers: { two: failing(DOWN) } });
  expect([await asked(AbortSignal.abort()), await asked()]).toEqual(['two', 'two']);
});

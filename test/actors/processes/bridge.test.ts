/** Goal: messages cross between two buses unchanged, and whatever cannot cross is refused. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createBus } from '../../../actors/bus.ts';
import { Bridge } from '../../../actors/processes/bridge.ts';
import { decodeData, encodeData } from '../../../actors/processes/encoding.ts';
import { answer, refuse } from '../../../actors/replies.ts';
import { Concealed } from '../../../src/base/concealed.ts';
import { systemError } from '../../../src/world/errors.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { settle } from '../../support/world/stream-pair.ts';

const crossed = (value: unknown): unknown => decodeData(encodeData(value));

test('any data is the same after the crossing', async () => {
  const values = [fc.string(), fc.integer(), fc.boolean(), fc.constantFrom(null, undefined, 0.5)];
  const data = fc.anything({
    values: [...values, fc.bigInt(), fc.uint8Array()],
    ...{ withMap: true, withSet: true },
  });
  await fc.assert(fc.property(data, (value) => void expect(crossed(value)).toEqual(value)));
});

test('secrets stay concealed, errors keep their fields, and live objects are refused', () => {
  expect((crossed(new Concealed('key')) as Concealed<string>).value).toBe('key');
  expect(crossed(systemError('ENOENT', 'exec x', new Error('first')))).toMatchObject({
    ...{ name: 'SystemError', code: 'ENOENT', cause: { message: 'first' } },
    message: 'exec x: no such file or directory',
  });
  expect(() => encodeData({ call: () => {} })).toThrow('a function is not data');
  expect(() => encodeData([new Date(0)])).toThrow('an instance of Date is not data');
});

/** Two bridged buses. The bytes between them arrive in pieces of `pieceBytes`. */
function bridged(pieceBytes = 1) {
  const [clock, log] = [new ManualClock(), createMemoryLog()];
  const listeners: ((chunk: Uint8Array) => void)[] = [];
  const wire = { backlogBytes: 0, writes: 0, broken: [] as string[] };
  const end = (own: number) => {
    const bus = createBus({ clock, log });
    const write = (bytes: Uint8Array): void => {
      wire.writes += 1;
      for (let at = 0; at < bytes.length; at += pieceBytes) {
        listeners[1 - own]?.(bytes.subarray(at, at + pieceBytes));
      }
    };
    const bridge = new Bridge({
      ...{ bus, log, signalled: () => {}, broken: ({ message }) => wire.broken.push(message) },
      channel: { write, backlogBytes: () => wire.backlogBytes, listen: (to) => listeners.push(to) },
    });
    return { bus, bridge, write };
  };
  const [near, far] = [end(0), end(1)];
  near.bus.connect({ serves: () => true, carry: (...given) => near.bridge.carry(...given) });
  const post = near.bus.postFor('programs');
  const read = (run: number) =>
    post.ask('program-runner', { type: 'program.read', run }, { timeoutMs: 1_000 });
  return { near, far, post, read, wire, clock, log };
}

test.each([1, 7, 100_000])('answers and refusals come back, in pieces of %i', async (bytes) => {
  const { far, read } = bridged(bytes);
  far.bus.receive<'program.read'>('program-runner', ({ run, reply }) =>
    run === 0 ? refuse(reply, new Error('no such run')) : answer(reply, Uint8Array.of(run)),
  );
  expect(await Promise.all([read(1), read(2)])).toEqual([Uint8Array.of(1), Uint8Array.of(2)]);
  await expect(read(0)).rejects.toThrow('no such run');
});

test('the questions of one moment share a write, and so do their answers', async () => {
  const { far, read, wire } = bridged(100_000);
  far.bus.receive<'program.read'>('program-runner', ({ run, reply }) =>
    answer(reply, Uint8Array.of(run)),
  );
  const runs = [1, 2, 3, 4];
  expect(await Promise.all(runs.map(read))).toEqual(runs.map((run) => Uint8Array.of(run)));
  expect(wire.writes).toBe(2);
});

test('a question without an answer leaves nothing behind, and one that is open fails at the end', async () => {
  const { near, far, read, clock } = bridged();
  far.bus.receive('program-runner', () => {});
  const late = expect(read(1)).rejects.toThrow('did not answer');
  await settle();
  await clock.advance(1_000);
  await late;
  await settle();
  expect(near.bridge.openQuestions).toBe(0);
  const open = expect(read(2)).rejects.toThrow('gone');
  await settle();
  near.bridge.close(new Error('gone'));
  await open;
});

test('while the other end does not read, questions are refused and messages dropped', async () => {
  const { post, read, wire, log } = bridged();
  wire.backlogBytes = 64 * 1024 * 1024;
  post.send('program-runner', { type: 'program.kill', run: 1 });
  await expect(read(1)).rejects.toThrow('too many messages wait for that process');
  expect(log.lines.map(({ text }) => text)).toEqual(['dead letter']);
});

test('a state report gets through however much waits', async () => {
  const { near, far, wire } = bridged();
  const heard: string[] = [];
  far.bus.receive('sidecar-runner', ({ type }) => heard.push(type));
  wire.backlogBytes = 64 * 1024 * 1024;
  const none = { type: 'sidecars.wanted', sidecars: [], localDials: [] } as const;
  near.bus.postFor('own-sidecars').send('sidecar-runner', none);
  await settle();
  expect(heard).toEqual(['sidecars.wanted']);
});

test('an answer that is too long becomes a refusal, and a false length breaks the bridge', async () => {
  const { far, read, wire } = bridged(100_000);
  far.bus.receive<'program.read'>('program-runner', ({ reply }) =>
    answer(reply, new Uint8Array(32 * 1024 * 1024)),
  );
  await expect(read(1)).rejects.toThrow('more than the 33554432 of a message');
  far.write(Uint8Array.of(255, 255, 255, 255));
  expect(wire.broken).toEqual(['a frame of 4294967295 bytes is too long']);
});

import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { anySignal, WaitController } from '../../src/world/signals.ts';
import { codeOf, sourcesIn } from '../house/sources.ts';

describe.each([AbortController, WaitController])('the signal of %o', (Controller) => {
  it('calls each listener once and in order, unless it was removed', () => {
    const over = new Controller();
    const { signal } = over;
    const calls: string[] = [];
    const listener = (name: string) => () => void calls.push(name);
    const [twice, removed, overtaken] = [listener('twice'), listener('no'), listener('no')];
    const remove = () => signal.removeEventListener('abort', overtaken);
    for (const one of [twice, removed, remove, overtaken, listener('last'), twice]) {
      signal.addEventListener('abort', one);
    }
    signal.removeEventListener('abort', removed);
    signal.throwIfAborted();
    over.abort(new Error('first'));
    signal.addEventListener('abort', listener('late'));
    over.abort(new Error('second'));
    expect(calls).toEqual(['twice', 'last']);
    expect(() => signal.throwIfAborted()).toThrow('first');
  });

  it('aborts the signals that were made from it, before or afterwards', () => {
    const [early, late] = [new Controller(), new Controller()];
    early.abort('early');
    const both = [early, late].map(({ signal }) => anySignal(new Controller().signal, signal));
    expect(both.map(({ aborted }) => aborted)).toEqual([true, false]);
    late.abort('late');
    expect(both.map(({ reason }) => reason)).toEqual(['early', 'late']);
  });

  it("ends a wait of Node's own modules", async () => {
    const over = new Controller();
    // This wait is the subject, and is cancelled at once.
    const slept = sleep(60_000, undefined, { signal: over.signal });
    over.abort();
    await expect(slept).rejects.toMatchObject({ cause: { name: 'AbortError' } });
  });
});

it('signals are combined only by anySignal', () => {
  const using = sourcesIn('src', 'actors')
    // The web page runs in a browser, which has only its own signals.
    .filter(({ path }) => !path.startsWith('src/api/page/app/'))
    .filter((one) => codeOf(one).includes('AbortSignal.any'));
  expect(using.map(({ path }) => path)).toEqual(['src/world/signals.ts']);
});

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { SharedChunks } from '../../../src/api/http/shared-chunks.ts';

it('frees chunks beyond the limit as soon as all readers have them', async () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  const generated: WeakRef<Uint8Array>[] = [];
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const chunk = new Uint8Array(1000);
      generated.push(new WeakRef(chunk));
      yield chunk;
    }
  }
  const shared = new SharedChunks(chunks(), {
    bytesMax: 2500,
    closed: () => {},
    complete: async () => {},
  });
  const reader = shared.read()[Symbol.asyncIterator]();
  for (let read = 0; read < 10; read++) await reader.next();
  // A weak reference keeps its target until the current turn of the event loop is over.
  await new Promise((resolve) => setImmediate(resolve));
  collectGarbage();
  const held = generated.filter((chunk) => chunk.deref() !== undefined).length;
  await reader.next();
  expect(held).toBeLessThan(4);
});

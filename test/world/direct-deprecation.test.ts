import { expect, it, vi } from 'vitest';

it('the bindings of direct streams load without a warning, and leave warnings on', async () => {
  const internals = process as unknown as { binding(name: string): unknown };
  const { binding } = internals;
  // Node's `deprecate` warns unless this is set.
  const wouldWarn: boolean[] = [];
  const spy = vi.spyOn(internals, 'binding').mockImplementation((name) => {
    wouldWarn.push(process.noDeprecation !== true);
    return binding(name);
  });
  // A copy of the module: other tests may have loaded the bindings already.
  const path = '../../src/world/node/direct/handles.ts?copy';
  const copy: { bindings(): unknown } = await import(path);
  copy.bindings();
  spy.mockRestore();
  expect([wouldWarn, process.noDeprecation]).toEqual([[false, false], false]);
});

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { isGranted } from '../../../src/api/page/app/data/claims.ts';

it('all windows together keep four streams at most, among them the window that was used last', async () => {
  const windows = fc.array(fc.record({ usedAt: fc.nat(5), streams: fc.nat(2) }), { minLength: 1 });
  const property = fc.property(windows, (all) => {
    const claims = all.map((claim, id) => ({ ...claim, id }));
    const granted = claims.filter((own) =>
      isGranted(
        own,
        claims.filter((other) => other !== own),
      ),
    );
    expect(granted.reduce((sum, { streams }) => sum + streams, 0)).toBeLessThanOrEqual(4);
    expect(granted).toContain(claims.toSorted((a, b) => a.usedAt - b.usedAt).at(-1));
  });
  await fc.assert(property, { seed: 1 });
});

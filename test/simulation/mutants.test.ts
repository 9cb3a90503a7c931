/** Planted bugs still apply to the sources. `npm run sim:mutants` checks that they are found. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ROOT } from '../support/bundle.ts';
import { plantedBugs, withBug } from './mutants/bugs.ts';

describe('planted bugs', () => {
  it('there are at least forty', () => {
    expect(plantedBugs().length).toBeGreaterThanOrEqual(40);
  });

  it.each(plantedBugs())('$name can be planted', (bug) => {
    expect(bug.edits.length).toBeGreaterThan(0);
    if (bug.file !== undefined) expect(existsSync(join(ROOT, bug.file)), bug.file).toBe(true);
    for (const { file } of bug.edits) {
      const source = readFileSync(join(ROOT, file), 'utf8');
      expect(withBug(bug, file, source)).not.toBe(source);
    }
  });
});

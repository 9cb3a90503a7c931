/** The configuration of all tests, with the bug that `MOBIUS_BUG` names planted in what they load. */

import { relative } from 'node:path';
import { defineConfig } from 'vitest/config';
import usual from '../../../vitest.config.ts';
import { ROOT } from '../../support/bundle.ts';
import { plantedBugs, withBug } from './bugs.ts';

const bug = plantedBugs().find(({ name }) => name === process.env['MOBIUS_BUG']);

const plant = {
  name: 'planted bug',
  enforce: 'pre' as const,
  transform(source: string, path: string): string | undefined {
    const file = relative(ROOT, path);
    return bug?.edits.some((edit) => edit.file === file) ? withBug(bug, file, source) : undefined;
  },
};

// The cache of translated sources would keep one bug for the runs of the others.
const { projects: _, experimental: __, ...test } = usual.test ?? {};

export default defineConfig({ root: ROOT, plugins: [plant], test });

/** The configuration of all tests, with the bug that `MOBIUS_BUG` names planted in what they load. */

import { relative } from 'node:path';
import { defineConfig, type Plugin } from 'vitest/config';
import usual, { LONG_LIMITS } from '../../../vitest.config.ts';
import { ROOT } from '../../support/bundle.ts';
import { plantedBugs, withBug } from './bugs.ts';

const bug = plantedBugs().find(({ name }) => name === process.env['MOBIUS_BUG']);

const hasBug = (path: string): boolean =>
  bug?.edits.some(({ file }) => file === relative(ROOT, path)) ?? false;

const plant: Plugin = {
  name: 'planted bug',
  enforce: 'pre',
  transform: (source, path) =>
    bug && hasBug(path) ? withBug(bug, relative(ROOT, path), source) : undefined,
  // A changed file stays out of the cache of translated sources, which the runs of all bugs share.
  configureVitest: ({ experimental_defineCacheKeyGenerator: cacheBy }) =>
    cacheBy(({ id }) => (hasBug(id) ? false : undefined)),
};

const { projects: _, ...test } = usual.test ?? {};

export default defineConfig({ root: ROOT, plugins: [plant], test: { ...test, ...LONG_LIMITS } });

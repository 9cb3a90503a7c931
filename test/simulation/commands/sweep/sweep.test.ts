/**
 * Goal: every change survives a failure at each of its steps. Method: each changing command runs once
 * to list its steps, and then once for each step and each way in which that can fail. This file runs a
 * sample, and `npm run sim:sweep` runs all. The README beside it has the rules.
 */

import { expect, test } from 'vitest';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../../support/world/repeatable.ts';
import { SWEPT_LINES } from './lines.ts';
import { sweepLine } from './sweep.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

/** The beginning of a line, and steps at which it once went wrong. */
const SAMPLE: Readonly<Record<string, RegExp>> = {
  'services register /data/service.json': /replace \/data\/checks.* #2: (lasting error|crash)/,
  'intention create -replace -deny web': /overview\/calls #1: error/,
  'intention create -replace -deny -ahead till': /exported-services.* #1: error/,
  'apply -yes /data/edited': /PUT \/v1\/config #1: lost answer/,
  'expose -remove': /HostAccess.Disown #1: (error|lost answer|crash)/,
  'permit -remove': /HostAccess.Disown #1: (error|lost answer|crash)/,
  'federation rotate': /hub-1 replace .*remote.keyring #5: error/,
  'keyring -install': /s1-0 replace .*local.keyring #1: lasting error/,
  'operator join-primary': /ACL.PolicyList #1: lasting error/,
};

test.each(Object.entries(SAMPLE))('%s survives a failure at %s', async (start, pattern) => {
  const swept = SWEPT_LINES.find(({ title }) => title.startsWith(start));
  if (swept === undefined) throw new Error('the sweep has no such line');
  const options = { steps: pattern.source, depth: 'usual', mode: 'run' } as const;
  const { faults, findings } = await sweepLine(swept, options);
  expect(faults).not.toEqual([]);
  expect(findings).toEqual([]);
});

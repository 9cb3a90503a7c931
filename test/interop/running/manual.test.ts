/**
 * Goal: the commands of the tutorial and of the task pages work exactly as they are printed. They
 * are read from the pages and run in order, with default settings, each on its host.
 *
 * Each page goes on from those before it. Most of the time is spent waiting for timers, so the
 * federation of `start` and the one that is set up by hand run at the same time.
 */

import { expect, test } from 'vitest';
import { ManualHosts } from '../manual-hosts.ts';
import { stepsOf } from '../manual-pages.ts';
import { figure } from '../program.ts';

const WAYS = [
  {
    way: 'with start',
    offset: 10,
    pages: [
      'start/tutorial.md',
      'operate/status.md',
      'operate/scripts.md',
      'operate/flight-recorder.md',
      'mesh/expose-and-reach.md',
      'operate/shared-keys.md',
      'operate/history.md',
      'start/applications.md',
      'operate/grow.md',
      'operate/upgrade.md',
      'operate/rotate.md',
      'operate/remove-a-host.md',
      'operate/replace-a-host.md',
      'operate/back-up-and-restore.md',
      'mesh/certificate-authority.md',
      'operate/move-the-primary.md',
      'operate/remove-a-datacenter.md',
    ],
  },
  {
    way: 'by hand',
    offset: 0,
    pages: [
      'operate/by-hand/set-up.md',
      'operate/by-hand/grow-and-replace.md',
      'operate/by-hand/rotate.md',
      'operate/by-hand/recover.md',
    ],
  },
] as const;

/** These pages add tokens and config entries, which would show in the output of the pages above. */
const AFTER_THE_TUTORIAL = [
  'start/tutorial.md',
  'operate/monitoring.md',
  'operate/tokens-and-logins.md',
  'operate/access-control.md',
  'mesh/intentions.md',
  'mesh/connect-services.md',
  'mesh/config-entries.md',
  'mesh/envoy-limits.md',
  'operate/untrusted-sites.md',
  'operate/troubleshooting.md',
  'operate/stolen-site.md',
];

async function follow(pages: readonly string[], offset: number): Promise<void> {
  const hosts = new ManualHosts(offset);
  try {
    for (const page of pages) {
      const began = Date.now();
      const steps = stepsOf(page);
      expect(steps, page).not.toEqual([]);
      for (const step of steps) await hosts.follow(step);
      figure(`${page}: ${Math.round((Date.now() - began) / 1000)} s`);
    }
  } finally {
    await hosts.close();
  }
}

test.concurrent.each(WAYS)(
  'the pages for a federation $way work as printed',
  { timeout: 900_000 },
  ({ offset, pages }) => follow(pages, offset),
);

// The tutorial uses fixed ports of 127.0.0.1, so this cannot run beside the tests above.
test('the pages on tokens, the mesh and faults work as printed', { timeout: 900_000 }, () =>
  follow(AFTER_THE_TUTORIAL, 20),
);

// Each fault of an ordinary week with real processes: within 30 s, `mobius status` and the first screen
// of the page in Chromium leave green and name the fault first. Both are green again when it is mended.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { playStatusRow, STATUS_ROWS, type StatusRow } from '../../support/faults/status-table.ts';
import { earlierMobiusPeer, RELEASE_1_0_0 } from '../earlier-builds.ts';
import { CHROMIUM } from '../page/browser.ts';
import { FirstScreen } from '../page/first-screen.ts';
import { figure, skipLoudly } from '../program.ts';
import { ProcessStartedLab } from '../status-lab.ts';

const NAMED_MS_MAX = 30_000;

const earlier = earlierMobiusPeer(RELEASE_1_0_0);
const lab = new ProcessStartedLab('path' in earlier ? earlier.path : undefined);
const screen = CHROMIUM === undefined ? undefined : new FirstScreen(lab);
if (screen === undefined) skipLoudly('the first screen of the page', 'chromium is not on the PATH');
beforeAll(() => lab.build(), 900_000);
afterAll(async () => {
  await screen?.close();
  await lab.close();
});

test('three servers with kept backups have no warning', async () => {
  const { Problems, Accepted } = await lab.overview('hub-1');
  expect(Problems).toEqual([]);
  // The two other datacenters have one server each.
  expect(Accepted.map(({ Key }) => Key).sort()).toEqual([
    'spare.server:plant',
    'spare.server:shop',
  ]);
});

test('a spoke that is cut off can be diagnosed with its data directory, and not read or changed', async () => {
  const shop = lab.host('shop-1');
  const run = (line: string) => shop.run(line.replace('DIR', '-data-dir=mobius-data'));
  figure((await run('status DIR')).stdout);
  await lab.setNetwork('shop-1', 'cut');
  try {
    await lab.eventually(async () => expect((await run('status DIR')).code).toBe(2));
    figure((await run('status DIR')).stdout);
    expect(await run('federation explain DIR shop hub')).toMatchObject({ code: 2, stderr: '' });
    expect(await run('federation status DIR')).toMatchObject({ code: 2, stderr: '' });
    expect((await run('ui DIR -print')).stdout).toMatch(/#code=/);
    expect(await run('debug DIR -duration=10s -interval=5s')).toMatchObject({ code: 0 });
    const refused = await run('kv put DIR a b');
    expect(refused.code).toBe(1);
    expect(refused.stderr).toContain('management.token');
  } finally {
    await lab.setNetwork('shop-1', 'whole');
  }
});

/** The page is open before the fault, and is never loaded again. */
async function playWithPage(page: FirstScreen, row: StatusRow) {
  let naming = Promise.resolve(0);
  const isGreen = async () => expect(await page.read()).toEqual({ health: 'passing', cause: '' });
  const isNamed = async () => {
    const { health, cause } = await page.read();
    expect(cause, `the first screen is ${health}`).toMatch(
      row.outage ? /^None of the callers/ : row.cause,
    );
    expect(health).toBe(row.outage ? 'critical' : row.health);
  };
  const played = await playStatusRow(lab, {
    ...row,
    async make() {
      await page.openAt(row.at ?? 'hub-1');
      await lab.eventually(isGreen);
      await row.make(lab);
      naming = lab.eventually(isNamed, 2 * NAMED_MS_MAX);
      // Its failure is reported below, after the remedy.
      naming.catch(() => {});
    },
    async mend() {
      await Promise.allSettled([naming]);
      await row.mend(lab);
    },
  });
  await lab.eventually(isGreen, NAMED_MS_MAX);
  return { ...played, onPageMs: await naming };
}

for (const row of STATUS_ROWS) {
  const isMissing = row.needsEarlier === true && !('path' in earlier);
  test.skipIf(isMissing)(
    `${row.name}${row.needsEarlier ? ', with an earlier mobius' : ''}`,
    async () => {
      const { leftGreenMs, namedMs, greenAgainMs, onPageMs } = screen
        ? await playWithPage(screen, row)
        : { ...(await playStatusRow(lab, row)), onPageMs: undefined };
      const s = (ms: number): string => `${Math.round(ms / 1000)} s`;
      const page = onPageMs === undefined ? '' : `, on the page after ${s(onPageMs)}`;
      figure(
        `${row.name}: not green after ${s(leftGreenMs)}, named after ${s(namedMs)}${page}, green ${s(greenAgainMs)} after the remedy`,
      );
      expect(namedMs).toBeLessThan(NAMED_MS_MAX);
      expect(onPageMs ?? 0, 'the first screen').toBeLessThan(NAMED_MS_MAX);
    },
  );
}

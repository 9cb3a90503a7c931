/** Goal: a withdrawal names a host whose agent cannot pass it on to the sidecar. */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from '../sites/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

test('a host with a frozen agent has confirmed nothing', { timeout: 600_000 }, async () => {
  const scene = await SiteScene.of(1);
  const app = await scene.add(scene.host('app-1', 'none'), 'kind=client&name=app-1');
  const deny = async (caller: string) =>
    (await scene.run(scene.hub, `intention delete ${caller} db`)).text;
  const exposed = await scene.run(
    app,
    'expose -allow=a -allow=b -allow=c -allow=d -allow=e db 5432',
  );
  expect(exposed).toMatchObject({ exit: 0 });
  expect(await deny('a')).not.toContain('not confirmed');

  app.host.freeze(MINUTE_MS);
  // It is waiting for questions, then it no longer is, and at last gossip has noticed.
  for (const [caller, pauseMs] of [
    ['b', 0],
    ['c', 0],
    ['d', 30 * SECOND_MS],
  ] as const) {
    await scene.simulation.run(pauseMs);
    expect(await deny(caller)).toContain('app-1 in hub has not confirmed');
  }
  await scene.simulation.run(MINUTE_MS);
  expect(await deny('e')).not.toContain('not confirmed');
});

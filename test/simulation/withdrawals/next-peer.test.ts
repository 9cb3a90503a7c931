/** Goal: a new peer does not get the exports of a deleted one unasked. */

import { expect, test } from 'vitest';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from '../sites/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

test('the name of a deleted peer needs -inherit', { timeout: 600_000 }, async () => {
  const scene = await SiteScene.of(1);
  const run = (line: string) => scene.run(scene.hub, line);
  const succeed = async (line: string) => expect(await run(line)).toMatchObject({ exit: 0 });
  // Consul's users often write the exports first.
  await succeed('services export -name=db -consumer-peers=acme,bank');
  expect(await run('peering generate-token -name=acme')).toEqual({
    exit: 0,
    text: expect.stringContaining('exports db to acme already'),
  });
  await succeed('peering generate-token -name=acme');
  await succeed('peering delete -name=acme');

  for (const line of ['generate-token -name=acme', 'establish -name=acme -peering-token=x']) {
    expect
      .soft(await run(`peering ${line}`))
      .toEqual({ exit: 1, text: expect.stringMatching(/exports db to .*-inherit/) });
  }
  await succeed('peering generate-token -name=bank');
  await succeed('peering delete -name=bank');
  expect((await run('peering generate-token -name=acme')).exit).toBe(1);
  await succeed('peering generate-token -name=acme -inherit');
  await succeed('peering generate-token -name=acme');
  await succeed('config delete -kind=exported-services -name=default');
  await succeed('peering generate-token -name=bank');
});

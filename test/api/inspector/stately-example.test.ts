/** Goal: the manual's program for `@statelyai/inspect` works as printed, with the real library. */

import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { BATCH_INTERVAL_MS } from '../../../src/api/inspector/server.ts';
import { startHouse } from './inspector.ts';

it('prints the state of each actor, and then each change', async () => {
  const house = await startHouse();
  onTestFinished(() => house.close());
  const page = readFileSync('docs/internals/inspector.md', 'utf8');
  const example = page.split('```js\n')[1]?.split('```')[0] ?? '';
  expect(example).toContain('ws://127.0.0.1:8599/SECRET');
  const program = example.replace(
    '://127.0.0.1:8599/SECRET',
    house.inspector.url.slice('http'.length),
  );
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program]);
  onTestFinished(() => void child.kill());
  let printed = '';
  for (const output of [child.stdout, child.stderr]) {
    output.on('data', (chunk) => {
      printed += chunk;
    });
  }
  const locatorLines = () => printed.split('gateway-locator {"following":"reading"}\n').length - 1;
  await expect.poll(() => printed).toMatch(/^root .+\ngateway-locator .+\n/);
  const linesBefore = locatorLines();

  house.bus
    .postFor('raft')
    .send('gateway-locator', { type: 'leadership.gained', term: 7 } as never);
  await house.clock.advance(BATCH_INTERVAL_MS);
  await expect.poll(locatorLines).toBeGreaterThan(linesBefore);
});

/**
 * Goal: a real server derives its quota from its heap, and says so at its start if its data no longer
 * fit. `drills/store-quota.drill.ts` fills three servers with each kind of data.
 */

import { afterAll, expect, it } from 'vitest';
import { call, LARGE, SmallServers } from '../filled-servers.ts';
import { removeFolder } from '../lone-server.ts';

const server = new SmallServers([1]);
const QUICK = { performance: { raft_multiplier: 1 } };

afterAll(async () => {
  await server.kill();
  removeFolder();
});

async function expectRefusedStart(): Promise<void> {
  await server.kill();
  server.launch(64, QUICK);
  const [program] = server.programs;
  const ending = await program?.ended;
  expect(program?.lines.join('\n')).toMatch(/do not fit .* heap of 64 MiB.*max-old-space-size=256/);
  expect(ending).toEqual({ code: 1, signal: null });
}

it('a server refuses in time, and names the remedy when its heap is too small', async () => {
  await server.start(200, QUICK);
  const { refusal, answers } = await server.fill(LARGE);
  expect(refusal).toMatch(/56 MiB that the server n1 allows in its heap.*service "job"/);

  // First the data are in the log, and then in a snapshot.
  await expectRefusedStart();
  await server.start(200, QUICK);
  expect((await call(1, 'GET /v1/snapshot')).status).toBe(200);
  await expectRefusedStart();

  await server.start(200, QUICK);
  expect((await call(1, 'PUT /v1/kv/more', 'data')).status).toBe(507);
  await server.removeAQuarter(LARGE, answers);
  expect((await call(1, 'PUT /v1/kv/more', 'data')).status).toBe(200);
}, 600_000);

/** Goal: a site that asks for proofs without end cannot keep the servers of its hub reading. */

import { expect, test } from 'vitest';
import { KeeperRequest, MirrorReply } from '../../../src/model/federation/backup.ts';
import { SiteProofs } from '../../../src/server/backups/proofs.ts';
import { pause } from '../../../src/world/pause.ts';
import { errorOf } from '../../federation/backups/builders.ts';
import { east, westName } from './keeper-servers.ts';

const requestOf = (Owner: string) => KeeperRequest.of({ Op: 'prove', Owner, Name: westName(1) });

/** A hub of two servers, of which the second needs `readMs` to read a copy. */
function hub(readMs: number) {
  const { on, clock, faults, calls } = east(['a', 'b']);
  faults.set('b hash', () => pause(clock, readMs).then(() => MirrorReply.zero()));
  const proofs = new SiteProofs(on('a').deps);
  /** How long the site waits for one proof. */
  async function timeOfProof(site: string): Promise<number> {
    const beganMs = clock.monotonic();
    let isDone = false;
    const proof = proofs.prove(requestOf(site)).finally(() => {
      isDone = true;
    });
    while (!isDone) await clock.advance(10);
    await proof;
    return clock.monotonic() - beganMs;
  }
  return { proofs, calls, timeOfProof };
}

test.for([
  { readMs: 100, nextMs: 1_000 },
  { readMs: 2_000, nextMs: 7_000 },
])('after a proof of $readMs ms, the next one takes $nextMs ms', async ({ readMs, nextMs }) => {
  const { timeOfProof } = hub(readMs);
  expect(await timeOfProof('west')).toBe(readMs);
  expect(await timeOfProof('west')).toBe(nextMs);
  expect(await timeOfProof('north')).toBe(readMs);
});

test('a site gets one proof at a time', async () => {
  const { proofs, calls } = hub(100);
  void proofs.prove(requestOf('west'));
  expect(await errorOf(proofs.prove(requestOf('west')))).toBe('another copy of west is being read');
  expect(calls).toHaveLength(1);
});

// The replication token is called unknown only if the primary has said so.

import { expect, it } from 'vitest';
import { ACL_NOT_FOUND } from '../../../src/acl/errors.ts';
import { probeToken } from '../../../src/federation/diagnosis/token-probe.ts';
import type { Call } from '../../../src/federation/diagnosis/walk.ts';
import { ACLPolicy, ACLToken } from '../../../src/model/acl/acl.ts';
import { RpcError } from '../../../src/rpc/errors.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';

const SETTINGS = {
  enabled: true,
  defaultPolicy: 'deny',
  tokenReplication: true,
  secret: 'replication',
} as const;

/** The fields of the replies for a token and for its policies. */
const KNOWN = {
  Token: ACLToken.of({ Policies: [{ ID: 'p', Name: 'p' }] }),
  Policies: [ACLPolicy.of({ ID: 'p', Rules: 'acl = "write"' })],
};

it.each<[string, string, () => Promise<unknown>]>([
  ['the token', 'known', async () => KNOWN],
  ['no token', 'unknown', async () => ({ Token: null, KnownLeader: true })],
  ['a refusal', 'unknown', () => Promise.reject(new RpcError(ACL_NOT_FOUND))],
])('a primary that answers with %s makes it %s, unless a call fails', async (_, Token, answer) => {
  const simulation = createSimulation({ seed: 1 });
  const { clock } = simulation.host({ name: 'west-1', addresses: [] }).world;
  let calls = 0;
  const probe = (answersMax: number) => {
    calls = 0;
    const call = () => (calls++ < answersMax ? answer() : Promise.reject(new Error('no answer')));
    return simulation.settle(probeToken(call as Call, { primary: 'east', clock }, SETTINGS));
  };
  expect(await probe(Number.POSITIVE_INFINITY)).toMatchObject({ Token });
  const needed = calls;
  for (let answered = 0; answered < needed; answered++) {
    await expect(probe(answered), `after ${answered} answers`).rejects.toThrow('no answer');
  }
});

/**
 * Goal: the secrets of `start` mend themselves after a deletion, a restore, a missed `keyring` command
 * and a move of the primary, and the root of the mesh ends with a rotation.
 */

import { X509Certificate } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { RotationPlan } from '../../../src/model/federation/rotation.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';
import { PATH, RotationScene } from './scene.ts';

useRepeatableSignatures();

const LIMIT = { timeout: 600_000 };
const KEYRING = '/v1/operator/keyring';
type Three = [InvitedHost, InvitedHost, InvitedHost];
type Roots = { Roots: { ID: string; Active: boolean; IntermediateCerts: string[] | null }[] };

describe.each(seeds([1]))('seed %i', (seed) => {
  test(
    'deleted tokens are replaced, and a key that `keyring` has set is fetched',
    LIMIT,
    async () => {
      const scene = await RotationScene.of(seed, ['east-1', 'west-1', 'west-app']);
      const [east, west, app] = scene.hosts as Three;
      await scene.simulation.run(10 * SECOND_MS);
      const before = await scene.allHeld();
      const deleted = before.flatMap(({ tokens }) => tokens).filter((one) => one !== scene.token);
      const accessors: string[] = [];
      for (const secret of deleted)
        accessors.push(
          JSON.parse((await west.ask(secret, 'GET', '/v1/acl/token/self')).text).AccessorID,
        );
      for (const id of accessors)
        expect((await west.ask(scene.token, 'DELETE', `/v1/acl/token/${id}`)).status).toBe(200);
      await scene.eventually(async () => {
        for (const { name, tokens } of await scene.allHeld()) {
          expect(tokens.filter((one) => deleted.includes(one))).toEqual([]);
          for (const one of tokens) expect(await scene.knows(scene.host(name), one)).toBe(true);
        }
      });
      // The running gateways must learn of a new datacenter, which takes their tokens.
      const north = await scene.add('north-1');
      await scene.untilWhole();

      for (const host of [north, app]) host.crash();
      await scene.simulation.run(60 * SECOND_MS);
      const Key = Buffer.alloc(32, 7).toString('base64');
      for (const [method, key] of [
        ['POST', Key],
        ['PUT', Key],
        ['DELETE', before[0]?.ring[0]],
      ] as const) {
        await scene.eventually(async () => {
          const { status, text } = await east.ask(
            scene.token,
            method,
            KEYRING,
            JSON.stringify({ Key: key }),
          );
          expect(status, text).toBe(200);
        });
      }
      await scene.simulation.run(scene.pick([5, 30]) * SECOND_MS);
      for (const host of [north, app]) await host.start();
      await scene.untilWhole();
      await scene.eventually(async () => {
        for (const { ring } of await scene.allHeld()) expect(ring).toEqual([Key]);
      });
    },
  );

  test('a former primary that has missed two rotations returns as a secondary', LIMIT, async () => {
    const scene = await RotationScene.of(seed, ['east-1', 'west-1']);
    const [east, west] = scene.hosts as Three;
    await scene.simulation.run(20 * SECOND_MS);
    const before = await scene.allHeld();
    east.crash();
    await scene.simulation.run(60 * SECOND_MS);
    await scene.json(west, 'PUT', `${PATH}/promote?name=west&force`);
    await west.until(scene.token, `${PATH}/progress`, (text) => JSON.parse(text).Phase === 'done');
    await scene.rotate(west, 'parts=gossip-key,tokens,agent-ca');
    expect(await scene.rotate(west, 'parts=gossip-key,agent-ca')).toMatchObject({
      Absent: ['east'],
    });
    east.begin().catch(() => {});
    await scene.simulation.run(SECOND_MS);
    await scene.untilWhole();
    await scene.untilReplaced(before);
  });

  test(
    'the old root of the mesh ends, and an intermediate from the future is replaced',
    LIMIT,
    async () => {
      const scene = await RotationScene.of(seed, ['east-1', 'west-1']);
      const [east, west] = scene.hosts as Three;
      const roots = async (at: InvitedHost) =>
        (await scene.json<Roots>(at, 'GET', '/v1/connect/ca/roots')).Roots;
      const isSound = async (): Promise<void> => {
        const { CertPEM } = await scene.json<{ CertPEM: string }>(
          west,
          'GET',
          '/v1/agent/connect/ca/leaf/web',
        );
        const chain = (CertPEM.match(/-----BEGIN[^-]+-----[^-]+-----END[^-]+-----/g) ?? []).map(
          (pem) => new X509Certificate(pem),
        );
        const signer = (await roots(west)).find(({ Active }) => Active)?.IntermediateCerts?.at(-1);
        expect(chain[0]?.verify(new X509Certificate(signer ?? '').publicKey)).toBe(true);
        for (const { validFrom } of chain)
          expect(Date.parse(validFrom)).toBeLessThanOrEqual(west.host.world.clock.now());
      };
      await scene.eventually(isSound);
      await scene.json(east, 'PUT', '/v1/acl/token', '{"Description":"deploy"}');
      const plan = await scene.json<RotationPlan>(west, 'PUT', `${PATH}/rotate?plan`);
      expect(plan).toMatchObject({
        NotReplaced: [expect.stringContaining(' deploy.')],
        ManagementToken: '',
      });
      for (const query of [
        'parts=',
        'parts=tokens,key',
        'datacenters=north',
        'parts=mesh-ca&datacenters=west',
      ])
        expect((await west.ask(scene.token, 'PUT', `${PATH}/rotate?${query}`)).status).toBe(409);

      const [old] = await roots(east);
      expect(await scene.rotate(west, 'parts=mesh-ca')).toMatchObject({
        Absent: [],
        NotReplaced: [],
      });
      await isSound();
      await scene.simulation.run(10 * SECOND_MS);
      for (const at of [east, west]) {
        expect(await roots(at)).toMatchObject([{ ID: expect.not.stringContaining(old?.ID ?? '') }]);
      }

      const signerOf = async () => (await roots(west))[0]?.IntermediateCerts?.at(-1);
      const present = await signerOf();
      for (const host of scene.hosts) host.crash();
      for (const { host } of scene.hosts) host.clockSkewMs = 400 * DAY_MS;
      for (const host of scene.hosts) await host.start();
      await scene.eventually(async () => expect(await signerOf()).not.toBe(present));
      await scene.eventually(isSound);
      await scene.simulation.run(10 * SECOND_MS);
      for (const { host } of scene.hosts) host.clockSkewMs = 0;
      await scene.eventually(isSound);
    },
  );
});

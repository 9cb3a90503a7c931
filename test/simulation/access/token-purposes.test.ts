/** Goal: a managed token stays managed under any description, and a copy of one gains nothing. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { SNAPSHOT_SAVE, SnapshotRequest } from '../../../src/model/cluster/operator.ts';
import { NO_ARCHIVE } from '../../../src/rpc/snapshots.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { RotationScene } from '../rotation/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LIMIT = { timeout: 600_000 };

interface Token {
  readonly AccessorID: string;
  readonly SecretID: string;
  readonly Description: string;
}

async function managedTokens(scene: RotationScene): Promise<readonly Token[]> {
  const all = await scene.json<Token[]>(scene.host('east-1'), 'GET', '/v1/acl/tokens');
  return all.filter(({ Description }) => /^(Datacenter|Master)/.test(Description));
}

async function renameAll(scene: RotationScene): Promise<readonly Token[]> {
  const tokens = await managedTokens(scene);
  for (const { AccessorID } of tokens) {
    const path = `/v1/acl/token/${AccessorID}`;
    const token = await scene.json<Token>(scene.host('east-1'), 'GET', path);
    const body = JSON.stringify({ ...token, Description: 'ours' });
    expect(await scene.json(scene.host('east-1'), 'PUT', path, body)).toMatchObject({
      Description: 'ours',
    });
  }
  return tokens;
}

async function snapshotOf({ agent }: InvitedHost, Token: string): Promise<Buffer> {
  const request = SnapshotRequest.of({ Token, Op: SNAPSHOT_SAVE });
  const reply = await agent?.context.snapshots.exchange(request, NO_ARCHIVE);
  const pieces: Uint8Array[] = [];
  for await (const piece of reply?.archive ?? []) pieces.push(piece);
  return Buffer.concat(pieces);
}

test('renamed tokens are rotated in all datacenters, and clones are not', LIMIT, async () => {
  const scene = await RotationScene.of(1, ['east-1', 'west-1', 'east-app']);
  const east = scene.host('east-1');
  await scene.json(east, 'PUT', '/v1/operator/permits?node=east-app&service=api');
  const clones: Token[] = [];
  for (const { AccessorID } of await managedTokens(scene)) {
    clones.push(await scene.json(east, 'PUT', `/v1/acl/token/${AccessorID}/clone`, '{}'));
  }
  const held = async () => (await scene.allHeld()).flatMap(({ tokens }) => tokens);
  const before = await held();
  const isClone = ({ AccessorID }: Token) => clones.some((one) => one.AccessorID === AccessorID);
  await scene.simulation.run(20 * SECOND_MS);
  expect(await held()).toEqual(before);
  const originals = (await renameAll(scene)).filter((one) => !isClone(one));
  await scene.simulation.run(20 * SECOND_MS);
  expect(await managedTokens(scene)).toEqual([]);

  await scene.rotate(east, 'parts=tokens');
  for (const at of scene.hosts) {
    for (const { SecretID, Description } of originals) {
      await scene.eventually(async () =>
        expect(await scene.knows(at, SecretID), Description).toBe(false),
      );
    }
  }
  for (const { SecretID } of clones) expect(await scene.knows(east, SecretID)).toBe(true);
  for (const { name, tokens } of await scene.allHeld()) {
    for (const secret of tokens) expect(await scene.knows(scene.host(name), secret)).toBe(true);
  }
});

test('renamed tokens outlast a restore, and end with their host or permit', LIMIT, async () => {
  const scene = await RotationScene.of(2, ['east-1']);
  const east = scene.host('east-1');
  const snapshot = await scene.simulation.settle(snapshotOf(east, scene.token));
  await scene.add('east-app');
  for (const service of ['api', 'web'])
    await scene.json(east, 'PUT', `/v1/operator/permits?node=east-app&service=${service}`);
  const ofApp = (await renameAll(scene)).filter((one) => one.Description.endsWith('east-app'));
  expect(ofApp).toHaveLength(3);
  const copy = JSON.stringify({ Description: 'Datacenter east: agent east-app' });
  const lost = await scene.json<Token>(east, 'PUT', '/v1/acl/token', copy);

  expect(await east.ask(scene.token, 'PUT', '/v1/snapshot', snapshot)).toMatchObject({
    status: 200,
  });
  for (const { SecretID } of ofApp) expect(await scene.knows(east, SecretID)).toBe(true);
  expect(await scene.knows(east, lost.SecretID)).toBe(false);
  const impostor = await scene.json<Token>(east, 'PUT', '/v1/acl/token', copy);

  await east.ask(scene.token, 'DELETE', '/v1/operator/permits?node=east-app&service=web');
  const ofWeb = ofApp.find(({ Description }) => Description.includes('web'));
  expect(await scene.knows(east, ofWeb?.SecretID ?? '')).toBe(false);
  await scene.json(east, 'PUT', '/v1/operator/federation/expel?name=east-app');
  for (const { SecretID } of ofApp)
    await scene.eventually(async () => expect(await scene.knows(east, SecretID)).toBe(false));
  expect(await scene.knows(east, impostor.SecretID)).toBe(true);
});

/**
 * Goal: a node without servers asks a host whose gossip it cannot decrypt only if that host proves to
 * be a server, and one whose expulsion the node has not seen.
 */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { spkiOf } from '../../../src/federation/joining/authority.ts';
import { ManagedNode } from '../../../src/federation/joining/node-folder.ts';
import { encryptFor } from '../../../src/federation/members/proof.ts';
import type { Delivery } from '../../../src/federation/secrets/delivery.ts';
import { FetchReply, FetchRequest } from '../../../src/model/federation/rotation.ts';
import { SECRETS_RECOVER } from '../../../src/rpc/methods/secrets.ts';
import { wrapStream } from '../../../src/wire/gossip/stream.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { encodeRequest, encodeResponse } from '../../../src/wire/rpc/headers.ts';
import type { ByteStream, TlsIdentity } from '../../../src/world/world.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { MemberScene } from '../../support/federation/member-scene.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const KEY = Buffer.alloc(32, 7);
const HEADER = { ServiceMethod: SECRETS_RECOVER.name, Seq: 1 };
const DELIVERY: Delivery = {
  facts: { gossip: { version: 100, keys: [KEY.toString('base64')] }, datacenters: [] },
  servers: [],
  tokens: {},
  stamp: 'offered',
};
const GOSSIP = wrapStream(Buffer.from('hello'), {
  compression: 'never',
  seal: { key: KEY, nonce: Buffer.alloc(12) },
  label: '',
  side: 'dialer',
});

async function usesOfferedKey({ simulation }: MemberScene, node: InvitedHost): Promise<boolean> {
  const stored = await simulation.settle(ManagedNode.open(node.files));
  return stored?.record.gossipKey === KEY.toString('base64');
}

/** A host at a new address gossips to `node` with `KEY`, and offers that key if it is asked. */
async function offer(scene: MemberScene, node: InvitedHost, identity: TlsIdentity, number: number) {
  const { simulation } = scene;
  const address = `10.1.0.${100 + number}`;
  const host = simulation.host({ name: `new-${number}`, addresses: [{ address, segment: 'all' }] });
  const { network, random } = host.world;
  const spki = spkiOf((await scene.identity(node)).certPem).toString('base64');
  const Encrypted = encryptFor(spki, Buffer.from(JSON.stringify(DELIVERY)), random);
  const reply = encodeResponse({ ...HEADER, Error: '' }, encode(FetchReply, { Encrypted }));
  const heard: Buffer[] = [];
  let isDialed = false;
  const answer = (secure: ByteStream) =>
    secure.listen({
      data: (chunk) => {
        heard.push(Buffer.from(chunk));
        secure.write(reply);
      },
    });
  const tls = { caPem: [], identity, clientCertificate: 'none', minVersion: 'TLSv1.2' } as const;
  const accepted = (stream: ByteStream) =>
    stream.listen({
      data: (chunk) => {
        isDialed = true;
        stream.pause();
        // The first byte is the type of the connection.
        if (chunk.length > 1) stream.unshift(chunk.subarray(1));
        network.tlsServer(stream, { ...tls, handshakeTimeoutMs: SECOND_MS }).then(answer, () => {});
      },
    });
  await simulation.settle(network.listenTcp({ address, port: 8300 }, accepted));
  for (let round = 0; round < 24 && !isDialed; round += 1) {
    const to = { host: node.address, port: 8301, timeoutMs: SECOND_MS };
    (await simulation.settle(network.connectTcp(to))).write(GOSSIP);
    await simulation.run(5 * SECOND_MS);
  }
  await simulation.run(5 * SECOND_MS);
  host.kill();
  return { isDialed, heard: heard[0], isAdopted: await usesOfferedKey(scene, node) };
}

const REFUSED = { isDialed: true, heard: undefined, isAdopted: false };

/** The request has nothing but the name of the node. */
function believedBy({ name: Node }: InvitedHost) {
  const heard = encodeRequest(HEADER, encode(FetchRequest, FetchRequest.of({ Node })));
  return { isDialed: true, heard, isAdopted: true };
}

test('a node takes no secrets from a server that it knows to be expelled', async () => {
  const scene = new MemberScene(1);
  const first = await scene.found('east-1', 'east');
  const second = await scene.addPlainServer(first, 'east-2');
  const present = await scene.add(first, 'client', 'app-1');
  const absent = await scene.add(first, 'client', 'app-2');
  await scene.untilVoters(first, ['east-1', 'east-2']);
  await scene.untilRecorded(first, ['app-1', 'app-2', 'east-1', 'east-2']);
  absent.crash();
  await scene.expel(first, 'east-2');
  await scene.simulation.run(15 * SECOND_MS);
  for (const host of [first, second, present]) host.crash();
  await scene.switchOn(present, 5);

  const expelled = await scene.identity(second);
  expect(await offer(scene, present, expelled, 1)).toEqual(REFUSED);
  expect(await offer(scene, present, await scene.forged(second), 2)).toEqual(REFUSED);
  expect(await offer(scene, present, await scene.identity(first), 3)).toEqual(believedBy(present));
  present.crash();

  await scene.switchOn(absent, 5);
  expect(await offer(scene, absent, await scene.identity(present), 4)).toEqual(REFUSED);
  // The limit that the manual names: a node that was off cannot know, and does not find back.
  expect(await offer(scene, absent, expelled, 5)).toEqual(believedBy(absent));
  await scene.switchOn(first, (2 * MINUTE_MS) / SECOND_MS);
  expect((await first.ask(scene.token, 'GET', '/v1/catalog/nodes')).status).toBe(200);
  expect(await usesOfferedKey(scene, absent)).toBe(true);
}, 600_000);

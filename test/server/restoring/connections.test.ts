/** Goal: a restore trusts only the right peers on the network, and keeps no useless connection. */

import { X509Certificate } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { createEndorser, signAgent } from '../../../src/federation/joining/authority.ts';
import { JOIN_ALPN } from '../../../src/federation/joining/channel.ts';
import { spkiIn } from '../../../src/federation/members/check.ts';
import { digestOf } from '../../../src/federation/members/digest.ts';
import { writeExpulsion } from '../../../src/federation/members/records.ts';
import type { GatewayEndpoint } from '../../../src/federation/paths/topology.ts';
import { dialTunnel, type TunnelOwner } from '../../../src/federation/paths/tunnel.ts';
import { DIAL_KINDS } from '../../../src/rpc/dialer.ts';
import {
  askFederation,
  type RestoreOrder,
  refuseIfAlive,
  type Standing,
} from '../../../src/server/restoring/datacenter.ts';
import { Spokes } from '../../../src/server/restoring/spokes.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import type {
  ByteStream,
  Network,
  TlsClientOptions,
  TlsIdentity,
} from '../../../src/world/world.ts';
import { DAY, errorOf, NOW, SECOND } from '../../federation/backups/builders.ts';
import { answerOf, authorityOf, emptyDraft, expulsionOf, gateway, setGateways } from './drafts.ts';
import { ORDER, OWN_PORT, restoringHost, serverOf, trusted } from './federation.ts';

const trustOf = (identity: TlsIdentity) => ({
  material: async () => ({ caPem: trusted(), identity }),
  refusal: () => undefined,
});

function scene(alsoTrusted = authorityOf('south')) {
  const [host, draft] = [restoringHost(), emptyDraft()];
  const { world, simulation } = host;
  const standing: Standing = {
    ...{ authority: authorityOf('east'), identity: serverOf('east') },
    ...{ caPem: [...trusted(), alsoTrusted.certPem], endorsement: '', gossipKey: '' },
    ...{ primary: 'east', primaryGateways: [] },
  };
  const ask = (order: Partial<RestoreOrder> = {}, network: Network = world.network) =>
    simulation.settle(
      askFederation({ ...world, network }, { draft, standing, order: { ...ORDER, ...order } }),
    );
  const dial = (identity: TlsIdentity = serverOf('west')) => {
    const owner: TunnelOwner = {
      ...{ trust: trustOf(identity), clock: world.clock, domain: 'consul' },
      greeting: { id: 'west/0123456789', role: 'gateway' },
      ...{ message() {}, changed() {}, opened() {} },
    };
    const hub = { datacenter: 'east', address: { host: '127.0.0.1', port: OWN_PORT } };
    return dialTunnel(world.network, owner, hub as GatewayEndpoint);
  };
  const pause = (ms: number) =>
    new Promise<void>((resolve) => world.clock.setTimeout(() => resolve(), ms));
  return { ...host, draft, standing, ask, dial, pause };
}

describe('a restore', () => {
  test('demands TLS 1.3 and the name of the datacenter, and names its protocol', async () => {
    const { world, draft, standing, ask, answering, simulation } = scene();
    await setGateways(draft, 'west', gateway(9101));
    await answering(9001, 'north');
    await answering(9101, 'west', answerOf());
    const demands: TlsClientOptions[] = [];
    const tlsClient: Network['tlsClient'] = (plain, options) => {
      demands.push(options);
      return world.network.tlsClient(plain, options);
    };
    const network = { ...world.network, tlsClient };
    await simulation.settle(refuseIfAlive({ ...world, network }, draft, ORDER, standing));
    await ask({}, network);
    const strict = { verify: 'name', minVersion: 'TLSv1.3' };
    expect(demands).toMatchObject([
      { ...strict, servername: 'server.east.consul', alpn: [JOIN_ALPN] },
      { ...strict, servername: 'server.west.consul', alpn: [DIAL_KINDS['rpc-single'].alpn] },
    ]);
  });

  test('puts the answer of the primary first although a datacenter keeps refusing', async () => {
    const { draft, ask, answering } = scene();
    for (const [name, port, answer] of [
      ['north', 9101, answerOf({ Datacenter: 'north', IsPrimary: false })],
      ['south', 9102, 'denied'],
      ['west', 9103, answerOf()],
    ] as const) {
      await setGateways(draft, name, gateway(port));
      await answering(port, name, answer);
    }
    expect((await ask()).answers.map(({ Datacenter }) => Datacenter)).toEqual(['west', 'north']);
  });

  test('does not try to listen for spokes after its last round', async () => {
    const { draft, ask } = scene();
    await setGateways(draft, 'west', gateway(0, 'dials out'));
    let tries = 0;
    const listenAt = () => {
      tries += 1;
      return Promise.reject(new Error('no address'));
    };
    await ask({ listenAt, silence: 'force' });
    expect(tries).toBe(2);
  });

  test('gives no tunnel to a gateway whose certificate an expelled server may have signed', async () => {
    // The authority of a datacenter may not sign the name of a gateway, but this one may.
    const making = { random: createSeededRandom(4), nowMs: NOW };
    const authority = createEndorser(making);
    const { draft, ask, dial, pause } = scene(authority);
    await setGateways(draft, 'west', gateway(0, 'dials out'));
    const Authorities = [digestOf(spkiIn(new X509Certificate(authority.certPem)))];
    const Seal = { PublicKey: serverOf('north').spki.toString('base64'), Authorities, Servers: [] };
    const expulsion = expulsionOf('s', { Datacenter: 'west', Role: 'server', Seal });
    await writeExpulsion(draft.raftApply, expulsion);
    const { spki, keyPem } = serverOf('west');
    const role: string = 'gateway';
    const subject = { role: role as 'server', datacenter: 'west', node: 'one', spki };
    const certPem = signAgent(subject, DAY, authority, making);
    const refusal = errorOf(pause(SECOND).then(() => dial({ certPem, keyPem })));
    await errorOf(ask());
    expect(await refusal).toBe(
      'it refuses: the certificate is not that of a member, and s was expelled from west',
    );
  });
});

describe('a host that waits for spokes', () => {
  async function listening() {
    const one = scene();
    const order = { names: ['west'], trust: trustOf(serverOf('east')), listenAt: ORDER.listenAt };
    const network = { ...one.world.network };
    const accepted: ByteStream[] = [];
    network.listenTcp = (at, accept) =>
      one.world.network.listenTcp(at, (stream) => {
        accepted.push(stream);
        accept(stream);
      });
    const spokes = new Spokes({ ...one.world, network }, 'east', order);
    void spokes.arrivals();
    await one.simulation.run(SECOND);
    /** Whether the other side ends the stream within a second. */
    const isDropped = async (stream: ByteStream) => {
      let isOver = false;
      const end = () => {
        isOver = true;
      };
      stream.listen({ data() {}, end, closed: end });
      await one.simulation.run(SECOND);
      return isOver;
    };
    const to = { host: '127.0.0.1', port: OWN_PORT, timeoutMs: 100 };
    const connect = () => one.simulation.settle(one.world.network.connectTcp(to));
    return { ...one, network, accepted, spokes, isDropped, connect };
  }

  test('drops the connections that a spoke opens through its tunnel', async () => {
    const { simulation, dial, isDropped } = await listening();
    const stream = (await simulation.settle(dial())).session.open(['west/0123456789']);
    if (stream instanceof Error) throw stream;
    expect(await isDropped(stream)).toBe(true);
  });

  test('drops a connection that ends before it has asked for anything', async () => {
    const { connect, isDropped } = await listening();
    const stream = await connect();
    stream.end();
    expect(await isDropped(stream)).toBe(true);
  });

  test('does not report a connection that has broken as a failed tunnel', async () => {
    const { connect, accepted, simulation, spokes } = await listening();
    await connect();
    await simulation.run(SECOND);
    for (const stream of accepted) stream.destroy();
    await simulation.run(11 * SECOND);
    expect(await errorOf(spokes.open('west'))).toBe('it has no tunnel to this host');
  });

  test('ends its own connection if the tunnel has closed meanwhile', async () => {
    const { simulation, dial, spokes, network, world, pause, isDropped } = await listening();
    const tunnel = await simulation.settle(dial());
    network.connectTcp = async (to) => {
      tunnel.close('gone');
      await pause(SECOND);
      return world.network.connectTcp(to);
    };
    expect(await isDropped(await simulation.settle(spokes.open('west')))).toBe(true);
  });
});

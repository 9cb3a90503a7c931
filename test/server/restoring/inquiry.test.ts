/** Goal: a restore goes on only if its datacenter is lost, and asks all others, spokes included. */

import { describe, expect, test } from 'vitest';
import { writeCharter } from '../../../src/federation/charter/charter.ts';
import { digestOf } from '../../../src/federation/members/digest.ts';
import { writeExpulsion } from '../../../src/federation/members/records.ts';
import type { GatewayEndpoint } from '../../../src/federation/paths/topology.ts';
import { dialTunnel, type TunnelOwner } from '../../../src/federation/paths/tunnel.ts';
import type { PresentFederation } from '../../../src/model/federation/restore.ts';
import {
  askFederation,
  type RestoreOrder,
  refuseIfAlive,
  type Standing,
} from '../../../src/server/restoring/datacenter.ts';
import type { ByteStream, Network } from '../../../src/world/world.ts';
import { errorOf, SECOND } from '../../federation/backups/builders.ts';
import {
  answerOf,
  authorityOf,
  charterOf,
  emptyDraft,
  expulsionOf,
  gateway,
  setGateways,
} from './drafts.ts';
import { at, ORDER, OWN_PORT, restoringHost, serverOf, trust, trusted } from './federation.ts';

const [WEST, NORTH] = [9101, 9102];

function standingOf(more: Partial<Standing> = {}): Standing {
  return {
    ...{ authority: authorityOf('east'), identity: serverOf('east'), caPem: trusted() },
    ...{ endorsement: '', gossipKey: '', primary: 'east', primaryGateways: [], ...more },
  };
}

function scene() {
  const [host, draft] = [restoringHost(), emptyDraft()];
  const ask = (order: Partial<RestoreOrder> = {}, standing: Partial<Standing> = {}) =>
    host.simulation.settle(
      askFederation(host.world, {
        draft,
        order: { ...ORDER, ...order },
        standing: standingOf(standing),
      }),
    );
  const seconds = () => Math.round(host.simulation.nowMs / SECOND);
  return { ...host, draft, ask, seconds };
}

const notLost = (sign: string) =>
  `east is not lost: ${sign}. Stop all its servers first. To take a running datacenter back, run "mobius snapshot restore FILE"; to add a server, "mobius federation invite -server -datacenter=east NODE"`;
const noAnswer = (failures: string, more = '') =>
  `no other datacenter answers (${failures}), so east may be alive, and the backup may lack members, expulsions and rotations. Run this again when one does. ${more}If all are lost too, add -force`;

describe('the probe', () => {
  test.each([
    [
      'a server of it at its former port',
      9001,
      'east',
      notLost(`a server of it answers at ${at(9001)}`),
    ],
    ['one behind its gateway', 9002, 'east', notLost(`a server of it answers at ${at(9002)}`)],
    ['a server of another datacenter', 9001, 'west', 'no error'],
  ])('finds %s', async (_, port, datacenter, text) => {
    const { draft, answering, world, simulation } = scene();
    await setGateways(draft, 'east', gateway(9002));
    await answering(port, datacenter);
    const probe = (standing?: Standing) =>
      errorOf(simulation.settle(refuseIfAlive(world, draft, ORDER, standing)));
    expect(await probe(standingOf())).toBe(text);
    // Without a CA that it trusts, it goes by the name in the certificate.
    expect(await probe()).toMatch(datacenter === 'east' ? /^east may not be lost.*-force$/ : text);
    await trust(draft, 'east');
    expect(await probe()).toBe(text);
  });

  test('names a host that is silent, and with -force one that it does not trust', async () => {
    const { draft, answering, world, simulation } = scene();
    await setGateways(draft, 'east', gateway(9002), gateway(9003));
    await answering(9001, 'east');
    await simulation.settle(world.network.listenTcp({ address: '0.0.0.0', port: 9002 }, () => {}));
    const probing = refuseIfAlive(world, draft, { ...ORDER, silence: 'force' }, undefined);
    expect(await simulation.settle(probing)).toEqual([
      expect.stringMatching(/^Not checked: .*:9001 .*unknown authority/),
      expect.stringMatching(/^Not checked: .*:9002 .*timeout/),
    ]);
  });
});

describe('the other datacenters', () => {
  const ofNorth = (more: Partial<PresentFederation> = {}) =>
    answerOf({ Datacenter: 'north', IsPrimary: false, ...more });

  async function both(west: (PresentFederation | string)[], north: (PresentFederation | string)[]) {
    const one = scene();
    await setGateways(one.draft, 'north', gateway(NORTH));
    await setGateways(one.draft, 'west', gateway(9199), gateway(WEST));
    const requests = await one.answering(WEST, 'west', ...west);
    await one.answering(NORTH, 'north', ...north);
    const names = async (order = {}) =>
      (await one.ask(order)).answers.map(({ Datacenter }) => Datacenter);
    return { ...one, requests, names };
  }

  test('are not waited for if there are none', async () => {
    const { ask, seconds } = scene();
    expect([await ask(), seconds()]).toEqual([{ others: new Map(), answers: [] }, 0]);
  });

  test('are asked at each address that the backup, the setup or the flag gives', async () => {
    const { draft, ask, answering } = scene();
    await setGateways(draft, 'west', gateway(1), gateway(1), gateway(0));
    for (const name of ['east', 'north', 'gone']) await setGateways(draft, name, gateway(2));
    await writeCharter(draft.raftApply, { charter: charterOf(1, undefined, ['gone']) });
    const requests = await answering(NORTH, 'north', ofNorth());
    const primary = { primary: 'west', primaryGateways: [at(1), at(3)] };
    const { others, answers } = await ask(
      { keeper: { datacenter: 'north', address: at(NORTH) } },
      primary,
    );
    expect(Object.fromEntries(others)).toEqual({ north: [at(2), at(NORTH)], west: [at(1), at(3)] });
    expect([answers, requests]).toEqual([
      [ofNorth()],
      [expect.stringMatching(/Restore\.Ask.*Lost.east/s)],
    ]);
  });

  test.each([
    ['the primary first', answerOf(), ofNorth({ Index: 9 }), 'west'],
    ['a newer charter before the primary', answerOf(), ofNorth({ Charter: charterOf(1) }), 'north'],
    [
      'a newer charter first',
      answerOf({ IsPrimary: false, Charter: charterOf(1) }),
      ofNorth({ Index: 9 }),
      'west',
    ],
    [
      'the higher index first',
      answerOf({ IsPrimary: false, Index: 2 }),
      ofNorth({ Index: 1 }),
      'west',
    ],
    [
      'the lower index last',
      answerOf({ IsPrimary: false, Index: 1 }),
      ofNorth({ Index: 2 }),
      'north',
    ],
    [
      'a secondary last',
      answerOf({ IsPrimary: false, Index: 2 }),
      ofNorth({ IsPrimary: true }),
      'north',
    ],
  ])('have their answers sorted with %s', async (_, west, north, first) => {
    const { names, seconds } = await both([west], [north]);
    expect([(await names())[0], seconds()]).toEqual([first, 0]);
  });

  test('stop even a forced restore if one still reaches the lost datacenter', async () => {
    const { names } = await both([answerOf({ Alive: 'old' })], [ofNorth()]);
    expect(await errorOf(names({ silence: 'force' }))).toBe(notLost('west reaches its server old'));
  });

  test.each([
    'No cluster leader',
    'i/o deadline reached',
    'rpc error making call',
    "rpc: can't find service",
  ])('count as silent with the error %s', async (error) => {
    const { names, requests } = await both([error], [ofNorth()]);
    expect([await names(), requests.length]).toEqual([['north'], 1]);
  });

  test('are asked again after a refusal', async () => {
    const { names, seconds } = await both(['denied', answerOf()], [ofNorth()]);
    expect([await names(), seconds()]).toEqual([['west', 'north'], 2]);
  });

  test('may refuse three times if the primary accepts the backup', async () => {
    const { names, requests, seconds } = await both(['denied'], [ofNorth({ IsPrimary: true })]);
    expect([await names(), requests.length, seconds()]).toEqual([['north'], 3, 4]);
  });

  test.each([
    [ofNorth(), `west at ${at(WEST)}: denied`],
    ['no', `north at ${at(NORTH)}: no; west at ${at(WEST)}: denied`],
  ])('stop even a forced restore by a lasting refusal', async (north, refusals) => {
    const { names } = await both(['denied'], [north]);
    expect(await errorOf(names({ silence: 'force' }))).toBe(
      `the backup is too old to be trusted (${refusals}). Take a newer one, or a new invitation: in another datacenter run "mobius federation promote -force NAME" if east was the primary, "mobius federation remove east" and "mobius federation invite -trusted east". Then add -join=INVITATION to this command`,
    );
  });

  test('stop a restore if all are silent, unless it is forced', async () => {
    const { draft, ask, answering, seconds } = scene();
    await setGateways(draft, 'north', gateway(NORTH));
    await answering(NORTH, 'north', "rpc: can't find service");
    const failures = `north at ${at(NORTH)}: Consul; west has no gateway`;
    expect([await errorOf(ask({}, { primary: 'west' })), seconds()]).toEqual([
      noAnswer(failures),
      4,
    ]);
    expect((await ask({ silence: 'force' })).answers).toEqual([]);
  });

  test('are not believed without the certificate of their own servers', async () => {
    const { draft, ask, answering } = scene();
    await setGateways(draft, 'west', gateway(WEST));
    const requests = await answering(WEST, 'north', answerOf());
    expect([await errorOf(ask()), requests]).toEqual([
      expect.stringContaining('no other datacenter answers'),
      [],
    ]);
  });
});

describe('a datacenter that only dials out', () => {
  const SET_ADDRESS =
    'If -wan-address is new, do so while "mobius federation set-address east HOST:PORT" waits in a datacenter that only dials out. ';
  const NO_TUNNEL = 'west only dials out: it has no tunnel to this host';

  async function withSpoke() {
    const one = scene();
    const { network, clock } = one.world;
    await setGateways(one.draft, 'west', gateway(0), gateway(0, 'dials out'));
    await one.answering(WEST, 'west', answerOf());
    const connect = (port: number) =>
      network.connectTcp({ host: '127.0.0.1', port, timeoutMs: 100 });
    const unheard = { forward() {}, backward() {}, closed() {} };
    const toServer = async (stream: ByteStream) =>
      network.join(stream, await connect(WEST), unheard);
    const later = <T>(ms: number, work: () => Promise<T>) =>
      new Promise((resolve) => clock.setTimeout(resolve, ms)).then(work);
    /** Resolves with the tunnel, or with the reason why there is none. */
    const dial = (name: string, afterMs = SECOND, through = network, caPem = trusted()) => {
      const owner: TunnelOwner = {
        trust: {
          material: async () => ({ caPem, identity: serverOf(name) }),
          refusal: () => undefined,
        },
        ...{ clock, domain: 'consul', greeting: { id: `${name}/0123456789`, role: 'gateway' } },
        ...{ message() {}, changed() {}, opened: (_, stream) => void toServer(stream) },
      };
      const hub = { datacenter: 'east', address: { host: '127.0.0.1', port: OWN_PORT } };
      return later(afterMs, () => dialTunnel(through, owner, hub as GatewayEndpoint)).catch(
        (error: Error) => error.message,
      );
    };
    return { ...one, dial, connect, later };
  }

  test('is asked through its tunnel, and nothing stays open afterwards', async () => {
    const { ask, dial, seconds, simulation, connect, later } = await withSpoke();
    const [tunnel, idle] = [dial('west'), later(500, () => connect(OWN_PORT))];
    expect([(await ask()).answers, seconds()]).toEqual([[answerOf()], 2]);
    let isClosed = false;
    const close = () => {
      isClosed = true;
    };
    (await idle).listen({ data() {}, end: close, closed: close });
    await simulation.run(SECOND);
    expect([await tunnel, isClosed]).toMatchObject([{ error: expect.any(Error) }, true]);
    expect(await errorOf(simulation.settle(connect(OWN_PORT)))).toContain('connection refused');
  });

  test('may dial late, through a load balancer that sends a PROXY header', async () => {
    const { ask, dial, world, seconds, later } = await withSpoke();
    const connectTcp: Network['connectTcp'] = async (to) => {
      const stream = await world.network.connectTcp(to);
      for (const part of ['PROXY TCP4 127.0.0.9', ' 127.0.0.1 1 2\r\n']) {
        stream.write(Buffer.from(part));
        await later(10, async () => {});
      }
      return stream;
    };
    void dial('west', 9 * SECOND, { ...world.network, connectTcp });
    expect([(await ask()).answers, seconds()]).toEqual([[answerOf()], 9]);
  });

  test('is waited for twice, and no other datacenter gets a tunnel meanwhile', async () => {
    const { ask, dial, seconds } = await withSpoke();
    const other = dial('north');
    expect([await errorOf(ask()), seconds()]).toEqual([
      noAnswer(`${NO_TUNNEL} (one from 127.0.0.1 has failed: east is being restored)`, SET_ADDRESS),
      12,
    ]);
    expect(await other).toBe('it refuses: east is being restored');
  });

  test('that no longer trusts the authority of the backup is not called lost', async () => {
    const { ask, dial, world } = await withSpoke();
    void dial('west', SECOND, world.network, [authorityOf('west').certPem]);
    const text = await errorOf(ask());
    expect(text).toContain(
      'A host dials this one, and breaks off the TLS handshake. If it is of west, that runs, but probably distrusts the backup, as after a later rotation, and would not follow a restore with -force. Then take a newer backup, or a new invitation: in another datacenter run "mobius federation promote -force NAME"',
    );
  });

  test('gets its time although another spoke is here already', async () => {
    const { ask, dial, seconds, draft } = await withSpoke();
    await setGateways(draft, 'north', gateway(0, 'dials out'));
    void dial('west');
    expect([(await ask()).answers, seconds()]).toEqual([[answerOf()], 6]);
  });

  test('is not waited for once another datacenter has answered', async () => {
    const { ask, answering, draft, seconds } = await withSpoke();
    for (const [name, port] of [
      ['north', NORTH],
      ['south', 9103],
    ] as const)
      await setGateways(draft, name, gateway(port));
    await answering(NORTH, 'north', answerOf());
    await answering(9103, 'south', 'denied');
    await ask({}, { caPem: [...trusted(), authorityOf('south').certPem] });
    expect(seconds()).toBe(4);
  });

  test('is not asked through a tunnel that has closed', async () => {
    const { ask, dial } = await withSpoke();
    void dial('west').then((tunnel) => typeof tunnel !== 'string' && tunnel.close('gone'));
    expect(await errorOf(ask())).toBe(noAnswer(NO_TUNNEL, SET_ADDRESS));
  });

  test('gets no tunnel with the key of an expelled server', async () => {
    const { ask, dial, draft } = await withSpoke();
    await writeExpulsion(
      draft.raftApply,
      expulsionOf('one', { Key: digestOf(serverOf('west').spki) }),
    );
    void dial('west');
    expect(await errorOf(ask())).toMatch(/has failed: .*expelled/);
  });

  test('is not confused with a client that asks for no tunnel', async () => {
    const { ask, later, connect, world } = await withSpoke();
    const options = {
      caPem: [],
      verify: 'none',
      minVersion: 'TLSv1.3',
      handshakeTimeoutMs: 9000,
    } as const;
    const clients = [
      later(SECOND, async () =>
        world.network.tlsClient(await connect(OWN_PORT), { ...options, alpn: ['h2'] }),
      ),
      later(SECOND, async () =>
        (await connect(OWN_PORT)).write(Buffer.from('GET / HTTP/1.1\r\n\r\n')),
      ),
      later(SECOND, async () => (await connect(OWN_PORT)).end()),
    ].map(errorOf);
    expect(await errorOf(ask())).toBe(noAnswer(NO_TUNNEL, SET_ADDRESS));
    expect(await clients[0]).not.toMatch(/timeout|no error/);
  });

  test('cannot arrive if this host cannot listen, which the refusal says', async () => {
    const { ask } = await withSpoke();
    const listenAt = () => Promise.reject(new Error('no address'));
    expect(await errorOf(ask({ listenAt }))).toBe(
      noAnswer(`${NO_TUNNEL} (no address)`, SET_ADDRESS),
    );
  });

  test('is not waited for by a host that only dials out itself', async () => {
    const { ask } = await withSpoke();
    const place = { ...ORDER.place, wanAddress: '' };
    expect(await errorOf(ask({ place }))).toBe(noAnswer('west has no gateway'));
  });
});

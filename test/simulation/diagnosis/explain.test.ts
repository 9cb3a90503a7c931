// `federation explain` in simulated federations: two faults at once, loss, several servers and
// gateways, programs that hang, and who may ask. Every explanation must come within 10 s.

import { beforeAll, describe, expect, it } from 'vitest';
import {
  EchoRequest,
  ExplainRequest,
  type Explanation,
} from '../../../src/model/federation/federation-explain.ts';
import { FEDERATION_ECHO, FEDERATION_SURVEY } from '../../../src/rpc/methods/federation-explain.ts';
import { TOKENS } from '../../support/faults/lab.ts';
import { SimulatedLab } from '../../support/faults/simulated-lab.ts';
import { explainRow, playRow, ROWS, type Row } from '../../support/faults/table.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const LIMIT = { timeout: 600_000 };

async function built(seed: number, servers = 1, gateways = 1): Promise<SimulatedLab> {
  const lab = new SimulatedLab(seed, {
    servers,
    gateways,
    pace: seed % 2 === 0 ? 'default' : 'quick',
  });
  await lab.build();
  return lab;
}

function twoRows({ simulation: { random } }: SimulatedLab): readonly Row[] {
  const pick = (rows: readonly Row[]): Row => rows[random.uint32() % rows.length] as Row;
  const first = pick(ROWS);
  const second = pick(
    ROWS.filter(({ changes }) => !changes.some((one) => first.changes.includes(one))),
  );
  return ROWS.filter((row) => row === first || row === second);
}

describe('with two faults at once, each explanation names one of them, until both are mended', () => {
  it.each(seeds([1]))('seed %i', LIMIT, async (seed) => {
    const lab = await built(seed);
    await playTogether(lab, twoRows(lab));
  });

  it('a gateway that is given its rights late learns the other gateways', LIMIT, async () => {
    const rows = ROWS.filter(({ id }) => id === 'token.unknown' || id === 'gateway.token-rules');
    await playTogether(await built(8), rows);
  });

  async function playTogether(lab: SimulatedLab, rows: readonly Row[]): Promise<void> {
    let broken = rows;
    const story = broken.map(({ name }) => name).join(', and ');
    for (const row of broken) await row.make(lab);
    while (broken.length > 0) {
      // Checks, copies and joins have then caught up with the last change.
      await lab.pause(40_000);
      const asked = broken.find(({ at }) => at !== 'east' || lab.agent('east-1') !== undefined);
      const found = await explainRow(lab, asked as Row, asked === undefined ? 'west' : asked.at);
      const named =
        broken.find(({ id }) => id === found.id) ??
        broken.find(({ fromOutside }) => fromOutside?.includes(found.id));
      expect(named, `${story}: ${JSON.stringify(found, null, 1)}`).toBeDefined();
      await named?.mend(
        lab,
        found.id === named.id ? found.remedy : (await explainRow(lab, named)).remedy,
      );
      broken = broken.filter((row) => row !== named);
    }
    // A former primary asks an operator if the true one has changed before their first contact.
    await lab.pause(40_000);
    await lab.healed();
  }
});

describe('a healthy federation that loses 2 % of its packets is never called broken', () => {
  it.each(seeds([1, 2]))('seed %i', LIMIT, async (seed) => {
    const lab = await built(seed, 1, 1);
    lab.wanLoss(0.02);
    for (let round = 0; round < 16; round += 1) {
      const found = await lab.explain(
        round % 2 === 0 ? 'east' : 'west',
        'east',
        'west',
        TOKENS.reader,
      );
      expect(found.cause).toBe('');
      await lab.pause(2_000);
    }
  });
});

describe.each(seeds([2]))(
  'with three servers and two gateways in each datacenter, seed %i',
  (seed) => {
    let lab: SimulatedLab;
    beforeAll(async () => {
      lab = await built(seed, 3, 2);
    }, LIMIT.timeout);

    it('tries every gateway and every server, in both directions', LIMIT, async () => {
      const { healthy, hops } = await lab.explain('west', 'east', 'west', TOKENS.reader);
      expect(healthy).toBe(true);
      const texts = hops
        .filter(({ status }) => status === 'ok')
        .map(({ text }) => text)
        .join('\n');
      for (const site of ['east', 'west'] as const) {
        for (const node of [1, 2, 3]) expect(texts).toContain(`${site}-${node} answers`);
        for (const at of [1, 2])
          expect(texts).toContain(`${lab.gatewayAddress(site, at, 'lan')}:8443 accepts`);
      }
    });

    it('names the one gateway that is down, and says that the other works', LIMIT, async () => {
      await lab.killGateway('west', 2);
      const found = await lab.explain('east', 'east', 'west', TOKENS.reader);
      expect(found).toMatchObject({ healthy: false, hop: 'tcp', datacenter: 'west' });
      expect(found.cause).toMatch(/\.102:8443.* still reaches /);
      expect(found.cause).not.toMatch(/\.101:|cannot be reached/);
      await lab.startGateway('west', 2);
      await lab.healed();
    });

    it('names the one server that is cut off from the gateways', LIMIT, async () => {
      lab.simulation.network.partition('west-3', [
        'west-gateway-1',
        'west-gateway-2',
        'east-gateway-1',
        'east-gateway-2',
      ]);
      await lab.pause(20_000);
      const explained = await lab.ask('west', '/v1/federation/explain?from=west&to=east', {
        server: 3,
      });
      const found = JSON.parse(explained.body) as Explanation;
      expect(found).toMatchObject({ id: 'server.cut-off', datacenter: 'west' });
      expect(found.cause).toMatch(/^The server west-3 cannot .* west-[12] still reaches east\.$/);
      for (const server of [1, 3]) {
        const { body } = await lab.ask('west', '/v1/federation/status', { server });
        const { Summary } = JSON.parse(body) as { readonly Summary: string };
        expect(Summary).toMatch(/^The server west-3 does not reach east, but other servers do\./);
      }
      lab.simulation.network.heal();
      await lab.healed();
    });

    it('names the one server that is down', LIMIT, async () => {
      await lab.stopServer('west', 3);
      await lab.pause(30_000);
      const found = await lab.explain('east', 'east', 'west', TOKENS.reader);
      // Autopilot has removed it from the catalog by now, and so from the routes of the gateways.
      expect(found).toMatchObject({ id: 'route.unknown-server', datacenter: 'west' });
      expect(found.remedy).toMatch(/^Start that server/);
      expect(found.cause).toMatch(/^west-3 in west cannot be called/);
      await lab.startServer('west', 3);
      await lab.healed();
    });

    it('names a datacenter without a leader', LIMIT, async () => {
      for (const number of [2, 3]) await lab.stopServer('west', number);
      await lab.pause(30_000);
      for (const site of ['east', 'west'] as const) {
        const found = await lab.explain(site, 'east', 'west', TOKENS.recovery);
        expect(found).toMatchObject({ id: 'leader.none', datacenter: 'west' });
        expect(found.remedy).toContain('raft/peers.json');
      }
      for (const number of [2, 3]) await lab.startServer('west', number);
      await lab.healed();
    });

    const some = ROWS.filter(({ id }) =>
      /^(tcp\.|token\.unknown|tls\.expired|gateway\.not)/.test(id),
    );
    for (const row of some)
      it(`names it when ${row.name}`, LIMIT, async () => void (await playRow(lab, row)));
  },
);

describe.each(seeds([2]))('explain, seed %i', (seed) => {
  let lab: SimulatedLab;
  beforeAll(async () => {
    lab = await built(seed);
  }, LIMIT.timeout);

  it.each([
    ['west-1', 'east', 'server.silent'],
    ['west-gateway-1', 'east', 'proxy.silent'],
    ['east-gateway-1', 'east', 'proxy.silent'],
    ['east-1', 'west', 'server.silent'],
  ] as const)('answers in time while %s hangs', LIMIT, async (host, at, id) => {
    lab.host(host).freeze(30_000);
    const found = await lab.explain(at, 'east', 'west', TOKENS.reader);
    expect(found).toMatchObject({ id, datacenter: host.slice(0, 4) });
    expect(found.remedy).toContain('restart it');
    await lab.pause(30_000);
    await lab.healed();
  });

  it('says since when the primary is away, and which direction works', LIMIT, async () => {
    lab.wall('west', 'drops');
    await lab.restartGateways('west');
    await lab.pause(300_000);
    for (const site of ['east', 'west'] as const) {
      const { cause } = await lab.explain(site, 'east', 'west', TOKENS.reader);
      expect(cause).toMatch(/^The gateway of east gets no answer .* have failed since 20/);
      if (site === 'west') expect(cause).toMatch(/west reaches east\.$/);
    }
    lab.wall('west', 'open');
    await lab.healed();
  });

  it('names a datacenter that nobody knows', async () => {
    const found = await lab.explain('east', 'east', 'north', TOKENS.reader);
    expect(found.cause).toBe('east has never heard of a datacenter north. It knows east, west.');
    expect((await lab.explain('west', 'west', 'north', TOKENS.reader)).id).toBe(
      'datacenter.unknown',
    );
    expect((await lab.explain('east', 'north', 'south', TOKENS.reader)).healthy).toBe(false);
  });

  it('needs operator:read or the recovery token, and two names', async () => {
    const status = async (query: string, token: string) =>
      (await lab.ask('east', `/v1/federation/explain?${query}`, { token })).status;
    expect(await status('to=west', '')).toBe(403);
    expect(await status('to=west', TOKENS.west)).toBe(403);
    expect(await status('to=west', TOKENS.reader)).toBe(200);
    expect(await status('to=WEST', TOKENS.recovery)).toBe(200);
    for (const query of ['', 'to=east', 'to=10.0.2.1:8300', 'from=a.b&to=west']) {
      expect(await status(query, TOKENS.reader)).toBe(400);
    }
  });

  it('walks for nobody but a server with a certificate', async () => {
    const rpc = lab.agent('east-1')?.context.rpc;
    const asked = [
      rpc?.call(FEDERATION_SURVEY, ExplainRequest.of({ From: 'west', To: 'west' })),
      rpc?.call(FEDERATION_ECHO, EchoRequest.of({ From: 'west' })),
    ];
    const ends = await lab.simulation.settle(Promise.allSettled(asked));
    for (const end of ends)
      expect(String(end.status === 'rejected' && end.reason)).toContain('only a server');
  });

  it('refuses a ninth explanation at once, and leaves no connection behind', async () => {
    const open = () => lab.simulation.network.connections('east-1', 'east-gateway-1');
    await lab.pause(10_000);
    const before = open();
    const ask = () =>
      lab.request('east', '/v1/federation/explain?to=west', { token: TOKENS.reader });
    const answers = await lab.simulation.settle(Promise.all(Array.from({ length: 9 }, ask)));
    expect(answers.map(({ status }) => status).sort()).toEqual([...Array(8).fill(200), 500]);
    expect(answers.find(({ status }) => status === 500)?.body).toContain(
      '8 explanations are in progress',
    );
    await lab.pause(1_000);
    expect(open()).toBeLessThanOrEqual(before + 1);
  });

  it('explains the path between two secondaries when asked in the primary', LIMIT, async () => {
    await lab.restart('twin', { datacenter: 'north' });
    const explain = () => lab.explain('east', 'west', 'north', TOKENS.reader);
    await lab.until('the join of north', async () => (await explain()).healthy);
    expect(new Set((await explain()).hops.map(({ from }) => from))).toEqual(
      new Set(['west', 'north']),
    );
    lab.wall('twin', 'refuses');
    // The primary asks north on a connection that was open before.
    const { cause } = await explain();
    expect(cause).toMatch(/^The gateway of west is refused at .* north reaches west\.$/);
  });
});

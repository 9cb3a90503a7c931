// Makes each fault of the table in a federation of real processes. `federation explain` must name
// it, and doing what its remedy says must heal the federation.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Site, TOKENS } from '../../support/faults/lab.ts';
import { MAINTENANCE, playRow, ROWS, type Row } from '../../support/faults/table.ts';
import { CLIENT, HAS_NAMESPACES, type Peers, ProcessLab } from '../fault-lab.ts';
import { envoyPeer, newerConsulPeer, pathOr } from '../peers/find.ts';
import { figure, skipLoudly } from '../program.ts';

const POLL_MS = 1_000;

if (!HAS_NAMESPACES) {
  skipLoudly('faults of firewalls, addresses and names', 'they need root, unshare, ip and nft');
}
const envoy = pathOr('faults behind Envoys', envoyPeer());
const consul = pathOr('faults toward a datacenter of Consul', newerConsulPeer());

/** Federations in namespaces of their own do not disturb each other, and mostly wait. */
const TOGETHER = { concurrent: HAS_NAMESPACES };

function rows(...names: readonly RegExp[]): readonly Row[] {
  return names.map((name) => {
    const row = ROWS.find((one) => name.test(one.name));
    if (row === undefined) throw new Error(`no row is named ${name}`);
    return row;
  });
}

function table(
  title: string,
  [servers, gateways]: readonly [number, number],
  peers: Peers,
  played: readonly Row[],
  more: (lab: ProcessLab) => void = () => {},
): void {
  // Elections of three servers need a processor that is not busy with starting programs.
  describe(title, servers === 1 ? TOGETHER : {}, () => {
    describe('explain', { concurrent: false }, () => {
      const lab = new ProcessLab({ servers, gateways }, peers);
      beforeAll(() => lab.build(), 300_000);
      afterAll(() => {
        figure(`${title}: the slowest explanation took ${lab.slowestMs} ms`);
        return lab.close();
      });
      more(lab);
      for (const row of played) {
        test.skipIf(row.needsNamespace && !HAS_NAMESPACES)(
          `names it when ${row.name}`,
          async () => {
            await playRow(lab, row);
          },
          300_000,
        );
      }
    });
  });
}

const ALIVE = 1;
const READER = `-token=${TOKENS.reader}`;

/** Waits until `federation status` in a site ends with this code and prints this. */
async function statusSays(lab: ProcessLab, site: Site, code: number, text: RegExp, agent = 1) {
  let last = { code: null as number | null, text: '' };
  const says = async (): Promise<boolean> => {
    last = await lab.command(site, ['federation', 'status'], [READER], agent);
    if (last.code === code && text.test(last.text)) return true;
    await lab.pause(POLL_MS);
    return false;
  };
  await lab.until('the status', says, 60_000).catch(() => {});
  expect(last).toEqual({ code, text: expect.stringMatching(text) });
}

/** Neither command may make a server log that it lacks a method. */
function askingForeign(site: Site): (lab: ProcessLab) => void {
  const ours = site === 'east' ? 'west' : 'east';
  return (lab) => {
    test('and status ask for no method that it lacks, also at its client agent', async () => {
      await statusSays(lab, ours, 0, /^2 datacenters, all can be reached/);
      await lab.startServer(site, CLIENT);
      await statusSays(lab, site, 1, /All servers of that datacenter run Consul/, CLIENT);
      const asked = await lab.command(
        site,
        ['federation', 'explain'],
        [READER, 'east', 'west'],
        CLIENT,
      );
      expect(asked).toEqual({ code: 1, text: expect.stringContaining('which cannot explain') });
      await lab.stopServer(site, CLIENT);
      // A later remedy lists the gossip keys, for which every member that counts as alive must answer.
      await lab.until('the failure of the client agent', async () => {
        const members: { Status: number }[] = JSON.parse(await lab.must(site, '/v1/agent/members'));
        return members.filter(({ Status }) => Status === ALIVE).length === 1;
      });
      // The primary tries a push by itself: earlier releases have that method, but no tag for it.
      const lacking = /can't find (?!method FederationState\.Push)/;
      expect(lab.linesOf(`${site}-1`).filter((line) => lacking.test(line))).toEqual([]);
    });
  };
}

const RESTARTING = ROWS.filter(({ changes }) =>
  changes.some((one) => /^(data|servers) /.test(one)),
);

table('faults of settings', [1, 1], {}, RESTARTING);

table(
  'faults of tokens, certificates and paths',
  [1, 1],
  {},
  [...ROWS.filter((row) => !RESTARTING.includes(row)), MAINTENANCE],
  (lab) => {
    const explain = (...rest: readonly string[]) =>
      lab.command('east', ['federation', 'explain'], rest);

    test('prints each hop, and exits with 0, 1 or 2', async () => {
      const well = await explain(READER, 'east', 'west');
      figure(`\n${well.text}`);
      expect(well.text).toMatch(
        /^east -> west\n.*\nwest -> east\n.*\neast and west reach each other\.$/s,
      );
      expect(well.code).toBe(0);
      const unknown = await explain(READER, '-json', 'east', 'north');
      expect(JSON.parse(unknown.text)).toMatchObject({
        id: 'datacenter.unknown',
        hops: expect.any(Array),
      });
      expect(unknown.code).toBe(2);
      const refused = await explain('east', 'west');
      expect(refused).toMatchObject({ code: 1, text: expect.stringContaining('operator:read') });
    });

    test('and status answer at a client agent', async () => {
      await lab.startServer('west', CLIENT);
      await statusSays(lab, 'west', 0, /^2 datacenters, all reach each other/, CLIENT);
      const asked = await lab.command(
        'west',
        ['federation', 'explain'],
        [READER, 'east', 'west'],
        CLIENT,
      );
      expect(asked).toEqual({ code: 0, text: expect.stringMatching(/reach each other\.$/) });
      await lab.must('west', '/v1/agent/leave', { method: 'PUT', server: CLIENT });
    });

    test('and status warn of a deleted token of a gateway, also after its restart', async () => {
      const warning =
        /\nWarning: The token of the gateway on west-1 .*\n {2}Restart it with -token/;
      await lab.deleteToken('west');
      await statusSays(lab, 'east', 0, warning);
      await lab.restartGateways('west');
      await statusSays(
        lab,
        'west',
        2,
        /^The only gateway of west.*\n.*\n {2}Restart it with -token/,
      );
      await lab.createToken('west');
      await lab.restartGateways('west');
      await lab.healed();
    });

    test('and status name a certificate that ends while its server runs', async () => {
      await lab.reload('west', { certificate: 'ends soon' });
      await statusSays(lab, 'east', 2, /^The .*certificate of west-1 .*expired at/);
      const { id, remedy } = await lab.explain('west', 'west', 'east', TOKENS.reader);
      expect(id).toBe('tls.expired');
      await lab.reload('west', { certificate: 'valid' }, remedy);
      await lab.healed();
    });

    test.skipIf(!HAS_NAMESPACES)(
      'and the log name the closed port, not the local gateway',
      async () => {
        const from = lab.linesOf('east-1').length;
        const logged = () => lab.linesOf('east-1').slice(from).join('\n');
        lab.wall('west', 'refuses');
        await lab.restartGateways('west');
        const closed = `refused at ${lab.gatewayAddress('west', 1, 'wan')}:8443`;
        await lab.until('the line in the log', async () => logged().includes(closed));
        const { code, text } = await lab.command(
          'west',
          ['federation', 'explain'],
          [READER, 'east', 'west'],
        );
        figure(`\n${text}\n${logged()}`);
        expect(text).toMatch(
          /\nCause: .* is refused at .* west reaches east\.\nRemedy: .*open the port/,
        );
        expect(code).toBe(2);
        expect(logged()).not.toContain('cannot be dialed');
        lab.wall('west', 'open');
        await lab.healed();
      },
    );
  },
);

if (envoy !== null) {
  const outside = (row: Row): Row =>
    row.id.startsWith('tcp.')
      ? { ...row, cause: /^A server of \w+ (is refused at|gets no answer from) / }
      : row;
  const played = rows(
    /west refuses/,
    /west drops$/,
    /of west lacks -expose/,
    /is expired/,
    /gateway is killed/,
    /lacks operator/,
  );
  table('Envoys as gateways', [1, 1], { envoy }, played.map(outside), (lab) => {
    test('and status show a killed Envoy, and its return', async () => {
      await lab.killGateways('west');
      await statusSays(lab, 'west', 2, /^The only gateway of west, .* is down/);
      await lab.restartGateways('west');
      await statusSays(lab, 'east', 0, /^2 datacenters, all reach each other/);
    });
  });
}

const [TWIN] = rows(/second group/) as [Row];
const TOWARD_FOREIGN_PRIMARY = [
  ...rows(/lacks operator/, /another gossip key/, /another CA/, /east drops/, /ACLs are off/),
  ...rows(/of east lacks -expose/),
  {
    ...TWIN,
    cause: /^Two groups of servers call themselves west: [\d.]+:8300 and twin-1/,
    remedy: /^Give the new group another "datacenter"/,
  },
];

if (consul !== null) {
  const peers = { consul: { path: consul, site: 'east' } } as const;
  table('a primary of Consul', [1, 1], peers, TOWARD_FOREIGN_PRIMARY, askingForeign('east'));
  const [closed] = rows(/east drops/) as [Row];
  const wayBack: Row = {
    ...closed,
    name: 'it cannot call back',
    at: 'east',
    id: 'call.no-way-back',
    datacenter: 'west',
    cause: /^east reaches west, but a call from west to east fails/,
    remedy: /^Allow TCP from west to [\d.]+:8443/,
  };
  const secondary = rows(/is expired/, /west refuses/, /large packets/);
  table(
    'a secondary of Consul',
    [1, 1],
    { consul: { path: consul, site: 'west' } },
    [...secondary, wayBack],
    askingForeign('west'),
  );
}

table(
  'three servers and two gateways',
  [3, 2],
  {},
  rows(/west refuses/, /is expired/, /gateway is killed/),
);

// Makes each fault of the table in a federation of real processes. `federation explain` must name
// it, and doing what its remedy says must heal the federation.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TOKENS } from '../support/faults/lab.ts';
import { playRow, ROWS, type Row } from '../support/faults/table.ts';
import { HAS_NAMESPACES, type Peers, ProcessLab } from './fault-lab.ts';
import { envoyPeer, newerConsulPeer, pathOr } from './peers/find.ts';
import { figure, skipLoudly } from './program.ts';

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
        );
      }
    });
  });
}

const RESTARTING = ROWS.filter(({ changes }) =>
  changes.some((one) => /^(data|servers) /.test(one)),
);

table('faults of settings', [1, 1], {}, RESTARTING);

table(
  'faults of tokens, certificates and paths',
  [1, 1],
  {},
  ROWS.filter((row) => !RESTARTING.includes(row)),
  (lab) => {
    const explain = (...rest: readonly string[]) =>
      lab.command('east', ['federation', 'explain'], rest);
    const reader = `-token=${TOKENS.reader}`;

    test('prints each hop, and exits with 0, 1 or 2', async () => {
      const well = await explain(reader, 'east', 'west');
      figure(`\n${well.text}`);
      expect(well.text).toMatch(
        /^east -> west\n.*\nwest -> east\n.*\neast and west reach each other\.$/s,
      );
      expect(well.code).toBe(0);
      const unknown = await explain(reader, '-json', 'east', 'north');
      expect(JSON.parse(unknown.text)).toMatchObject({
        id: 'datacenter.unknown',
        hops: expect.any(Array),
      });
      expect(unknown.code).toBe(2);
      const refused = await explain('east', 'west');
      expect(refused).toMatchObject({ code: 1, text: expect.stringContaining('operator:read') });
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
          [reader, 'east', 'west'],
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
  table('Envoys as gateways', [1, 1], { envoy }, played.map(outside));
}

if (consul !== null) {
  const primary = rows(
    /lacks operator/,
    /another gossip key/,
    /another CA/,
    /east drops/,
    /ACLs are off/,
  );
  table('a primary of Consul', [1, 1], { consul: { path: consul, site: 'east' } }, primary);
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
  table('a secondary of Consul', [1, 1], { consul: { path: consul, site: 'west' } }, [
    ...secondary,
    wayBack,
  ]);
}

table(
  'three servers and two gateways',
  [3, 2],
  {},
  rows(/west refuses/, /is expired/, /gateway is killed/),
);

/** Goal: the scrape of a federation stays within its limits and valid, whatever a datacenter sends. */

import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { packed, scrapeText, seriesMaxAmong } from '../../../src/federation/metrics/scrape.ts';
import { gauge, healthGroups, withinLimit } from '../../../src/federation/metrics/series.ts';
import type { NodeInfo } from '../../../src/model/catalog/catalog.ts';
import type { ScrapedDatacenter, Series } from '../../../src/model/federation/metrics.ts';
import { METRICS } from '../../../src/world/metrics/catalog.ts';
import { metricName } from '../../../src/world/metrics/prometheus.ts';
import { atOnce } from '../../../src/world/turns.ts';

function linesOf(Series: readonly Series[], more: Partial<ScrapedDatacenter> = {}): string[] {
  const Packed = atOnce(packed({ Series, Dropped: 0 }));
  const shop = { Name: 'shop', Up: true, Missing: '', SeriesMax: 100, Packed, ...more };
  const lines = atOnce(scrapeText([shop]))
    .join('')
    .split('\n');
  return lines.filter((line) => line !== '' && !line.startsWith('#'));
}

it('any name of a service gives one valid line', async () => {
  const LINE = /^consul_service_instances\{dc="shop",service="(?:[^"\\\n]|\\["\\n])*"\} 1$/;
  const name = fc.string({ unit: fc.constantFrom('"', '\\', '\n', '\t', '\u0001', 'n', 'é', '}') });
  await fc.assert(
    fc.property(name, (service) => {
      const lines = linesOf([gauge('service.instances', 1, { service })]);
      expect(lines).toHaveLength(4);
      expect(lines[2]).toMatch(LINE);
    }),
  );
});

it('a datacenter cannot speak for another, break the format, or pass its limit', () => {
  const bad = [
    gauge('service.instances', 0, { dc: 'hub' }),
    gauge('a 1\nb', 0),
    gauge('odd', 0, { __name__: 'up' }),
    { ...gauge('odd', 0), Type: 'constructor' },
    { ...gauge('odd', 0), Suffix: '{dc="hub"}' },
    gauge('datacenter_up', 0),
    gauge('twice', 1),
    gauge('twice', 2),
    gauge('beyond', 1),
  ];
  expect(linesOf(bad, { SeriesMax: 8 })).toEqual([
    'consul_datacenter_up{dc="shop"} 1',
    'consul_datacenter_reporting{dc="shop",reason=""} 1',
    'consul_twice{dc="shop"} 1',
    'consul_datacenter_series_dropped{dc="shop"} 8',
  ]);
});

it('a reply that is damaged, or unpacks to too much, is reported and not taken for empty', () => {
  const huge = atOnce(
    packed({ Series: [gauge('x', 1, { long: 'x'.repeat(400_000) })], Dropped: 0 }),
  );
  for (const Packed of [[Buffer.from('junk')], [], huge]) {
    expect(linesOf([], { Packed })).toEqual([
      'consul_datacenter_up{dc="shop"} 1',
      'consul_datacenter_reporting{dc="shop",reason="failed"} 0',
    ]);
  }
});

it('at the limit, the service that fails is kept, with all its series', () => {
  const Services = Array.from({ length: 500 }, (_, n) => ({
    ID: `${n}`,
    Service: `s${n}`,
    Kind: '',
  }));
  const Checks = [
    { CheckID: 'port', ServiceID: '499', Status: 'critical' },
    { CheckID: 'federation:shop', ServiceID: '', Status: 'critical' },
  ];
  const groups = atOnce(
    healthGroups([{ Node: 'n', Services, Checks } as unknown as NodeInfo], new Map()),
  );
  const { Series, Dropped } = atOnce(withinLimit(groups, 6));
  expect(
    Series.map(({ Name, Labels, Value }) => `${Name} ${Labels?.['service'] ?? ''} ${Value}`),
  ).toEqual([
    'nodes.registered  1',
    'nodes.critical  0',
    'service.instances s499 1',
    'service.instances_critical s499 1',
    'service.instances_warning s499 0',
  ]);
  expect(Dropped).toBe(499 * 3);
  expect([2, 100, 1_000].map(seriesMaxAmong)).toEqual([10_000, 500, 100]);
});

it('a dead sidecar, and a node that gossip does not know, leave no instance healthy', () => {
  const sidecar = { Kind: 'connect-proxy', Proxy: { DestinationServiceID: 'a' } };
  const nodeWith = (Node: string, failing = 'none') => ({
    Node,
    Services: [
      { ID: 'a', Service: `of ${Node}`, Kind: '' },
      { ID: 'b', Service: 'sidecar', ...sidecar },
    ],
    Checks: [{ CheckID: 'port', ServiceID: failing, Status: 'critical' }],
  });
  const nodes = [nodeWith('well'), nodeWith('proxy', 'b'), nodeWith('unseen'), nodeWith('missing')];
  const judged = new Map(
    (['unseen', 'missing'] as const).map((name) => [name, { name, isServer: false, state: name }]),
  );
  const bad = atOnce(healthGroups(nodes as unknown as NodeInfo[], judged))
    .flatMap(({ series }) => series)
    .filter(({ Name, Value, Labels }) => /^node\.|_/.test(Name) && Value > 0 && !Labels?.['kind'])
    .map(({ Name, Labels }) => `${Name} ${Labels?.['node'] ?? Labels?.['service']}`);
  expect(bad).toEqual([
    'node.unseen unseen',
    'node.critical missing',
    'service.instances_critical of proxy',
    'service.instances_warning of unseen',
    'service.instances_critical of missing',
  ]);
});

it('a service with an enormous name is left out, and the others arrive', () => {
  const names = ['x'.repeat(500_000), ...Array.from({ length: 300 }, (_, n) => `s${n}`)];
  const groups = names.map(
    (service) => ({ rank: 'usual', series: [gauge('one', 1, { service })] }) as const,
  );
  const kept = atOnce(withinLimit(groups, 400));
  const lines = linesOf([], { SeriesMax: 400, Packed: atOnce(packed(kept)) });
  expect([lines.length, lines.at(-1)]).toEqual([
    303,
    'consul_datacenter_series_dropped{dc="shop"} 1',
  ]);
});

it.each(['backup.missing', 'backup.old', 'audit.failing', 'history.failing'])(
  'a shipped rule alerts for the warning %s',
  (kind) => {
    const rules = readFileSync('deploy/monitoring/alerts.yml', 'utf8');
    const selected = [...rules.matchAll(/consul_federation_warnings\{kind=~"(.*?)"/g)];
    expect(selected.flatMap(([, kinds = '']) => kinds.split('|'))).toContain(kind);
  },
);

it('the shipped rules and dashboard read only metrics of the catalog', () => {
  const known = Object.values(METRICS).flatMap((all) =>
    all.map(([name]) => metricName(`consul.${name}`)),
  );
  for (const file of ['alerts.yml', 'dashboard.json']) {
    const read = readFileSync(`deploy/monitoring/${file}`, 'utf8').match(/consul_\w+/g) ?? ['none'];
    expect(read.filter((name) => !known.includes(name))).toEqual([]);
  }
});

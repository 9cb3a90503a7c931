// A real Prometheus scrapes with the shipped job, and gives its target a label `dc`, as one does that
// watches other things too. promtool cannot show this, since it neither scrapes nor relabels.

import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { reservePort } from '../../support/world/reserved-port.ts';
import { debianPeer, pathOr } from '../peers/find.ts';
import { until } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const prometheus = pathOr('the scrape with a target label', debianPeer('prometheus', 'prometheus'));

/** Two datacenters count calls: if both got the target's `dc`, CallsRefused could not be evaluated. */
const SERIES = `consul_datacenter_up{dc="east"} 1
consul_datacenter_up{dc="north"} 1
consul_datacenter_up{dc="west"} 0
consul_datacenter_counts_calls{dc="east"} 1
consul_datacenter_counts_calls{dc="north"} 1
consul_service_refusals{dc="north",source="app",source_dc="east",destination="db",destination_dc="north",seen_by="service",node="n",proxy="db:21000"} 3
`;

interface Rule {
  readonly name: string;
  readonly health: string;
  readonly lastError?: string;
  readonly lastEvaluation: string;
  readonly alerts?: readonly object[];
}

const hosts = new Hosts();
const target = createServer((_, answer) =>
  answer.setHeader('Content-Type', 'text/plain').end(SERIES),
);

afterAll(async () => {
  await hosts.close();
  target.close();
});

/** Starts Prometheus with the shipped files, but once a second. Resolves with the URL of its API. */
async function startScraping(labels: string): Promise<string> {
  await once(target.listen(0, '127.0.0.1'), 'listening');
  const { port } = target.address() as AddressInfo;
  const shipped = readFileSync('deploy/monitoring/prometheus.yml', 'utf8');
  const job = shipped.replace("['127.0.0.1:8500']", `['127.0.0.1:${port}'], labels: { ${labels} }`);
  expect(job, 'the shipped job has another target').not.toBe(shipped);
  const host = hosts.host('prometheus');
  writeFileSync(join(host.folder, 'prometheus.yml'), job.replaceAll('15s', '1s'));
  writeFileSync(join(host.folder, 'metrics.token'), 'none');
  copyFileSync('deploy/monitoring/alerts.yml', join(host.folder, 'alerts.yml'));
  const address = `127.0.0.1:${await reservePort()}`;
  host.launch([
    prometheus ?? '',
    '--config.file=prometheus.yml',
    // Debian's build would keep its data in /var/lib, where the next run would find them.
    '--storage.tsdb.path=data',
    `--web.listen-address=${address}`,
  ]);
  return `http://${address}/api/v1`;
}

/** Empty while Prometheus starts. */
async function readRules(api: string): Promise<readonly Rule[]> {
  const answer = await fetch(`${api}/rules`).catch(() => undefined);
  if (!answer?.ok) return [];
  const groups: readonly { rules: Rule[] }[] = JSON.parse(await answer.text()).data.groups;
  return groups.flatMap(({ rules }) => rules);
}

test.skipIf(!prometheus)('a target label dc changes no alert, and fails no rule', async () => {
  const api = await startScraping('dc: east');
  let rules: readonly Rule[] = [];
  const alertsOf = (alert: string) => rules.find(({ name }) => name === alert)?.alerts ?? [];
  await until('a pending alert', READY_MS, async () => {
    rules = await readRules(api);
    return alertsOf('DatacenterDown').length > 0;
  });
  // A rule is healthy while it has no data, so each must be evaluated again.
  const scrapedMs = Date.now();
  await until('an evaluation of all rules', READY_MS, async () => {
    rules = await readRules(api);
    return rules.length > 0 && rules.every((rule) => Date.parse(rule.lastEvaluation) > scrapedMs);
  });

  const failing = rules.filter(({ health }) => health !== 'ok');
  expect(failing.map(({ name, lastError }) => `${name}: ${lastError}`)).toEqual([]);
  expect(alertsOf('DatacenterDown')).toMatchObject([
    {
      labels: { dc: 'west', target_dc: 'east' },
      annotations: { summary: expect.stringMatching(/^west does not answer/) },
    },
  ]);
  // `up` has no `dc` of its own, and must not get that of the target.
  const { result } = JSON.parse(await (await fetch(`${api}/query?query=up`)).text()).data;
  expect(result).toMatchObject([{ metric: { target_dc: 'east' } }]);
  expect(result[0].metric).not.toHaveProperty('dc');
});

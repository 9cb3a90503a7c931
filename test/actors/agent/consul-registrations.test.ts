/** The files are those of a Consul 2.1 with a service, its sidecar, and the node in maintenance. */

import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import { createLocalStore } from '../../../actors/agent/local-store.ts';
import { EMPTY_LOCAL_VIEW } from '../../../src/agent/local/definitions.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';

const RECORDED = new URL('../../vectors/consul-2.1-registrations.json', import.meta.url);
const FILES: Record<string, object> = JSON.parse(readFileSync(RECORDED, 'utf8'));

async function folderOfConsul(change = (text: string) => text) {
  const simulation = createSimulation({ seed: 'consul' });
  const { disk, clock } = simulation.host({ name: 'n1', addresses: ['10.0.0.1'] }).world;
  for (const [name, content] of Object.entries(FILES)) {
    const text = JSON.stringify('Expires' in content ? { ...content, Expires: 9e9 } : content);
    await simulation.settle(disk.makeDirectory(dirname(`/data/${name}`)));
    await simulation.settle(disk.writeFileAtomic(`/data/${name}`, Buffer.from(change(text))));
  }
  const log = createMemoryLog();
  const store = () => createLocalStore({ disk, clock, folder: '/data', log });
  return { store, lines: log.lines, simulation };
}

it('takes over services, checks, results and maintenance, once', async () => {
  const { store, simulation } = await folderOfConsul();
  const first = store();
  const { services, checks } = await simulation.settle(first.load());
  expect(services.get('web')).toMatchObject({ token: 'tok', service: { Port: 80 } });
  expect(services.get('web-sidecar-proxy')?.service).toMatchObject({
    LocallyRegisteredAsSidecar: true,
    Proxy: { Upstreams: [{ DestinationName: 'db', LocalBindPort: 9191 }] },
  });
  expect(Object.fromEntries(checks)).toMatchObject({
    _node_maintenance: {
      definition: { notes: 'x', run: { kind: 'maintenance' } },
      check: { Status: 'critical' },
    },
    'service:web:1': {
      definition: { run: { ttlMs: 3_600_000 } },
      check: { Status: 'warning', Output: 'hm' },
    },
    'service:web:2': {
      definition: { serviceId: 'web', run: { kind: 'http', intervalMs: 10_000 } },
    },
    'service:web-sidecar-proxy:1': { definition: { run: { address: '127.0.0.1:21000' } } },
    'service:web-sidecar-proxy:2': { definition: { run: { kind: 'alias', service: 'web' } } },
  });
  await simulation.settle(first.save(EMPTY_LOCAL_VIEW));
  expect((await simulation.settle(store().load())).services.size).toBe(0);
});

it('leaves out a service with a check that cannot be run, and names it', async () => {
  const inWindows = (text: string) =>
    text.includes('/v1/status/leader') ? text.replace('"OSService":""', '"OSService":"x"') : text;
  const { store, lines, simulation } = await folderOfConsul(inWindows);
  const { services, checks } = await simulation.settle(store().load());
  expect([services.has('web'), checks.has('service:web:1')]).toEqual([false, false]);
  expect(JSON.stringify(lines)).toMatch(/service:web:2.*only for Windows/);
});

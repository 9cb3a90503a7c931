/** Goal: Traefik routes by the tags of services and by keys, and calls into the mesh as itself. */

import { afterAll, beforeAll, describe, test } from 'vitest';
import { answers, Host, LIMIT_MS, MOBIUS, programFor, ROOT } from './host.ts';

const traefik = programFor('Traefik', 'traefik');

const RULES = `
  service "traefik" { policy = "write" }
  service_prefix "" { policy = "read" }
  node_prefix "" { policy = "read" }
  agent_prefix "" { policy = "read" }
  key_prefix "traefik" { policy = "read" }`;
/** Each answers with its port. */
const SERVICES = `for (const port of [9001, 9002])
  require('http').createServer((_, to) => to.end(String(port))).listen(port)`;

let host: Host;

const call = (name: string) => () => host.curl('-H', `Host: ${name}`, '127.0.0.1:8080');
const tags = (name: string) => [
  'traefik.enable=true',
  `traefik.http.routers.${name}.rule=Host(\`${name}\`)`,
];
const register = (service: object) => host.put('agent/service/register', service);

describe.skipIf(!traefik)('Traefik', { timeout: LIMIT_MS }, () => {
  beforeAll(async () => {
    host = await Host.open();
    host.sandbox.start(process.execPath, '-e', SERVICES);
    await host.startMobius();
    const token = await host.tokenWith('traefik', RULES);
    const config = {
      global: { checkNewVersion: false, sendAnonymousUsage: false },
      entryPoints: { web: { address: '127.0.0.1:8080' } },
      providers: {
        providersThrottleDuration: '100ms',
        consul: { endpoints: ['127.0.0.1:8500'], token },
        consulCatalog: {
          endpoint: { address: '127.0.0.1:8500', token },
          exposedByDefault: false,
          connectAware: true,
          refreshInterval: '200ms',
        },
      },
    };
    await host.put(
      'kv/traefik/http/services/keys/loadbalancer/servers/0/url',
      'http://127.0.0.1:9001',
    );
    host.sandbox.start(traefik ?? '', `--configFile=${host.file('traefik.yaml', config)}`);
  }, LIMIT_MS);

  afterAll(() => host?.close());

  test('routes by tags, to healthy instances only', async () => {
    for (const Port of [9001, 9002]) {
      const Check = { TTL: '1h', Status: Port === 9001 ? 'passing' : 'critical' };
      await register({ ID: `shop-${Port}`, Name: 'shop', Port, Tags: tags('shop'), Check });
    }
    await answers(call('shop'), /^9001$/);
    await host.put('agent/check/pass/service:shop-9002');
    await answers(call('shop'), /^9002$/);
    await host.put('agent/check/fail/service:shop-9001');
    await host.put('agent/service/maintenance/shop-9002?enable=true');
    await answers(call('shop'), /^404 page not found/);
  });

  test('routes by keys, and follows their changes', async () => {
    await host.put('kv/traefik/http/routers/keys/service', 'keys');
    await host.put('kv/traefik/http/routers/keys/rule', 'Host(`keys`)');
    await answers(call('keys'), /^9001$/);
    await host.put(
      'kv/traefik/http/services/keys/loadbalancer/servers/0/url',
      'http://127.0.0.1:9002',
    );
    await answers(call('keys'), /^9002$/);
    await host.api('kv/traefik/http/routers/keys?recurse', '-XDELETE');
    await answers(call('keys'), /^404 page not found/);
  });

  test('calls a sidecar with its own certificate when an intention allows it', async () => {
    const Tags = [...tags('api'), 'traefik.consulcatalog.connect=true'];
    const SidecarService = { Check: { TCP: '127.0.0.1:21000', Interval: '1s' } };
    await register({ Name: 'api', Port: 9002, Tags, Connect: { SidecarService } });
    host.sandbox.start(...MOBIUS, 'connect', 'proxy', '-sidecar-for=api', `-token=${ROOT}`);
    await answers(call('api'), /^(Bad Gateway|Internal Server Error)/);
    const Sources = [{ Name: 'traefik', Action: 'allow' }];
    await host.put('config', { Kind: 'service-intentions', Name: 'api', Sources });
    await answers(call('api'), /^9002$/);
  });
});

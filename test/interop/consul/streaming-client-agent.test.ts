/**
 * Client agents of Consul that watch services by gRPC streaming, with our servers: 1.10 and later
 * by default, 1.9 by configuration. CONSUL_BIN_NEW is the path of the newer one, whose sidecars
 * carry traffic in these tests.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { createServer } from 'node:http';
import { dirname } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { unexplained } from '../client-agent/log-lines.ts';
import { type Agent, MixedDatacenter } from '../mixed-datacenter.ts';
import { consulPeer, envoyPeer, isConsulSince, newerConsulPeer, pathOr } from '../peers/find.ts';
import { figure, until } from '../program.ts';

const READY_LIMIT_MS = 90_000;
const TRAFFIC_LIMIT_MS = 60_000;
const SERVICE_PORT = 9090;
const UPSTREAM_PORT = 9191;
const NEWER = pathOr('client agents since Consul 1.10', newerConsulPeer());
const OLDER = pathOr('a client agent of Consul 1.9 that streams', consulPeer());
const PORTS = { dns: -1, serf_wan: -1, grpc: 8502 };

const VARIANTS = [
  { title: 'a newer agent as it is', consul: NEWER, subnet: 41, settings: { ports: PORTS } },
  {
    title: 'an agent of 1.9 that is told to stream',
    consul: OLDER !== null && isConsulSince(OLDER, 1, 9) ? OLDER : null,
    subnet: 42,
    settings: { ports: PORTS, use_streaming_backend: true },
  },
];

interface Instance {
  readonly Node: { readonly Node: string };
  readonly Service: { readonly Port: number };
  readonly Checks: readonly { readonly CheckID: string; readonly Status: string }[];
}

interface Health {
  readonly index: number;
  readonly instances: readonly Instance[];
}

async function health(agent: Agent, query: string): Promise<Health> {
  const { status, text, headers } = await agent.ask(`/v1/health/${query}`);
  expect(status, text).toBe(200);
  return { index: Number(headers.get('x-consul-index')), instances: JSON.parse(text) };
}

const ports = ({ instances }: Health): readonly number[] =>
  instances.map(({ Service }) => Service.Port).toSorted();

for (const variant of VARIANTS)
  describe.skipIf(variant.consul === null)(variant.title, () => {
    let datacenter: MixedDatacenter;
    let client: Agent;
    let other: Agent;

    beforeAll(async () => {
      datacenter = await MixedDatacenter.start({
        consul: variant.consul ?? '',
        subnet: variant.subnet,
        servers: ['mobius', 'mobius', 'mobius'],
        clients: ['consul', 'mobius'],
        security: 'open',
        clientSettings: variant.settings,
      });
      [client, other] = datacenter.clients as [Agent, Agent];
    }, READY_LIMIT_MS);

    afterAll(() => datacenter?.stop());

    const register = async (agent: Agent, service: object): Promise<void> => {
      const { status, text } = await agent.put('/v1/agent/service/register', service);
      expect(status, text).toBe(200);
    };

    test('its cache of a service follows the catalog', async () => {
      expect((await health(client, 'service/web?cached')).instances).toEqual([]);
      await register(other, { Name: 'web', Port: 81 });
      await register(client, { Name: 'web', Port: 80, Check: { CheckID: 'alive', TTL: '1h' } });
      await until('both instances', READY_LIMIT_MS, async () => {
        return ports(await health(client, 'service/web?cached')).join() === '80,81';
      });
      expect(ports(await health(client, 'service/web?cached&passing'))).toEqual([81]);
    });

    test('a blocking query is answered by the next change, and by no other', async () => {
      const before = await health(client, 'service/web?cached');
      const began = performance.now();
      const waiting = health(client, `service/web?index=${before.index}&wait=60s`);
      await register(other, { Name: 'db', Port: 5432 });
      const idle = await health(client, `service/web?index=${before.index}&wait=1s`);
      expect(idle.index).toBe(before.index);
      await client.put('/v1/agent/check/pass/alive');
      const after = await waiting;
      figure(`${variant.title}: news after ${Math.round(performance.now() - began)} ms`);
      expect(after.index).toBeGreaterThan(before.index);
      const checks = after.instances.flatMap(({ Checks }) => Checks);
      expect(checks.find(({ CheckID }) => CheckID === 'alive')?.Status).toBe('passing');
    });

    test('continues when the servers are restarted one after the other', async () => {
      for (const server of datacenter.servers) {
        await server.end('SIGKILL');
        server.start();
        await datacenter.healthy();
      }
      await register(other, { Name: 'web', Port: 82 });
      await until('the new port', READY_LIMIT_MS, async () => {
        const { status, text } = await client.ask('/v1/health/service/web?cached');
        return (
          status === 200 && ports({ index: 0, instances: JSON.parse(text) }).join() === '80,82'
        );
      });
    });

    test('its log has no other errors', () => {
      // Errors caused by the killed servers.
      const lost =
        /(subscribe call failed|Request error:|RPC failed to server:).*(Unavailable|EOF|stream closed)|Failed fallback (TCP )?ping/;
      expect(unexplained(client.lines).filter((line) => !lost.test(line))).toEqual([]);
    });
  });

const ENVOY = NEWER === null ? null : pathOr('sidecars of a newer agent', envoyPeer());

describe.skipIf(ENVOY === null)('sidecars of a newer agent', () => {
  let datacenter: MixedDatacenter;
  const envoys: ChildProcess[] = [];
  const service = createServer((_, answer) => void answer.end('hello'));

  afterAll(async () => {
    for (const envoy of envoys) envoy.kill('SIGKILL');
    service.close();
    await datacenter?.stop();
  });

  function sidecar(agent: Agent, name: string, admin: number): void {
    const args = ['connect', 'envoy', `-sidecar-for=${name}`, '-ignore-envoy-compatibility'];
    const bind = `-admin-bind=${agent.address}:${admin}`;
    const env = {
      ...process.env,
      PATH: `${dirname(ENVOY ?? '')}:${process.env['PATH']}`,
      CONSUL_HTTP_ADDR: agent.http,
      CONSUL_GRPC_ADDR: `${agent.address}:${PORTS.grpc}`,
    };
    const own = ['--', '--use-dynamic-base-id', '-l', 'error'];
    envoys.push(spawn(NEWER ?? '', [...args, bind, ...own], { env, stdio: 'ignore' }));
  }

  test('carry traffic between services', {
    timeout: READY_LIMIT_MS + TRAFFIC_LIMIT_MS,
  }, async () => {
    datacenter = await MixedDatacenter.start({
      consul: NEWER ?? '',
      subnet: 43,
      servers: ['mobius'],
      clients: ['consul'],
      security: 'open',
      clientSettings: { ports: PORTS },
    });
    const [agent] = datacenter.clients as [Agent];
    const { address } = agent;
    await new Promise<void>((resolve) => void service.listen(SERVICE_PORT, address, resolve));
    const upstream = {
      DestinationName: 'api',
      LocalBindAddress: address,
      LocalBindPort: UPSTREAM_PORT,
    };
    const services = [
      { Name: 'api', Port: SERVICE_PORT, Proxy: { LocalServiceAddress: address } },
      { Name: 'web', Port: 9092, Proxy: { LocalServiceAddress: address, Upstreams: [upstream] } },
    ];
    for (const [at, { Proxy: proxy, ...facts }] of services.entries()) {
      const SidecarService = { Address: address, Port: 21_000 + at, Proxy: proxy };
      const body = { ...facts, Address: address, Connect: { SidecarService } };
      const { status, text } = await agent.put('/v1/agent/service/register', body);
      expect(status, text).toBe(200);
      sidecar(agent, facts.Name, 19_000 + at);
    }
    await until('an answer through both', TRAFFIC_LIMIT_MS, async () => {
      const answer = await fetch(`http://${address}:${UPSTREAM_PORT}`).catch(() => null);
      return (await answer?.text()) === 'hello';
    });
  });
});

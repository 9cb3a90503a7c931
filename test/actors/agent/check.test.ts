/** Goal: checks run on the world's clock and network, and have the same results as in Consul. */

import { describe, expect, it } from 'vitest';
import { createActor, fromCallback } from 'xstate';
import { CheckPool } from '../../../actors/agent/check.ts';
import { AgentTokens } from '../../../src/acl/agent-tokens.ts';
import type {
  CheckDefinition,
  CheckRun,
  LocalView,
  ProbeRun,
} from '../../../src/agent/local/definitions.ts';
import {
  type CheckResult,
  emptyLocalState,
  localView,
  withCheck,
  withResults,
  withService,
} from '../../../src/agent/local/state.ts';
import { NodeService } from '../../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import { ExposePath } from '../../../src/model/catalog/service-parts.ts';
import { callerBy } from '../../../src/rpc/method.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { check } from '../../support/agents/check-definition.ts';

const HOST = '10.0.0.1';

const INTERVALS = { intervalMs: 10_000, timeoutMs: 5_000 };
const TCP: CheckRun = { kind: 'tcp', address: `${HOST}:80`, ...INTERVALS };
const HTTP: CheckRun = {
  kind: 'http',
  url: `http://${HOST}:80/health?x=1`,
  method: 'GET',
  body: '',
  header: { 'X-Token': ['t'] },
  redirects: 'follow',
  tlsSkipVerify: false,
  tlsServerName: '',
  ...INTERVALS,
};

/** An agent without a machine: results are applied directly to its state. */
function start(definition: CheckDefinition) {
  const simulation = createSimulation({ seed: 'checks' });
  const { world } = simulation.host({ name: 'n1', addresses: [HOST] });
  const results: CheckResult[] = [];
  const row = NodeService.of({ ID: 'web', Service: 'web' });
  const service = { service: row, token: '', origin: 'client' } as const;
  let state = withService(emptyLocalState('n1'), service, [], 'keep');
  const runner: CheckPool = new CheckPool({
    world,
    parent: createActor(fromCallback(() => {})).start(),
    rpc: callerBy(() => Promise.reject(new Error('no servers'))),
    datacenter: 'dc1',
    tokens: new AgentTokens('n1', 'allow'),
    tls: async () => ({ caPem: [] }),
    settings: { outputBytesMax: 4096 },
    withdraw: () => {},
    report(reported) {
      results.push(reported);
      state = withResults(state, [reported]);
      runner.reconcile(localView(state), 0);
    },
    doom: () => {},
  });
  const empty: LocalView = localView(state);
  state = withCheck(state, definition);
  runner.reconcile(localView(state), 0);
  return { simulation, world, runner, results, empty };
}

it('uses the proxy of its service as soon as that exposes checks', async () => {
  const { simulation, runner, results, empty } = start(check(HTTP));
  await simulation.run(100);
  const local = { check: HealthCheck.of({ CheckID: 'c' }), definition: check(HTTP) };
  const run = { ...HTTP, url: `http://${HOST}:21500/health?x=1` } as ProbeRun;
  const path = ExposePath.of({ ListenerPort: 21_500 });
  const exposed = new Map([['c', { serviceId: 'web', path, run }]]);
  runner.reconcile({ ...empty, checks: new Map([['c', local]]), exposed }, 0);
  await simulation.run(100);
  expect(results[0]?.output).toContain(`dial tcp ${HOST}:80:`);
  expect(results[1]?.output).toContain(`dial tcp ${HOST}:21500:`);
  runner.stop();
});

describe('a TCP check', () => {
  it('runs at once, and repeatedly until the service listens', async () => {
    const { simulation, world, results, runner } = start(check(TCP));
    await simulation.run(100);
    expect(results).toEqual([
      { id: 'c', status: 'critical', output: `dial tcp ${HOST}:80: connect: connection refused` },
    ]);
    await simulation.settle(
      world.network.listenTcp({ address: HOST, port: 80 }, (stream) =>
        stream.listen({ data: () => {} }),
      ),
    );
    await simulation.run(300);
    expect(results.at(-1)).toEqual({
      id: 'c',
      status: 'passing',
      output: `TCP connect ${HOST}:80: Success`,
    });
    runner.stop();
  });

  it('runs at once, and soon again, when its service is about to listen', async () => {
    const { simulation, results, runner } = start(check(TCP));
    await simulation.run(3_000);
    const before = results.length;
    runner.notify('other', 'check.hurried');
    runner.notify('web', 'check.hurried');
    await simulation.run(100);
    expect(results.length).toBe(before + 2);
    runner.stop();
  });

  it('falls back to its interval when the service does not start', async () => {
    const { simulation, results, runner } = start(check(TCP));
    await simulation.run(20_000);
    // At 0, 0.25, 0.56, 0.95, 1.4, 2.1, 2.8, 3.8, 5, 6.5, 8.3, 11, 14 and 17 s.
    expect(results).toHaveLength(14);
    await simulation.run(100_000);
    expect(results.length).toBeLessThan(14 + 15);
    runner.stop();
  });

  it('also runs again soon when it was passing at another address', async () => {
    const { simulation, results, runner } = start(check(TCP, { status: 'passing' }));
    await simulation.run(1_000);
    expect(results.map(({ status }) => status)).toEqual(Array(4).fill('critical'));
    runner.stop();
  });

  it('needs the configured number of failures in a row', async () => {
    const counted = check(TCP, { failuresBeforeCritical: 3 });
    const { simulation, world, results, runner } = start(counted);
    const listener = await simulation.settle(
      world.network.listenTcp({ address: HOST, port: 80 }, (stream) =>
        stream.listen({ data: () => {} }),
      ),
    );
    await simulation.run(100);
    expect(results.map((result) => result.status)).toEqual(['passing']);
    await listener.close();
    await simulation.run(20_400);
    expect(results.at(-1)?.status).toBe('passing');
    await simulation.run(10_000);
    expect(results.at(-1)?.status).toBe('critical');
    runner.stop();
  });

  it('stops when it is removed', async () => {
    const { simulation, results, runner, empty } = start(check(TCP));
    await simulation.run(100);
    runner.reconcile(empty, 0);
    await simulation.run(60_000);
    expect(results).toHaveLength(1);
    runner.stop();
  });
});

describe('an HTTP check', () => {
  it.each([
    ['HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok', 'passing', '200 OK Output: ok'],
    ['HTTP/1.1 429 Too Many Requests\r\n\r\nslow', 'warning', '429 Too Many Requests Output: slow'],
    ['HTTP/1.1 500 No\r\nContent-Length: 0\r\n\r\n', 'critical', '500 No Output: '],
    [
      'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n',
      'passing',
      '200 OK Output: abc',
    ],
  ])('reads %j', async (answer, status, output) => {
    const { simulation, world, results, runner } = start(check(HTTP));
    const heads: string[] = [];
    await simulation.settle(
      world.network.listenTcp({ address: HOST, port: 80 }, (stream) =>
        stream.listen({
          data(chunk) {
            heads.push(Buffer.from(chunk).toString());
            stream.write(Buffer.from(answer));
            stream.end();
          },
        }),
      ),
    );
    await simulation.run(200);
    expect(results).toEqual([
      { id: 'c', status, output: `HTTP GET http://${HOST}:80/health?x=1: ${output}` },
    ]);
    expect(heads[0]).toContain('GET /health?x=1 HTTP/1.1\r\n');
    expect(heads[0]).toContain('User-Agent: Consul Health Check\r\n');
    expect(heads[0]).toContain('X-Token: t\r\n');
    runner.stop();
  });

  it('is critical when there is no answer in time', async () => {
    const { simulation, world, results, runner } = start(check(HTTP));
    await simulation.settle(
      world.network.listenTcp({ address: HOST, port: 80 }, (stream) =>
        stream.listen({ data: () => {} }),
      ),
    );
    await simulation.run(5_500);
    expect(results[0]?.status).toBe('critical');
    expect(results[0]?.output).toContain('context deadline exceeded');
    runner.stop();
  });
});

describe('a TTL check', () => {
  it('expires when it is not updated, and reports the last output', async () => {
    const { simulation, results, runner } = start(check({ kind: 'ttl', ttlMs: 1000 }));
    await simulation.run(900);
    runner.renewTtl('c');
    await simulation.run(900);
    expect(results).toEqual([]);
    await simulation.run(200);
    expect(results).toEqual([{ id: 'c', status: 'critical', output: 'TTL expired' }]);
    runner.stop();
  });
});

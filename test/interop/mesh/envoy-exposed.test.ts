// Goal: a real Envoy serves the exposed paths of a sidecar, and the service's checks use them.

import { createServer, get } from 'node:http';
import { expect, test } from 'vitest';
import { envoyPeer, pathOr } from '../peers/find.ts';
import { killProgram, NETWORK, startProgram, until } from '../program.ts';
import { envoyArgs } from '../running-federation.ts';

const envoy = pathOr('paths and checks that an Envoy exposes', envoyPeer());
const LIMIT_MS = 30_000;
/** Address at which `envoyArgs` expects the agent of dc1. */
const AGENT = `${NETWORK}.1.1`;
const WEB = `${NETWORK}.1.60`;
const METRICS = { Path: '/metrics', ListenerPort: 21_500, LocalPathPort: 9090 };

/** The status and the text; '' when nothing listens. */
function ask(host: string, port: number, path: string): Promise<string> {
  return new Promise((resolve) => {
    get({ host, port, path, agent: false }, (answer) => {
      let text = `${answer.statusCode} `;
      answer.on('data', (chunk) => {
        text += String(chunk);
      });
      answer.on('end', () => resolve(text));
    }).on('error', () => resolve(''));
  });
}

test.skipIf(envoy === null)('exposed paths and checks go through the proxy', async () => {
  const app = createServer(({ url }, answer) => answer.end(`app ${url}`)).listen(9090, WEB);
  const agent = startProgram(['agent', '-dev', `-bind=${AGENT}`, `-client=${AGENT}`]);
  const api = (path: string) => ask(AGENT, 8500, path);
  await until('an agent', LIMIT_MS, async () => /\d/.test(await api('/v1/status/leader')));
  const registered = await fetch(`http://${AGENT}:8500/v1/agent/service/register`, {
    method: 'PUT',
    body: JSON.stringify({
      Name: 'web',
      Address: WEB,
      Port: 9090,
      Check: { CheckID: 'health', HTTP: `http://${WEB}:9090/health`, Interval: '1s' },
      Connect: {
        SidecarService: {
          Proxy: { LocalServiceAddress: WEB, Expose: { Checks: true, Paths: [METRICS] } },
        },
      },
    }),
  });
  expect(registered.status).toBe(200);
  const proxy = startProgram([
    ...['connect', 'envoy', '-sidecar-for=web', `-http-addr=${AGENT}:8500`],
    ...envoyArgs(envoy ?? '', 1, WEB),
    ...['--', '--concurrency', '1'],
  ]);
  try {
    const through = `HTTP GET http://${WEB}:21501/health: 200 OK Output: app /health`;
    await until('a check that passes', LIMIT_MS, async () =>
      (await api('/v1/agent/checks')).includes(through),
    );
    expect(await ask(WEB, METRICS.ListenerPort, '/metrics')).toBe('200 app /metrics');
    expect(await ask(WEB, METRICS.ListenerPort, '/private')).toMatch(/^404/);
  } finally {
    await killProgram(proxy);
    await killProgram(agent);
    app.close();
    app.closeAllConnections();
  }
});

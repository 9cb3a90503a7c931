/** Goal: services call those of a peer through either kind of sidecar and gateway, as far as intentions allow. */

import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { request } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { exportedName } from '../../../src/model/peering/peering.ts';
import { ask, exportTo, peer, peerServer, shows, started } from '../peer-lab.ts';
import { envoyPeer, newerConsulPeer, pathOr } from '../peers/find.ts';
import {
  killProgram,
  NETWORK,
  type Program,
  startProgram,
  temporaryFolder,
  until,
} from '../program.ts';
import type { HttpServer } from '../raft-server.ts';

const envoy = pathOr('the mesh of peers', envoyPeer()) ?? '';
const consul = pathOr('the mesh of a peer that is Consul', newerConsulPeer()) ?? '';
const LIMIT_MS = 45_000;

/** `east` exports and `west` calls. Each has `api`, and only `east` has `shop`, which speaks HTTP. */
const SETUPS = [
  { name: 'built-in proxies', group: 86, east: 'built-in', west: 'built-in' },
  { name: 'Envoys', group: 87, east: 'envoy', west: 'envoy' },
  ...(consul
    ? [
        { name: 'Consul as exporter', group: 88, east: 'consul', west: 'built-in' },
        { name: 'Consul as caller', group: 89, east: 'envoy', west: 'consul' },
      ]
    : []),
];

function untilListens(host: string, port: number): Promise<void> {
  return until(`a listener at ${host}:${port}`, LIMIT_MS, () => {
    const socket = connect(port, host);
    return once(socket, 'connect')
      .then(
        () => true,
        () => false,
      )
      .finally(() => socket.destroy());
  });
}

describe.skipIf(!envoy).each(SETUPS)('with $name', (setup) => {
  const folder = temporaryFolder();
  const serverOf = (side: 'east' | 'west', number: number) =>
    peerServer(folder.path, setup[side] === 'consul' ? consul : '', [setup.group, number], {
      bootstrap: true,
      datacenter: side,
    });
  const [east, west] = [serverOf('east', 1), serverOf('west', 2)];
  const hasHttp = setup.east !== 'built-in';
  const programs: Program[] = [];
  const apps: Server[] = [];
  const hostOf = (number: number) => `${NETWORK}.${setup.group}.${number}`;
  const write = (server: HttpServer, entry: object) => ask(server, 'PUT', 'config', entry);

  function proxy(
    server: HttpServer,
    host: string,
    builtIn: string,
    flags: readonly string[],
  ): void {
    const agent = server.name.host;
    const ofEnvoy = [
      `-envoy-binary=${envoy}`,
      `-grpc-addr=${agent}:8502`,
      `-admin-bind=${host}:19000`,
      '--',
      '--concurrency',
      '1',
    ];
    const isBuiltIn = setup[server === east ? 'east' : 'west'] === 'built-in';
    programs.push(
      startProgram([
        'connect',
        isBuiltIn ? builtIn : 'envoy',
        `-http-addr=${agent}:8500`,
        ...flags,
        ...(isBuiltIn ? [] : ofEnvoy),
      ]),
    );
  }

  async function service(
    server: HttpServer,
    number: number,
    Name: string,
    upstreams: readonly object[] = [],
  ) {
    const host = hostOf(number);
    apps.push(createServer((_, answer) => answer.end(`${Name} at ${number}`)).listen(9090, host));
    const Upstreams = upstreams.map((one, at) => ({
      LocalBindAddress: host,
      LocalBindPort: 9191 + at,
      ...one,
    }));
    const Check = { TTL: '1h', Status: 'passing' };
    const SidecarService = {
      Address: host,
      Port: 21_000,
      Check,
      Proxy: { LocalServiceAddress: host, Upstreams },
    };
    await ask(server, 'PUT', 'agent/service/register', {
      Name,
      Address: host,
      Port: 9090,
      Connect: { SidecarService },
    });
    proxy(server, host, 'proxy', [`-sidecar-for=${Name}`]);
  }

  async function answers(
    upstream: number,
    path: string,
    wanted: RegExp,
    caller = 20,
  ): Promise<void> {
    let last = '';
    const options = () => ({
      headers: { connection: 'close' },
      signal: AbortSignal.timeout(3_000),
    });
    await until(`the answer ${wanted}`, LIMIT_MS, async () => {
      last = await fetch(`http://${hostOf(caller)}:${9191 + upstream}${path}`, options()).then(
        (answer) => answer.text(),
        () => 'closed',
      );
      return wanted.test(last);
    }).catch((error: Error) => {
      const logs = [east, west, ...programs].flatMap(({ lines }) => [
        '--',
        ...lines.slice(-3).map((line) => line.slice(0, 400)),
      ]);
      throw new Error([`${error.message}: ${last}`, ...logs].join('\n'));
    });
  }

  beforeAll(async () => {
    await started(east, west);
    await write(east, { Kind: 'service-defaults', Name: 'shop', Protocol: 'http' });
    await write(west, {
      Kind: 'service-resolver',
      Name: 'api',
      Failover: { '*': { Targets: [{ Peer: 'to-a' }] } },
    });
    await exportTo(east, 'to-b', ['api', 'shop']);
    await peer(east, west);
    for (const [server, host] of [
      [east, hostOf(8)],
      [west, hostOf(9)],
    ] as const) {
      proxy(server, host, 'gateway', [
        '-gateway=mesh',
        '-register',
        `-address=${host}:8443`,
        `-wan-address=${host}:8443`,
      ]);
    }
    await service(east, 10, 'api');
    if (hasHttp) await service(east, 11, 'shop');
    await service(west, 20, 'web', [
      { DestinationName: 'api', DestinationPeer: 'to-a', MeshGateway: { Mode: 'local' } },
      { DestinationName: 'shop', DestinationPeer: 'to-a' },
      { DestinationName: 'api' },
    ]);
    // After five failed connections, a caller's Envoy gives a peer's service up for 30 s or more.
    for (const gateway of [8, 9]) await untilListens(hostOf(gateway), 8443);
    await untilListens(hostOf(10), 21_000);
  }, 3 * LIMIT_MS);

  afterAll(async () => {
    for (const app of apps) app.close();
    await Promise.all([...programs.map(killProgram), east.kill(), west.kill()]);
    folder.remove();
  });

  const intend = (Name: string, ...Sources: readonly object[]) =>
    write(east, { Kind: 'service-intentions', Name, Sources });

  test('a call over TCP arrives, also by failover, and only the intentions of the peer count', async () => {
    await answers(0, '/', /^api at 10/);
    await answers(2, '/', /^api at 10/);
    await intend(
      'api',
      { Name: '*', Peer: 'to-b', Action: 'deny' },
      { Name: 'web', Action: 'allow' },
    );
    await answers(0, '/', /^closed/);
    await intend(
      'api',
      { Name: '*', Peer: 'to-b', Action: 'deny' },
      { Name: 'web', Peer: 'to-b', Action: 'allow' },
      { Name: 'web', Action: 'deny' },
    );
    await answers(0, '/', /^api at 10/);
  });

  test.runIf(hasHttp)(
    "a request takes the exporter's routes, and its path is checked",
    async () => {
      await answers(1, '/closed', /^shop at 11/);
      const Routes = [
        { Match: { HTTP: { PathPrefix: '/old' } }, Destination: { PrefixRewrite: '/open' } },
      ];
      await write(east, { Kind: 'service-router', Name: 'shop', Routes });
      const Permissions = [
        { Action: 'allow', HTTP: { PathPrefix: '/open' } },
        { Action: 'deny', HTTP: { PathPrefix: '/' } },
      ];
      await intend('shop', { Name: 'web', Peer: 'to-b', Permissions });
      await answers(1, '/closed', /denied/);
      await answers(1, '/old', /^shop at 11/);
    },
  );

  test('a service whose certificate has a new root is called by one that has a new root too', async () => {
    for (const server of [east, west]) {
      const Config = { PrivateKeyType: 'ec', PrivateKeyBits: 384 };
      await ask(server, 'PUT', 'connect/ca/configuration', { Provider: 'consul', Config });
      await shows(server, 'connect/ca/roots', /("RootCert".*){2}/s);
    }
    await shows(east, 'peering/to-b', /(BEGIN CERTIFICATE.*){2}/s);
    await shows(west, 'peering/to-a', /(BEGIN CERTIFICATE.*){2}/s);
    await exportTo(east, 'to-b', ['api', 'shop', 'late']);
    await service(east, 12, 'late');
    await service(west, 21, 'fresh', [{ DestinationName: 'late', DestinationPeer: 'to-a' }]);
    await answers(0, '/', /^late at 12/, 21);
    await answers(0, '/', /^api at 10/);
  });

  test.skipIf([setup.east, setup.west].includes('consul'))(
    "a sidecar refuses the peer's certificate for a local service",
    async () => {
      const pair = generateKeyPairSync('ec', { namedCurve: 'P-256' });
      const key = pair.privateKey.export({ type: 'sec1', format: 'pem' }).toString();
      const Config = { PrivateKey: key };
      await ask(west, 'PUT', 'connect/ca/configuration', { Provider: 'consul', Config });
      await shows(east, 'peering/to-b', /(BEGIN CERTIFICATE.*){3}/s);
      const [ours, theirs] = await Promise.all(
        [east, west].map((server) => ask(server, 'GET', 'connect/ca/roots')),
      );
      const root = theirs.Roots.find(({ Active }: { Active: boolean }) => Active);
      writeFileSync(join(folder.path, 'root.pem'), root.RootCert);
      writeFileSync(join(folder.path, 'key.pem'), key);
      const callAs = (domain: string, datacenter: string) => {
        // Envoy refuses a certificate whose key usage is not limited.
        const extensions = [
          'basicConstraints=CA:FALSE',
          'keyUsage=digitalSignature',
          `subjectAltName=URI:spiffe://${domain}/ns/default/dc/${datacenter}/svc/web`,
        ].flatMap((one) => ['-addext', one]);
        const words = 'req -x509 -key key.pem -CA root.pem -CAkey key.pem -subj /CN=web'.split(' ');
        const cert = execFileSync('openssl', [...words, ...extensions], { cwd: folder.path });
        // A sidecar trusts the roots of a peer only under the name that this peer calls.
        const servername = exportedName('api', 'to-b', ours.TrustDomain);
        const sidecar = { host: hostOf(10), port: 21_000, rejectUnauthorized: false };
        return new Promise<string>((resolve) => {
          request({ ...sidecar, servername, cert, key, agent: false }, async (answer) =>
            resolve((await answer.toArray()).join('')),
          )
            .on('error', () => resolve('closed'))
            .end();
        });
      };
      await intend(
        'api',
        { Name: 'web', Action: 'allow' },
        { Name: 'web', Peer: 'to-b', Action: 'allow' },
      );
      await expect
        .poll(() => callAs(theirs.TrustDomain, 'west'), { timeout: LIMIT_MS, interval: 200 })
        .toBe('api at 10');
      expect(await callAs(ours.TrustDomain, 'east')).toBe('closed');
    },
  );
});

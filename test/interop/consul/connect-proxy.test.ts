/** Sidecar proxies of our program and of a real Consul connect services of each other. */

import { createServer, connect as dial, type Server } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Agent, type Maker, MixedDatacenter } from '../mixed-datacenter.ts';
import { consulPeer, pathOr } from '../peers/find.ts';
import { killProgram, type Program, startCommand, startProgram, until } from '../program.ts';

const CONSUL = pathOr('sidecar proxies beside a real Consul', consulPeer());
const READY_LIMIT_MS = 60_000;
const ANSWER_LIMIT_MS = 2_000;

interface Variant {
  /** Whose proxy stands before the called service, and whose before the caller. */
  readonly called: Maker;
  readonly caller: Maker;
  readonly ports: { readonly service: number; readonly public: number; readonly upstream: number };
}

const VARIANTS: readonly Variant[] = [
  {
    called: 'mobius',
    caller: 'consul',
    ports: { service: 9_001, public: 9_002, upstream: 9_003 },
  },
  {
    called: 'consul',
    caller: 'mobius',
    ports: { service: 9_101, public: 9_102, upstream: 9_103 },
  },
];

describe.skipIf(CONSUL === null)('sidecar proxies beside a real Consul', () => {
  let datacenter: MixedDatacenter;
  const proxies: Program[] = [];
  const services: Server[] = [];

  beforeAll(async () => {
    datacenter = await MixedDatacenter.start({
      consul: CONSUL ?? '',
      subnet: 91,
      servers: ['mobius'],
      clients: ['consul'],
      security: 'open',
    });
  }, 2 * READY_LIMIT_MS);

  afterAll(async () => {
    await Promise.all(proxies.map(killProgram));
    for (const service of services) service.close();
    await datacenter?.stop();
  });

  function run(maker: Maker, agent: Agent, ...flags: readonly string[]): void {
    const args = ['connect', 'proxy', `-http-addr=${agent.http}`, ...flags];
    proxies.push(maker === 'mobius' ? startProgram(args) : startCommand(CONSUL ?? '', args));
  }

  test.each(VARIANTS)(
    'a caller behind $caller reaches a service behind $called, if it is allowed',
    async ({ called, caller, ports }) => {
      // Each proxy uses the agent of the other program.
      const ours = datacenter.servers[0] as Agent;
      const theirs = datacenter.clients[0] as Agent;
      const [near, far] = caller === 'consul' ? [ours, theirs] : [theirs, ours];
      const api = `api-${called}`;
      const web = `web-${caller}`;
      services.push(await echo(far.address, ports.service));
      run(
        called,
        far,
        `-service=${api}`,
        `-service-addr=${far.address}:${ports.service}`,
        `-listen=${far.address}:${ports.public}`,
        '-register',
      );
      const Upstreams = [
        { DestinationName: api, LocalBindAddress: near.address, LocalBindPort: ports.upstream },
      ];
      const registered = await near.put('/v1/agent/service/register', {
        Name: web,
        Port: 80,
        // By default it would take port 21000 of every address, which other tests use meanwhile.
        Connect: {
          SidecarService: { Address: near.address, Port: ports.public, Proxy: { Upstreams } },
        },
      });
      expect(registered.status, registered.text).toBe(200);
      run(caller, near, `-sidecar-for=${web}`);

      const answers = (wanted: string) =>
        until(`the answer "${wanted}" of ${api}`, READY_LIMIT_MS, async () => {
          return (await ask(near.address, ports.upstream)) === wanted;
        });
      await answers('echo hello');
      await ours.succeed('intention', 'create', '-deny', web, api);
      await answers('');
      await ours.succeed('intention', 'delete', web, api);
      await answers('echo hello');
    },
  );
});

function echo(host: string, port: number): Promise<Server> {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.on('data', (text) => socket.write(`echo ${text}`));
  });
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host, port }, () => resolve(server));
  });
}

/** What arrives first; '' if the connection closes before, or the error. */
function ask(host: string, port: number): Promise<string> {
  return new Promise((resolve) => {
    const socket = dial({ host, port }, () => socket.write('hello'));
    socket.setTimeout(ANSWER_LIMIT_MS, () => socket.destroy(new Error('timeout')));
    socket.on('data', (text) => {
      resolve(text.toString());
      socket.destroy();
    });
    socket.on('error', (error: NodeJS.ErrnoException) =>
      resolve(error.code === 'ECONNRESET' || error.code === 'EPIPE' ? '' : error.message),
    );
    socket.on('close', () => resolve(''));
  });
}

/**
 * Goal: no client and no operator can tell whether a client agent relays a read. Each random read is
 * sent with and without the relay, and must have the same response, the same call to a server, the
 * same lines in the audit streams and the same caller in `mobius top`.
 */

import { afterEach, describe, expect, test, vi } from 'vitest';
import { AuditStream } from '../../../src/agent/audit/stream.ts';
import { API_ROUTES } from '../../../src/api/http/routes.ts';
import { RpcPool } from '../../../src/rpc/client/pool.ts';
import { FORMS, FormedReply } from '../../../src/rpc/reply-forms.ts';
import { RpcRegistry } from '../../../src/rpc/server/registry.ts';
import { LoadMeter } from '../../../src/world/load/meter.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { pick } from '../../support/choices.ts';
import { seeds } from '../../support/seeds.ts';
import { TwoDatacenters } from '../../support/two-datacenters/datacenters.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';
import {
  drawRead,
  RELAYED_TARGETS,
  type Read,
  RULES,
  registerCrowd,
  send,
  writeBasics,
  writeSomething,
} from './relayed-requests.ts';

useRepeatableSignatures();
afterEach(() => vi.restoreAllMocks());

const READS = 120;
const LEADERLESS_MS = 30_000;
const DEFAULT_TOKEN = '5ec2e700-0000-4000-8000-00000000000d';
/** zlib compresses a longer body in another thread, which takes real time. */
const GZIP_CHARACTERS_MAX = 8_000;
const OF_AGENTS = new RegExp(`${ROOT}|Master Token`);
const VIA_SERVER = /(?<="Via":")10\.1\.0\.\d/;
const READ_METHOD = /^(KVS|Health)\./;

const FORMS_DECLARED = API_ROUTES.flatMap(({ operations }) => operations)
  .flatMap(({ relays = [] }) => relays)
  .flatMap(({ method, makers }) => [...makers.keys()].map((form) => `${method} ${form}`));

async function startWithData(seed: number, more: object = {}) {
  const sites = await TwoDatacenters.start({
    seed,
    servers: 3,
    more: { audit: { enabled: true, reads: true }, ...more },
  });
  const random = sites.simulation.random.fork('reads');
  for (let round = 0; round < 12; round++) {
    for (const dc of ['dc1', 'dc2']) await writeSomething(sites, random, dc);
  }
  await writeBasics(sites, random);
  // Stale reads see it too.
  await sites.simulation.run(2_000);
  return { sites, random, client: sites.agent('client1') };
}

/** Sends reads to `client1`, and collects what each leaves behind. */
function observe(sites: TwoDatacenters) {
  const client = sites.agent('client1');
  const audit = vi.spyOn(AuditStream.prototype, 'add');
  const meter = vi.spyOn(LoadMeter.prototype, 'begin');
  const calls = vi.spyOn(RpcPool.prototype, 'call');
  const formsSeen = new Set<string>();
  async function ask(read: Read, way: 'relayed' | 'decoded') {
    Object.assign(client.running?.context ?? {}, { relaysReads: way === 'relayed' });
    for (const spy of [audit, meter, calls]) spy.mockClear();
    const response = await sites.simulation.settle(send(sites, client, read));
    // The agent adds its line when it has learned the name of the token.
    const hasLine = () => audit.mock.calls.some(([type]) => type === 'http');
    for (let step = 0; step < 200 && !hasLine(); step++) await sites.simulation.run(50);
    const requests = calls.mock.calls.flatMap(([, { name, form }, request, options], at) => {
      if (!READ_METHOD.test(name) || options?.hops !== 0) return [];
      if (calls.mock.settledResults[at]?.value instanceof FormedReply) {
        expect(way).toBe('relayed');
        formsSeen.add(`${name} ${form}`);
      }
      return [{ name, request }];
    });
    const counted = meter.mock.results
      .map(({ value: { token, caller, operation } }) => ({ token, caller, operation }))
      .filter(({ caller, operation }) => caller === client.address && READ_METHOD.test(operation));
    const texts = audit.mock.calls.map((line) => JSON.stringify(line));
    // Whether a follower passes a read on to the leader depends on the writes of that moment.
    const lines = [...new Set(texts.map((text) => text.replace(VIA_SERVER, client.address)))]
      .filter((text) => /KVS|Health|GET /.test(text))
      .sort();
    // The agents make reads of their own, with the management token.
    const ofRead = <T>(all: readonly T[]) =>
      all.filter((one) => !OF_AGENTS.test(JSON.stringify(one)));
    return { response, requests: ofRead(requests), counted: ofRead(counted), lines: ofRead(lines) };
  }
  return { ask, formsSeen };
}

describe.each(seeds([1, 2], [3, 4]))('seed %i', (seed) => {
  test('a relayed read has the response and the records of one that is not', async () => {
    const isEncodingSet = seed % 4 === 3;
    const { sites, random } = await startWithData(seed, {
      acl: { tokens: { default: DEFAULT_TOKEN } },
      translate_wan_addrs: seed % 2 === 1,
      discovery_max_stale: seed % 4 < 2 ? '0s' : '10s',
      http_config: {
        response_headers: isEncodingSet ? { 'Content-Encoding': 'identity' } : { Custom: 'yes' },
        block_endpoints: ['/v1/health/node/open-3'],
      },
    });
    await sites.token(RULES[1] ?? '', { SecretID: DEFAULT_TOKEN });
    const tokens = ['', 'unknown'];
    for (const rules of [...RULES, ...RULES]) tokens.push((await sites.token(rules)).secret);
    const { ask, formsSeen } = observe(sites);
    const compare = async (read: Read): Promise<void> => {
      // A server caches a reply from its second read on, and then makes its body in another way.
      const first = await ask(read, 'relayed');
      const expected = await ask(read, 'decoded');
      expect({ read, ...first }).toEqual({ read, ...expected });
      expect({ read, ...(await ask(read, 'relayed')) }).toEqual({ read, ...expected });
      expect(expected.lines).not.toEqual([]);
      if (expected.response.text.length > GZIP_CHARACTERS_MAX) return;
      const packed = { ...read, headers: { ...read.headers, 'accept-encoding': 'gzip' } };
      const relayed = await ask(packed, 'relayed');
      expect({ packed, ...relayed }).toEqual({ packed, ...(await ask(packed, 'decoded')) });
    };
    const headers = { 'x-consul-token': tokens[2] ?? '' };
    for (const target of RELAYED_TARGETS) await compare({ target, headers, over: 'http1' });
    const isPlain = (form: string) => !form.endsWith(' gzip');
    expect(new Set([...formsSeen].filter(isPlain))).toEqual(
      new Set(FORMS_DECLARED.filter(isPlain)),
    );
    expect(formsSeen.has('KVS.Get pair gzip')).toBe(!isEncodingSet);
    await registerCrowd(sites, random);
    for (let count = 0; count < READS; count++) {
      if (count % 10 === 0) {
        await writeSomething(sites, random, pick(random, ['dc1', 'dc1', 'dc2']));
        await sites.simulation.run(2_000);
      }
      await compare(drawRead(random, tokens));
    }
  });

  test('a relayed query outlasts each server, and ends when its client leaves', async () => {
    const { sites, client } = await startWithData(seed);
    const { simulation, users } = sites;
    const meter = vi.spyOn(LoadMeter.prototype, 'begin');
    const waiting = () =>
      [...new Set(meter.mock.contexts as LoadMeter[])]
        .flatMap((one) => [...one.waiting])
        .filter(({ operation }) => operation === 'KVS.Get');
    const watch = async (timeoutMs: number) => {
      await sites.root(client, 'PUT /v1/kv/watched', simulation.nowMs);
      const { index } = await sites.ask(client, 'GET /v1/kv/watched', ROOT);
      const line = `GET /v1/kv/watched?index=${index}`;
      return { answer: users[1].http1(client, { line, token: ROOT, timeoutMs }) };
    };
    await watch(2_000);
    await simulation.run(1_000);
    expect(waiting()).not.toEqual([]);
    // An agent probes a client that has closed its side.
    await sites.eventually(30_000, () => waiting().map(({ caller }) => `${caller} waits`));
    for (const name of ['server1', 'server2', 'server3']) {
      const { answer } = await watch(200_000);
      await simulation.run(1_000);
      sites.agent(name).end('kill');
      await simulation.run(20_000);
      await sites.root(client, 'PUT /v1/kv/watched', name);
      const { status, text } = await simulation.settle(answer);
      expect([status, atob(JSON.parse(text)[0].Value)]).toEqual([200, `"${name}"`]);
      sites.agent(name).start();
      await simulation.run(30_000);
    }
  });
});

test('a relayed read tells that its server has lost the leader, and for how long', async () => {
  const { sites, client } = await startWithData(1);
  const { ask, formsSeen } = observe(sites);
  const leader = await sites.root<string>(client, 'GET /v1/status/leader');
  const servers = ['server1', 'server2', 'server3'].map((name) => sites.agent(name));
  const left = servers.find(({ address }) => !leader.startsWith(`${address}:`));
  for (const server of servers) if (server !== left) server.end('kill');
  await sites.simulation.run(LEADERLESS_MS);
  const readOf = (query: string): Read => ({
    ...{ target: `/v1/kv/app/a?${query}`, over: 'http1' },
    headers: { 'x-consul-token': ROOT },
  });
  const { response } = await ask(readOf('stale'), 'relayed');
  expect([...formsSeen]).toEqual(['KVS.Get pair']);
  const { headers } = await sites.simulation.settle(
    sites.users[0].exchange(client, readOf('stale')),
  );
  expect(headers['x-consul-knownleader']).toBe('false');
  expect(Number(headers['x-consul-lastcontact'])).toBeGreaterThanOrEqual(LEADERLESS_MS);
  expect((await ask(readOf('max_stale=5s'), 'relayed')).response.status).toBe(500);
  expect(response).toEqual((await ask(readOf('stale'), 'decoded')).response);
});

test('servers that lack the forms, or only this form, answer as before', async () => {
  const { sites } = await startWithData(1);
  const { ask, formsSeen } = observe(sites);
  const headers = { 'x-consul-token': ROOT };
  const read = { target: '/v1/health/service/web?stale', headers, over: 'http1' } as const;
  const expected = await ask(read, 'decoded');
  const asked = vi.spyOn(RpcRegistry.prototype, 'findForm').mockReturnValue(undefined);
  expect(await ask(read, 'relayed')).toEqual(expected);
  expect(asked).toHaveBeenCalledWith('Health.ServiceNodes', 'all');
  asked.mockClear();
  vi.spyOn(RpcPool.prototype, 'lacks').mockImplementation((_, what) => what === FORMS);
  expect(await ask(read, 'relayed')).toEqual(expected);
  expect(asked).not.toHaveBeenCalledWith('Health.ServiceNodes', 'all');
  expect([...formsSeen]).toEqual([]);
});

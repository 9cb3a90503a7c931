/** Random contents of a datacenter, random reads of them, and a client that keeps whole responses. */

import { gunzipSync } from 'node:zlib';
import type { SeededRandom } from '../../../src/world/simulated/random.ts';
import { pick, some } from '../../support/choices.ts';
import type { TwoDatacenters } from '../../support/two-datacenters/datacenters.ts';
import type { Place } from '../../support/two-datacenters/user.ts';

const NODES = ['open-1', 'open-2', 'open-3', 'hidden'];
const SERVICES = ['web', 'db', 'crowd', 'none'];
const KEYS = ['app/a', 'app/b', 'app/%C3%A4', 'app/large', 'secret', 'none'];
/** More than a server makes JSON of. */
const CROWD = 70;
const TEXTS = ['', 'plain', 'ä€😀', '<"\\\u2028\n>', 'x'.repeat(900)];

export const RULES = [
  'key_prefix "" { policy = "read" } service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }',
  'key_prefix "app/" { policy = "read" } service "web" { policy = "read" } node_prefix "open-" { policy = "read" }',
];

/** Changes one key and one instance. */
export async function writeSomething(sites: TwoDatacenters, random: SeededRandom, dc: string) {
  const at = sites.agent('server1');
  const key = pick(random, KEYS.slice(0, -1));
  const value = key === 'app/large' ? 'v'.repeat(5_000) : pick(random, [undefined, 'one', '"']);
  const flags = pick(random, ['0', '7', '18446744073709551615']);
  await sites.root(at, `PUT /v1/kv/${key}?dc=${dc}&flags=${flags}`, value);
  const instance = instanceOf(random, pick(random, ['web', 'db']), pick(random, ['1', '2']));
  await sites.root(at, `PUT /v1/catalog/register?dc=${dc}`, instance);
}

/** Each relay answers one of these, after `writeBasics`. */
export const RELAYED_TARGETS = [
  ...['kv/app/a?stale', 'health/service/web?stale', 'health/service/web?stale&passing'],
  ...['health/node/client1?stale', 'health/checks/web?stale', 'health/state/passing?stale'],
].map((path) => `/v1/${path}`);

export async function writeBasics(sites: TwoDatacenters, random: SeededRandom): Promise<void> {
  const at = sites.agent('server1');
  await sites.root(at, 'PUT /v1/kv/app/a', 'v'.repeat(2_000));
  await sites.root(at, 'PUT /v1/catalog/register', instanceOf(random, 'web', '1'));
}

export async function registerCrowd(sites: TwoDatacenters, random: SeededRandom): Promise<void> {
  for (let count = 0; count < CROWD; count++) {
    const instance = instanceOf(random, 'crowd', String(count));
    await sites.root(sites.agent('server1'), 'PUT /v1/catalog/register', instance);
  }
}

function instanceOf(random: SeededRandom, name: string, suffix: string) {
  const text = () => pick(random, TEXTS);
  const ID = `${name}-${suffix}`;
  const isProxy = name !== 'crowd' && suffix === '2';
  const Status = pick(random, ['passing', 'passing', 'warning', 'critical']);
  return {
    Node: pick(random, NODES),
    Address: '10.5.0.1',
    ...pick(random, [{}, { TaggedAddresses: { wan: '192.0.2.1' }, NodeMeta: { rack: 'a' } }]),
    Service: {
      ID,
      Service: name,
      Port: 80,
      ...pick(random, [{}, { Tags: [] }, { Tags: ['a', text()] }]),
      ...pick(random, [{}, { Meta: {} }, { Meta: { note: text().slice(0, 500) } }]),
      ...pick(random, [{}, { TaggedAddresses: { wan: { Address: '192.0.2.2', Port: 81 } } }]),
      ...(isProxy && {
        Kind: 'connect-proxy',
        Proxy: {
          DestinationServiceName: 'web',
          Config: { limit: 1.5, nested: { list: [1, 'a'] } },
        },
      }),
    },
    Check: { CheckID: ID, Name: 'check', ServiceID: ID, Status, Output: text() },
  };
}

const OF_READS = [
  ...['stale', 'consistent', 'leader', 'max_stale=1s', 'pretty', 'dc=dc2', 'dc=dc1', 'dc=nowhere'],
  ...['index=1', 'index=99999999&wait=1s', 'index=x', 'unheard-of=1', 'ns=other'],
];
const OF_KEYS = ['raw', 'recurse', 'keys'];
const OF_HEALTH = [
  ...['passing', 'passing', 'passing=false', 'passing=maybe', 'near=_agent', 'tag=a', 'peer=none'],
  ...[
    'node-meta=rack:a',
    'merge-central-config',
    'filter=Node!%3D%22open-1%22',
    'filter=Service.Port%3D%3D80',
  ],
];

export interface Read {
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly over: 'http1' | 'http2';
}

export function drawRead(random: SeededRandom, tokens: readonly string[]): Read {
  const service = pick(random, SERVICES);
  const [path, own] = pick(random, [
    [`kv/${pick(random, KEYS)}`, OF_KEYS],
    [`kv/${pick(random, KEYS)}`, OF_KEYS],
    [`health/service/${service}`, OF_HEALTH],
    [`health/service/${service}`, OF_HEALTH],
    [`health/${pick(random, ['connect', 'ingress', 'checks'])}/${service}`, OF_HEALTH],
    [`health/node/${pick(random, NODES)}`, OF_HEALTH],
    [`health/state/${pick(random, ['any', 'warning', 'critical'])}`, OF_HEALTH],
  ] as const);
  const token = pick(random, tokens);
  const inQuery = token !== '' && random.float() < 0.2;
  const parameters = some(random, [pick(random, OF_READS), pick(random, own), pick(random, own)]);
  const search = [...parameters, ...(inQuery ? [`token=${token}`] : [])].join('&');
  return {
    target: `/v1/${path}${search === '' ? '' : `?${search}`}`,
    headers: token === '' || inQuery ? {} : { 'x-consul-token': token },
    over: random.float() < 0.2 ? 'http2' : 'http1',
  };
}

export interface Response {
  readonly status: number;
  /** Without those that tell a time. */
  readonly headers: Readonly<Record<string, unknown>>;
  readonly text: string;
}

export async function send(sites: TwoDatacenters, at: Place, read: Read): Promise<Response> {
  const { headers, body } = await sites.users[0].exchange(at, read);
  const { date: _, ':status': status, 'x-consul-lastcontact': contact, ...lasting } = headers;
  const text = String(lasting['content-encoding'] === 'gzip' ? gunzipSync(body) : body);
  return {
    status: Number(status),
    headers: { ...lasting, hasContact: contact !== undefined },
    text,
  };
}

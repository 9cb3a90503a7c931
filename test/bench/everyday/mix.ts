/** The contents of the datacenter, and requests drawn at random, so that few of them repeat. */

import { requestText } from '../reads/connection.ts';
import type { Request } from '../reads/rows.ts';

export const MANAGEMENT_TOKEN = '5ec2e700-0000-4000-8000-ffffffffffff';
const TOKENS = 200;
export const KEYS = 20_000;
const SERVICES = 2_000;
const INSTANCES = 3;
const NODES = 100;
const OPERATIONS_MAX = 64;
const VALUE = 'x'.repeat(100);

const times = <T>(count: number, make: (n: number) => T): T[] =>
  Array.from({ length: count }, (_, n) => make(n));
const drawn = (count: number): number => Math.floor(Math.random() * count);
const secret = (n: number): string => `5ec2e700-0000-4000-8000-${String(n).padStart(12, '0')}`;
const key = (n: number): string => `app/${n % TOKENS}/setting-${n}`;

/** 45 % reads of a key, 45 % of a service's health, and 10 % writes of a key. */
export function mixRequest(host: string): string {
  const n = drawn(KEYS);
  const headers = `X-Consul-Token: ${secret(n % TOKENS)}\r\nAccept-Encoding: gzip\r\n`;
  return requestText(drawnRequest(n), host, headers);
}

function drawnRequest(n: number): Request {
  const kind = Math.random();
  if (kind < 0.1) return { method: 'PUT', path: `/v1/kv/${key(n)}`, body: `${kind}${VALUE}` };
  if (kind < 0.55) return { method: 'GET', path: `/v1/kv/${key(n)}` };
  return { method: 'GET', path: `/v1/health/service/service-${drawn(SERVICES)}?passing` };
}

/** A write of one key, so that the next list is in no cache, and the list of all with values. */
export function listRequests(host: string): { readonly change: string; readonly list: string } {
  const headers = `X-Consul-Token: ${MANAGEMENT_TOKEN}\r\n`;
  const body = `${Math.random()}`;
  return {
    change: requestText({ method: 'PUT', path: `/v1/kv/${key(0)}`, body }, host, headers),
    list: requestText({ method: 'GET', path: '/v1/kv/app/?recurse' }, host, headers),
  };
}

/** Writes tokens, keys and services. Each token may write its own keys and read all services. */
export async function fill(put: (path: string, body: unknown) => Promise<void>): Promise<void> {
  const token = async (n: number): Promise<void> => {
    const Rules = `key_prefix "app/${n}/" { policy = "write" }
      service_prefix "" { policy = "read" }
      node_prefix "" { policy = "read" }`;
    await put('/v1/acl/policy', { Name: `app-${n}`, Rules });
    await put('/v1/acl/token', { SecretID: secret(n), Policies: [{ Name: `app-${n}` }] });
  };
  for (let n = 0; n < TOKENS; n += 20) await Promise.all(times(20, (more) => token(n + more)));
  const Value = Buffer.from(VALUE).toString('base64');
  const instances = times(SERVICES * INSTANCES, instance);
  const records = [
    ...times(NODES, (n) => ({
      Node: { Verb: 'set', Node: { Node: `node-${n}`, Address: `10.0.0.${n + 1}` } },
    })),
    ...times(KEYS, (n) => ({ KV: { Verb: 'set', Key: key(n), Value } })),
    ...instances.map(({ Service }) => ({ Service })),
  ];
  // Consul refuses a check in the transaction that registers its service.
  for (const operations of [records, instances.map(({ Check }) => ({ Check }))]) {
    for (let at = 0; at < operations.length; at += OPERATIONS_MAX) {
      await put('/v1/txn', operations.slice(at, at + OPERATIONS_MAX));
    }
  }
}

function instance(n: number): { readonly Service: object; readonly Check: object } {
  const Node = `node-${n % NODES}`;
  const ID = `instance-${n}`;
  const Service = { ID, Service: `service-${Math.floor(n / INSTANCES)}`, Port: 80, Tags: ['v1'] };
  const Check = { Node, CheckID: ID, ServiceID: ID, Name: 'ready', Status: 'passing' };
  return { Service: { Verb: 'set', Node, Service }, Check: { Verb: 'set', Check } };
}

/** Goal: a registration by a client has the same result as in Consul 1.9.1. */

import { expect, it } from 'vitest';
import { serviceRegistrationInput } from '../../../src/agent/local/bodies.ts';
import { registeredService } from '../../../src/agent/local/registration.ts';
import { decodeJson } from '../../../src/model/json/input.ts';

function registered(body: object) {
  return registeredService(decodeJson(serviceRegistrationInput, JSON.stringify(body)), '');
}

it('numbers the single check before those of the list', () => {
  const Checks = [{ TTL: '20s', Notes: 'second' }];
  expect(registered({ Name: 'web', Check: { TTL: '10s', Notes: 'first' }, Checks })).toMatchObject({
    checks: [
      { id: 'service:web:1', notes: 'first' },
      { id: 'service:web:2', notes: 'second' },
    ],
  });
});

it('ignores an empty check', () => {
  expect(registered({ Name: 'web', Check: {} })).toMatchObject({ ok: true, checks: [] });
  expect(registered({ Name: 'web', Checks: [{}] })).toMatchObject({
    texts: ['Invalid check: TTL must be > 0 for TTL checks'],
  });
});

it('accepts upstreams for services, and rejects the same one twice', () => {
  const proxy = (Upstreams: readonly object[]) =>
    registered({
      Kind: 'connect-proxy',
      Name: 'web-proxy',
      Port: 1,
      Proxy: { DestinationServiceName: 'web', Upstreams },
    });
  const db = { DestinationName: 'db', LocalBindPort: 1 };
  expect(proxy([db])).toMatchObject({
    service: { service: { Proxy: { Upstreams: [{ DestinationType: 'service' }] } } },
  });
  expect(proxy([db, { ...db, DestinationType: 'service', LocalBindPort: 2 }])).toMatchObject({
    texts: [
      'upstreams cannot contain duplicates of [type="service", name="db", namespace="", datacenter=""]',
    ],
  });
});

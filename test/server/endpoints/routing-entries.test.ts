/** Goal: routers, splitters and resolvers are stored as by Consul 1.9, or rejected like there. */

import { describe, expect, it } from 'vitest';
import { configEntryFields, configEntryRow } from '../../../src/model/config-entry/config-entry.ts';
import { keptEntry } from '../../../src/model/config-entry/kinds.ts';
import { preparedEntry } from '../../../src/server/endpoints/config-entry-write.ts';
import type { MsgpackAny } from '../../../src/wire/msgpack/reader.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';

type Fields = Readonly<Record<string, MsgpackAny>>;

function prepared(Kind: string, fields: Fields): Fields {
  const row = configEntryRow(encode(any, { Kind, Name: 'web', ...fields }));
  return configEntryFields(preparedEntry(row)) as Fields;
}

it('stores methods in upper case, weights in steps of 0.01, and the name of proxy-defaults', () => {
  const Routes = [{ Match: { HTTP: { Methods: ['get'] } } }];
  expect(prepared('service-router', { Routes })['Routes']).toMatchObject([
    { Match: { HTTP: { Methods: ['GET'] } }, Destination: null },
  ]);
  const Splits = [{ Weight: 33.331 }, { Weight: 66.67, Service: 'api' }];
  expect(prepared('service-splitter', { Splits })['Splits']).toMatchObject([
    { Weight: Math.fround(33.33) },
    { Weight: Math.fround(66.67) },
  ]);
  expect(prepared('proxy-defaults', { Name: 'other' })['Name']).toBe('global');
});

const http = (HTTP: Fields, Destination: Fields | null = null): Fields => ({
  Routes: [{ Match: { HTTP }, Destination }],
});

describe('refuses', () => {
  it.each<[string, Fields, string]>([
    ['service-router', { Name: '' }, 'Name is required'],
    [
      'service-router',
      http({ PathPrefix: 'a' }),
      `Route[0] PathPrefix doesn't start with '/': "a"`,
    ],
    [
      'service-router',
      http({ PathExact: '/a', PathRegex: 'b' }),
      'Route[0] should only contain at most one of PathExact, PathPrefix, or PathRegex',
    ],
    [
      'service-router',
      http({ Header: [{ Name: 'x', Exact: '1', Present: true }] }),
      'Route[0] Header[0] should only contain one of Present, Exact, Prefix, Suffix, or Regex',
    ],
    [
      'service-router',
      http({ QueryParam: [{ Name: 'x' }] }),
      'Route[0] QueryParam[0] should only contain one of Present, Exact, or Regex',
    ],
    [
      'service-router',
      http({ Methods: ['get', 'GET'] }),
      'Route[0] Methods contains "GET" more than once',
    ],
    [
      'service-router',
      http({ PathRegex: '/a' }, { PrefixRewrite: '/b' }),
      'Route[0] cannot make use of PrefixRewrite without configuring either PathExact or PathPrefix',
    ],
    ['service-splitter', {}, 'no splits configured'],
    [
      'service-splitter',
      { Splits: [{ Weight: 50 }, { Weight: 50, Service: 'web' }] },
      'split destination occurs more than once: service="web", subset="", namespace=""',
    ],
    [
      'service-splitter',
      { Splits: [{ Weight: 99.99 }] },
      'the sum of all split weights must be 100, not 99.989998',
    ],
    [
      'service-splitter',
      { Splits: [{ Weight: 150 }, { Weight: -50, Service: 'api' }] },
      'Splits[1].Weight must not be negative',
    ],
    [
      'service-resolver',
      { Subsets: { V1: {} } },
      'Subset "V1" is invalid: must be 63 characters or fewer',
    ],
    ['service-resolver', { Redirect: {} }, 'Redirect is empty'],
    [
      'service-resolver',
      { Redirect: { ServiceSubset: 'v1' } },
      'Redirect.ServiceSubset defined without Redirect.Service',
    ],
    [
      'service-resolver',
      { Failover: { v1: { Service: 'a' } } },
      'Bad Failover["v1"]: not a valid subset',
    ],
    [
      'service-resolver',
      { Failover: { '*': {} } },
      'Bad Failover["*"] one of Service, ServiceSubset, Namespace, or Datacenters is required',
    ],
    [
      'service-resolver',
      { Failover: { '*': { Datacenters: [''] } } },
      'Bad Failover["*"].Datacenters: found empty datacenter',
    ],
    ['service-resolver', { ConnectTimeout: -1e9 }, "Bad ConnectTimeout '-1s', must be >= 0"],
    [
      'service-resolver',
      { LoadBalancer: { Policy: 'random', RingHashConfig: {} } },
      'Bad LoadBalancer configuration. RingHashConfig specified for incompatible load balancing policy "random"',
    ],
    [
      'service-resolver',
      { LoadBalancer: { Policy: 'maglev', HashPolicies: [{ SourceIP: true, Field: 'header' }] } },
      'Bad LoadBalancer HashPolicy[0]: A single hash policy cannot hash both a source address and a "header"',
    ],
    [
      'service-defaults',
      { Meta: { key: 'x'.repeat(513) } },
      '1 error occurred:\n\t* Meta value for key "key" exceeds maximum length 512\n\n',
    ],
  ])('%s %j', (kind, fields, text) => {
    expect(() => prepared(kind, fields)).toThrow(text);
  });

  it('settings of later versions by their names, unless they have zero values', () => {
    const Redirect = { Service: 'web', SamenessGroup: 'partner' };
    const later = { RequestTimeout: 0, Failover: {}, Hash: 7, PrioritizeByLocality: null };
    expect(() => prepared('service-resolver', { ...later, Redirect })).toThrow(
      '1 error occurred:\n\t* invalid config key "Redirect.SamenessGroup", sameness groups are a consul enterprise feature\n\n',
    );
    const ofConsul = { Redirect: { Service: 'db', Partition: 'default' } };
    expect(() => prepared('service-resolver', ofConsul)).not.toThrow();
    expect(prepared('service-resolver', later)).not.toHaveProperty('RequestTimeout');
  });
});

it('takes a stored router beyond the budget for expressions again, but only unchanged', () => {
  const makeRouter = (ranges: number) => {
    const fields = http({ PathRegex: `(?i)${'[B-\u{1e900}]'.repeat(ranges)}` });
    return configEntryRow(encode(any, { Kind: 'service-router', Name: 'web', ...fields }));
  };
  const kept = keptEntry(makeRouter(50));
  if (typeof kept === 'string') throw new Error(kept);
  const stored = { ...kept, CreateIndex: 5, ModifyIndex: 7 };
  expect(preparedEntry(makeRouter(50), stored).body).toEqual(kept.body);
  expect(() => preparedEntry(makeRouter(51), stored)).toThrow('elements together');
});

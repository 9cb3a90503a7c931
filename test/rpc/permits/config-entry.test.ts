/** Goal: each kind of config entry needs its documented rights, and keys stay with those who need them. */

import { describe, expect, it } from 'vitest';
import { diagnosisToken } from '../../../src/acl/diagnosis.ts';
import { ownDiagnosis } from '../../../src/acl/diagnosis-rights.ts';
import {
  ConfigEntryRequest,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import {
  entryWriteRights,
  mayGetEntry,
  mayReadEntry,
} from '../../../src/rpc/permits/config-entry.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import type { MsgpackAny } from '../../../src/wire/msgpack/reader.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { AclStore, expectNeeds, granted } from '../../acl/builders.ts';

const entry = (Kind: string, Name = 'x', fields: Record<string, MsgpackAny> = {}) =>
  configEntryRow(encode(any, { Kind, Name, ...fields }));

it.each<[string, string[], string[]]>([
  ['service-defaults', ['service:read x'], ['service:write', 'x']],
  ['service-router', ['service:read x'], ['service:write', 'x']],
  ['service-splitter', ['service:read x'], ['service:write', 'x']],
  ['service-resolver', ['service:read x'], ['service:write', 'x']],
  ['service-intentions', ['intention:read x'], ['intention:write', 'x']],
  ['ingress-gateway', ['service:read x'], ['mesh:write']],
  ['terminating-gateway', ['service:read x'], ['mesh:write']],
  ['api-gateway', ['service:read x'], ['mesh:write']],
  ['bound-api-gateway', ['service:read x'], ['mesh:write']],
  ['exported-services', ['mesh:read'], ['mesh:write']],
  ['http-route', ['mesh:read'], ['mesh:write']],
  ['tcp-route', ['mesh:read'], ['mesh:write']],
  ['file-system-certificate', ['mesh:read'], ['mesh:write']],
  ['inline-certificate', ['mesh:read', 'mesh:write'], ['mesh:write']],
  ['inline-certificate', ['mesh:read', 'operator:read'], ['mesh:write']],
  ['inline-certificate', ['mesh:read', 'acl:write'], ['mesh:write']],
  ['jwt-provider', ['mesh:read'], ['mesh:write']],
  ['jwt-provider', ['service:write-any'], ['mesh:write']],
  ['proxy-defaults', [], ['mesh:write']],
  ['mesh', [], ['mesh:write']],
])('%s is read with %j, and written with %j', (kind, reads, writes) => {
  expectNeeds(reads, (may) => mayReadEntry(may, entry(kind)));
  expect(entryWriteRights(entry(kind))).toEqual([writes]);
});

it('a router also needs the right to read the services that it leads to', () => {
  const Routes = ['a', 'x'].map((Service) => ({ Destination: { Service } }));
  expect(entryWriteRights(entry('service-router', 'x', { Routes }))).toEqual([
    ['service:write', 'x'],
    ['service:read', 'a'],
  ]);
});

it.each(['service:write-any', 'service:read federation-shape', 'operator:read'])(
  'the shape of the federation is read with %s, and written by operators',
  (right) => {
    const shape = entry('ingress-gateway', 'federation-shape');
    expectNeeds([right], (may) => mayReadEntry(may, shape));
    expect(entryWriteRights(shape)).toEqual([['operator:write']]);
  },
);

it('a diagnosis token reads no entry with keys', () => {
  const may = ownDiagnosis(diagnosisToken('own'), 'own') ?? granted();
  const kinds = ['inline-certificate', 'jwt-provider', 'service-defaults'];
  expect(kinds.map((kind) => mayReadEntry(may, entry(kind)))).toEqual([false, false, true]);
});

describe('a certificate with its key', () => {
  const certificate = (Name: string) => ({ Kind: 'inline-certificate', Name });

  function gateways() {
    const store = new AclStore();
    for (const [name, own] of Object.entries({ a: 'of-a', b: 'of-b' })) {
      const Listeners = [{ TLS: { Certificates: [certificate(own), certificate('both')] } }];
      const Entry = entry('api-gateway', name, { Listeners });
      const request = { Kind: Entry.Kind, Datacenter: 'dc1', Op: 'upsert', Token: '', Entry };
      store.apply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, request);
    }
    return store.view;
  }

  it.each([
    ['service:write a', ['of-a', 'both']],
    ['service:read a', []],
    ['operator:read', ['of-a', 'of-b', 'both']],
  ])('is given with %s only if it is one of %j', (right, names) => {
    const view = gateways();
    const mayGet = (name: string) => mayGetEntry(certificate(name), granted(right), view);
    expect(['of-a', 'of-b', 'both'].filter(mayGet)).toEqual(names);
  });
});

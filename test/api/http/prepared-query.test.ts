/** Goal: prepared queries are accepted from clients of later versions. */

import { expect, it } from 'vitest';
import { preparedQueryInput } from '../../../src/api/http/json/prepared-query.ts';
import { decodeJson } from '../../../src/model/json/input.ts';

const failover = (Failover: object) =>
  decodeJson(preparedQueryInput, JSON.stringify({ Service: { Service: 'web', Failover } })).Service
    .Failover;

it('accepts targets that name datacenters as a list of these', () => {
  expect(failover({ NearestN: 2, Datacenters: ['dc2'], Targets: null })).toEqual({
    NearestN: 2,
    Datacenters: ['dc2'],
  });
  const targets = [
    { Peer: '', Datacenter: 'dc3' },
    { Peer: '', Datacenter: 'dc2' },
  ];
  expect(failover({ Targets: targets })).toEqual({ NearestN: 0, Datacenters: ['dc3', 'dc2'] });
});

it('rejects peers, and targets together with the fields that they replace', () => {
  const peer = [{ Peer: 'cluster-02', Datacenter: '' }];
  expect(() => failover({ Targets: peer })).toThrow('peers are not supported');
  const target = [{ Peer: '', Datacenter: 'dc2' }];
  expect(() => failover({ Targets: target, NearestN: 1 })).toThrow('cannot stand beside');
});

/** Goal: what a site reports is shown at its hub as text, and can neither alarm, command nor hide. */

import { expect, it } from 'vitest';
import { causesOf } from '../../../src/federation/overview/causes.ts';
import { problemOf } from '../../../src/federation/overview/problems.ts';
import { found } from '../../../src/federation/problems/found.ts';
import { checkedDetails, claimedProblems } from '../../../src/federation/sites/claims.ts';
import { FederationStatus } from '../../../src/model/federation/federation-status.ts';
import { type ClaimedProblem, SiteReport } from '../../../src/model/federation/site.ts';

function shown(...all: readonly Partial<ClaimedProblem>[]) {
  const Problems = all.map((one) => ({ Kind: '', Key: '', Health: 'warning', Fields: {}, ...one }));
  const Details = checkedDetails('shop', { Problems, Calls: [], Summary: null, Gateways: null });
  return claimedProblems('hub', 'shop', SiteReport.of({ Details }));
}

it('a warning keeps its kind, has a key of the site, and names its nodes and services', () => {
  const Fields = {
    datacenter: ['hub'],
    service: ['db'],
    nodes: ['n1'],
    trouble: ['\u001b[2Jslow'],
  };
  expect(
    shown({ Kind: 'service.degraded', Key: 'service.degraded:shop:db', Fields }),
  ).toMatchObject([
    {
      ...{ Nodes: ['n1'], Services: ['db'] },
      Problem: {
        ...{
          Key: 'service.degraded:hub:shop:db',
          Site: 'shop',
          Health: 'warning',
          Acceptable: true,
        },
        Cause: 'The site shop reports: "The service db warns on n1 in shop. \\\\u001b[2Jslow."',
      },
    },
  ]);
});

it('no word of the site is in a remedy, and nothing is critical', () => {
  const Fields = { source: ['*'], service: ['*'] };
  const all = shown(
    { Kind: 'calls.denied', Key: 'calls.denied:*:*', Fields },
    { Kind: 'later.kind', Key: 'a', Health: 'critical' },
    { Kind: '\u001b', Key: 'b\n', Health: 'passing' },
  ).map(({ Problem }) => Problem);
  expect(all.map(({ Key, Health, Acceptable }) => [Key, Health, Acceptable])).toEqual([
    ['calls.denied:hub:shop:_:_', 'warning', true],
    ['site.unhealthy:hub:shop', 'warning', false],
    ['site.unhealthy:hub:shop:b_', 'warning', false],
  ]);
  expect(new Set(all.map(({ Remedy }) => Remedy))).toEqual(
    new Set(['"mobius status -datacenter=shop" shows each problem with its remedy.']),
  );
});

it('a claim explains no problem of the hub', () => {
  const own = problemOf(
    found('calls.failing', { datacenter: 'hub', service: 'db', reason: 'reset' }),
  );
  const claims = shown(
    { Kind: 'datacenter.offline', Key: 'x:1' },
    { Kind: 'service.degraded', Key: 'x:2', Fields: { service: ['db'] } },
  );
  const reported = [own, ...claims.map(({ Problem }) => Problem)];
  const evidence = { status: FederationStatus.of({}), offline: new Map(), isAccepted: () => false };
  expect(causesOf({ ...evidence, reported })).toEqual(reported);
});

it('keeps ten problems, and only calls between plain names', () => {
  const call = { Source: 'till', Service: 'db', Peer: 'hub', Refusal: '' };
  const Calls = [
    { ...call, Refusal: 'protocol' },
    { ...call, Source: '*' },
  ];
  expect(
    checkedDetails('shop', { Problems: [], Calls, Summary: null, Gateways: null }).Calls,
  ).toEqual([call]);
  expect(shown(...Array(99).fill({}))).toHaveLength(10);
});

it('the summary of a site is cut to size, and a backup without a valid time is unknown', () => {
  const Releases = Array.from({ length: 9 }, () => ({ Release: '1'.repeat(999), Nodes: 1 }));
  const sent = { Releases, Backup: { Store: 'hub', Time: 'soon' }, Ports: [], Offers: [] };
  const { Summary } = checkedDetails('shop', {
    Problems: [],
    Calls: [],
    Summary: sent,
    Gateways: null,
  });
  expect(Summary?.Backup).toBeNull();
  expect(JSON.stringify(Summary).length).toBeLessThan(500);
});

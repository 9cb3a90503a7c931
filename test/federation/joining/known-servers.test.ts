/** Goal: a node does not forget the servers that it needs to catch up on a rotation. */

import { expect, test } from 'vitest';
import { knownServers } from '../../../src/federation/joining/known-servers.ts';
import type { Member } from '../../../src/model/cluster/member.ts';

const TAGS: Member['tags'] = { role: 'consul', port: '8300', vsn: '2', build: '1.16.4' };

const server = (last: number, status: Member['status']) =>
  ({ name: `s${last}`, address: `127.0.0.${last}`, port: 8301, tags: TAGS, status }) as Member;

const at = (...lasts: readonly number[]) => ({
  servers: lasts.map((last) => `127.0.0.${last}:8301`),
  serverPorts: lasts.map((last) => `127.0.0.${last}:8300`),
});

test('a server that seems to have failed is kept, since it may only have a newer gossip key', () => {
  expect(knownServers(at(), [server(2, 'alive'), server(1, 'failed')], false)).toEqual(at(1, 2));
});

test.each([true, false])('a server that has left is dropped (cut off: %s)', (isCutOff) => {
  const others = [server(1, 'left'), server(2, 'alive'), server(3, 'leaving')];
  expect(knownServers(at(1, 2, 3), others, isCutOff)).toEqual(at(2));
});

test('a server that gossip does not list is dropped only by a node that has a leader', () => {
  expect(knownServers(at(1, 2), [server(2, 'alive')], true)).toEqual(at(1, 2));
  expect(knownServers(at(1, 2), [server(2, 'alive')], false)).toEqual(at(2));
});

test('an address stays if another server has taken it over', () => {
  const others = [{ ...server(1, 'alive'), name: 'new' }, server(1, 'left')];
  expect(knownServers(at(1), others, true)).toEqual(at(1));
});

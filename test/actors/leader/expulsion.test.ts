/** The duty that expels a node tells the WAN pool of a server that gossip cannot find by its ID. */

import { expect, test } from 'vitest';
import { createActor } from 'xstate';
import { expulsionDuty } from '../../../actors/leader/expulsion.ts';
import type { Post } from '../../../machines/routes.ts';
import { type ExpelPhase, writeExpelling } from '../../../src/federation/members/expelling.ts';
import type { Expulsion } from '../../../src/model/federation/membership.ts';
import { expulsion } from '../../server/members/builders.ts';
import { Leader } from '../../server/members/leader.ts';

const LOST_SERVER = { Datacenter: 'east', Role: 'server', NodeID: '' } as const;
const DROP = ['gossip.wan', { type: 'members.force-leave', name: 'east-2.east', prune: true }];

/** Runs one phase of the expulsion of `east-2`, and returns what the duty has asked of gossip. */
async function askedOfGossip(phase: ExpelPhase, fields: Partial<Expulsion>, refusal?: Error) {
  const leader = new Leader();
  const asked: unknown[] = [];
  const ask = async (to: string, message: unknown): Promise<void> => {
    asked.push([to, message]);
    if (refusal) throw refusal;
  };
  const advanced = new Promise((resolve) => {
    leader.answer = () => new Promise(() => resolve(undefined));
  });
  await writeExpelling(leader.raftApply, { expulsion: expulsion('east-2', fields), phase });
  const post = { ask, send: () => {} } as Post<'expulsion'>;
  const duty = expulsionDuty(leader.members(), post, () => {});
  const actor = createActor(duty.logic, { clock: leader.clock }).start();
  await advanced;
  actor.stop();
  return asked;
}

test('a server of unknown ID is dropped by its name while the expulsion spreads', async () => {
  expect(await askedOfGossip('spreading', LOST_SERVER)).toEqual([DROP]);
});

test('the expulsion goes on if gossip refuses that', async () => {
  expect(await askedOfGossip('spreading', LOST_SERVER, new Error('no pool'))).toEqual([DROP]);
});

test.each([
  ['the expulsion can still be called off', 'unseating', LOST_SERVER],
  ['the server has an ID', 'spreading', { ...LOST_SERVER, NodeID: 'id-east-2' }],
  ['the node is a client agent', 'spreading', { ...LOST_SERVER, Role: 'client' }],
] as const)('nothing is dropped by name if %s', async (_, phase, fields) => {
  expect(await askedOfGossip(phase, fields)).toEqual([]);
});

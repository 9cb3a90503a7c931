/** The charts by which a leader expels and clears up, and by which an expelled node learns of it. */

import { describe, expect, onTestFinished, test } from 'vitest';
import { createActor } from 'xstate';
import { memberUpkeepDuty } from '../../../actors/leader/member-upkeep.ts';
import { ownExpulsionMachine } from '../../../machines/agent/own-expulsion.ts';
import { expulsionMachine } from '../../../machines/leader/expulsion.ts';
import { memberUpkeepMachine, NO_FINDINGS } from '../../../machines/leader/member-upkeep.ts';
import { expulsion } from '../../server/members/builders.ts';
import { Leader } from '../../server/members/leader.ts';
import { stored } from '../../support/phase-model.ts';
import { Walk } from '../../support/walk.ts';

const FAILURE = new Error('connection refused');

describe('a node that is cut off', () => {
  const contact = (isCutOff: boolean) => ({ type: 'contact.changed', isCutOff });
  const asking = () =>
    new Walk(ownExpulsionMachine).wait(5_000).finish('readServers', ['a', 'b', 'c']);

  test('asks each server after five seconds, and begins again if none refuses it', () => {
    const walk = asking();
    expect(walk.started('ask')).toEqual(['a']);
    expect(walk.finish('ask', '').isRoutine).toBe(true);
    expect(walk.finish('readServers', ['a', 'b', 'c']).started('ask')).toEqual(['b']);
    expect(
      walk.finish('ask', FAILURE).finish('readServers', ['a', 'b', 'c']).started('ask'),
    ).toEqual(['c']);
    walk.finish('ask', '').finish('readServers', ['a', 'b', 'c']);
    expect([walk.state, walk.isRoutine]).toEqual(['waiting', true]);
    expect(walk.wait(5_000).finish('readServers', ['a', 'b']).started('ask')).toEqual(['a']);
  });

  test('logs a verdict, and asks again after ten minutes', () => {
    const walk = asking().finish('ask', 'web was expelled from east');
    expect(walk.did('announce')).toEqual([{ verdict: 'web was expelled from east' }]);
    expect(walk.wait(600_000).state).toBe('waiting');
  });

  test('stops asking while it has contact', () => {
    expect(asking().send(contact(false)).finish('ask', '').state).toBe('connected');
    const walk = new Walk(ownExpulsionMachine).send(contact(false));
    expect(walk.state).toBe('connected');
    expect(walk.send(contact(true)).delays).toEqual([5_000]);
  });
});

describe('the upkeep of members', () => {
  const [RECOVER, REMAINS, HOSTS] = ['recoverExpulsions', 'clearRemains', 'clearFormerHosts'];

  test.each([
    [{}, []],
    [{ lacksExpulsions: true }, [RECOVER, REMAINS]],
    [{ hasRemains: true }, [REMAINS]],
    [{ hasFormerHosts: true }, [HOSTS]],
    [{ lacksExpulsions: true, hasRemains: true, hasFormerHosts: true }, [RECOVER, REMAINS, HOSTS]],
  ])('repairs %j by %j, and inspects again after two seconds', (findings, repairs) => {
    const walk = new Walk(memberUpkeepMachine).finish('inspect', { ...NO_FINDINGS, ...findings });
    for (const repair of repairs) walk.finish(repair);
    expect([walk.state, walk.isRoutine]).toEqual(['waiting', true]);
    expect([walk.wait(2_000).state, walk.isRoutine]).toEqual(['inspecting', true]);
  });

  test.each([
    ['clears an expelled member', true, [['clear-expelled', {}]]],
    ['leaves a datacenter alone that has not stored its CA', false, []],
  ])('%s, and then shows each finding as absent', async (_, isFounded, asked) => {
    const east = new Leader().member('web').expelled(expulsion('web'));
    if (isFounded) east.founded();
    const deps = { ...east.members(), kept: () => [], announceLeader: async () => {} };
    const { logic } = memberUpkeepDuty(deps);
    const actor = createActor(logic, { clock: east.clock }).start();
    onTestFinished(() => void actor.stop());
    await east.clock.advance(0);
    expect(east.asked).toEqual(asked);
    expect(actor.getSnapshot()).toMatchObject({
      value: 'waiting',
      context: { lacksExpulsions: false, hasRemains: false, hasFormerHosts: false },
    });
  });

  test('reports a failure, and waits for the next inspection', () => {
    const walk = new Walk(memberUpkeepMachine).finish('inspect', FAILURE);
    expect([walk.did('announceFailure'), walk.delays]).toEqual([[{ error: FAILURE }], [2_000]]);
  });
});

describe('an expulsion', () => {
  test.each([
    ['unseating', [20_000]],
    ['clearing', []],
    ['sealing', []],
    ['spreading', [10_000]],
  ])('has these time limits in the phase %s: %j', (phase, delays) => {
    expect(new Walk(expulsionMachine).send(stored(phase)).delays).toEqual(delays);
  });

  test.each([
    ['unseating', [], 'clearing'],
    ['clearing', ['if the node needs a seal'], 'sealing'],
    ['clearing', [], 'spreading'],
    ['sealing', ['if the node needs a seal'], 'spreading'],
    ['spreading', [], 'done'],
  ])('goes from %s with %j to %s', (phase, traits, next) => {
    const walk = new Walk(expulsionMachine).send(stored(phase, traits));
    expect(walk.started('step')).toMatchObject([{ phase, next }]);
  });

  test.each(['done', 'failed'])('can follow one that is %s', (phase) => {
    const walk = new Walk(expulsionMachine).send(stored(phase));
    expect(walk.state).toBe(phase);
    expect(walk.send(stored('unseating', [], 'b')).started('step')).toMatchObject([
      { id: 'b', next: 'clearing' },
    ]);
  });
});

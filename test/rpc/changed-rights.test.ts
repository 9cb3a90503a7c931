/** Goal: a change of a token's rights is noticed by its waiting queries, and by nobody else. */

import { describe, expect, it } from 'vitest';
import type { Authorizer } from '../../src/acl/authorizer.ts';
import { FilteredAnswers, RightsWatch } from '../../src/rpc/changed-rights.ts';
import { AclStore, granted } from '../acl/builders.ts';
import { ManualClock } from '../support/world/manual-clock.ts';
import { limitCachesToHeapOf } from '../support/world/small-heap.ts';

const [OLD, NEW] = [granted(), granted()];

describe('the least index of a filtered answer', () => {
  it('is that at which other rights were first seen', () => {
    const state = new AclStore().token(1);
    const answers = new FilteredAnswers(state.store);
    answers.note('a', OLD);
    expect([answers.indexMin('a', OLD), answers.indexMin('b', NEW)]).toEqual([0, 0]);
    state.token(2);
    expect(answers.indexMin('a', NEW)).toBe(2);
    state.token(3);
    answers.note('a', NEW);
    expect([answers.indexMin('a', NEW), answers.indexMin('a', OLD)]).toEqual([2, 3]);
  });

  it('is kept for as many tokens as its memory allows, and for each method apart', () => {
    limitCachesToHeapOf(512);
    const { store } = new AclStore().token(1);
    const answers = new FilteredAnswers(store);
    for (let at = 0; at < 10_240; at += 1) answers.note(`s${at}`, OLD);
    expect(answers.indexMin('s0', NEW)).toBe(1);
    expect(new FilteredAnswers(store).indexMin('s0', NEW)).toBe(0);
    for (let at = 0; at < 60_000; at += 1) answers.note(`more ${at}`, OLD);
    answers.note('one more', OLD);
    expect([answers.indexMin('s0', NEW), answers.indexMin('one more', NEW)]).toEqual([0, 1]);
  });
});

describe('waiting queries', () => {
  function waiting() {
    const [state, clock] = [new AclStore(), new ManualClock()];
    const rights = new Map<string, Authorizer>(Object.entries({ a: OLD, b: OLD }));
    const [resolved, ended] = [[] as string[], [] as string[]];
    const resolve = async (secret: string) => {
      resolved.push(secret);
      return rights.get(secret) ?? Promise.reject(new Error('ACL not found'));
    };
    const watch = new RightsWatch({ store: state.store, clock, resolve });
    const wait = (secret: string, name = secret, may = OLD) =>
      watch.watch(secret, may, () => ended.push(name));
    return { state, clock, rights, resolved, ended, wait };
  }

  it.each<[string, (state: AclStore) => unknown]>([
    ['token', (state) => state.token(1)],
    ['policy', (state) => state.policy(1, '')],
    ['role', (state) => state.role(1)],
  ])('end 200 ms after a write of a %s, if their rights differ', async (_, write) => {
    const { state, clock, rights, resolved, ended, wait } = waiting();
    for (const name of ['a1', 'a2']) wait('a', name);
    wait('a', 'a3', NEW);
    wait('b');
    rights.set('a', NEW);
    write(state);
    await clock.advance(199);
    write(state);
    expect(ended).toEqual([]);
    await clock.advance(1);
    expect(ended).toEqual(['a1', 'a2']);
    await clock.advance(1000);
    expect(resolved).toEqual(['a', 'b']);
  });

  it('end when their token is deleted, also after earlier writes', async () => {
    const { state, clock, rights, ended, wait } = waiting();
    wait('a');
    state.token(1);
    await clock.advance(200);
    rights.delete('a');
    state.deleteToken(1);
    await clock.advance(200);
    expect(ended).toEqual(['a']);
  });

  it('cost nothing after writes of other data, or once they are over', async () => {
    const { state, clock, resolved, wait } = waiting();
    const cancel = wait('a');
    state.kv('set', 'k');
    await clock.advance(200);
    cancel();
    state.token(1);
    await clock.advance(200);
    state.token(2);
    await clock.advance(0);
    expect([resolved, clock.armed]).toEqual([[], 0]);
  });

  it('are not ended or forgotten by the end of another one', async () => {
    const { state, clock, rights, ended, wait } = waiting();
    const cancelFirst = wait('a', 'first');
    cancelFirst();
    const cancelSecond = wait('a', 'second');
    wait('a', 'third');
    cancelFirst();
    cancelSecond();
    rights.set('a', NEW);
    state.token(1);
    await clock.advance(200);
    expect(ended).toEqual(['third']);
  });
});

/** Goal: a change of the rights ends exactly the open calls that are definitely denied. */

import { expect, test } from 'vitest';
import type { Decision } from '../../../src/mesh/proxy/agent-client.ts';
import { Denial, OpenCalls, type Owner } from '../../../src/mesh/proxy/open-calls.ts';
import type { ProxyRights } from '../../../src/mesh/proxy/rights.ts';
import { Bars, peerMark } from '../../../src/model/withdrawals/bars.ts';

const [MARK, OTHER] = ['4000000000000001', '4000000000000002'];

function party(name: string, { mark = OTHER, datacenter = 'east', peer = '' } = {}) {
  const uri = `spiffe://${peer || 'own'}.consul/ns/default/dc/${datacenter}/svc/${name}`;
  return { uri, serialNumber: mark + '0'.repeat(24), peer, isOfPeer: peer !== '' };
}

const from = (...caller: Parameters<typeof party>): Owner => ({
  service: 'db',
  own: undefined,
  caller: party(...caller),
});

function denying(...names: readonly string[]) {
  const Rules = names.map((SourceName) => ({
    SourceName,
    SourcePeer: '',
    Allows: false,
    UntilMs: 0,
  }));
  return { Rules, AllowsOthers: true, Index: 1 };
}

const view = (rules = [denying()], bars: Partial<Bars> = {}): ProxyRights => ({
  rules,
  bars: [Bars.of(bars)],
});

/** A sidecar whose agent gives `answer` to each question. */
function sidecar(answer: 'denies' | 'allows' | 'fails') {
  const seen = { questions: 0, counted: 0, ended: [] as Owner[], nowMs: 10_000 };
  const authorize = async (): Promise<Decision> => {
    seen.questions += 1;
    if (answer === 'fails') throw new Error('No cluster leader');
    return { Authorized: answer === 'allows', Reason: '' };
  };
  const calls = new OpenCalls({
    agent: { authorize },
    clock: {
      now: () => seen.nowMs,
      monotonic: () => seen.nowMs,
      setTimeout: () => 0,
      clearTimeout() {},
    },
    ended: (_, count) => {
      seen.counted += count;
    },
  });
  calls.useRights(view());
  const open = (owner: Owner, version = calls.version) => {
    const call = { destroy: () => void seen.ended.push(owner) };
    calls.add(call, owner, version);
    return call;
  };
  const change = async (rights: ProxyRights): Promise<void> => {
    calls.useRights(rights);
    await new Promise(setImmediate);
  };
  return { calls, seen, open, change };
}

test('of 10,000 open calls, one denial ends only its own, with one question', async () => {
  const { calls, seen, open, change } = sidecar('denies');
  const owners = Array.from({ length: 100 }, (_, at) => from(`web-${at}`));
  for (const owner of owners) for (let count = 0; count < 100; count++) open(owner);
  await change(view([denying('web-7')]));
  expect(seen.ended).toEqual(Array(100).fill(owners[7]));
  expect([calls.size, seen.questions, seen.counted]).toEqual([9_900, 1, 100]);
});

test('a caller that the view allows costs no question, and any other one is asked about', async () => {
  const { calls, seen, change } = sidecar('denies');
  await change(view([denying('thief')]));
  await calls.admit(from('web'));
  expect(seen.questions).toBe(0);
  await expect(calls.admit(from('thief'))).rejects.toThrow(Denial);
  await change({ rules: [], bars: [] });
  await expect(calls.admit(from('web'))).rejects.toThrow(Denial);
});

test.each([
  ['a view that has no answer', 'fails', { rules: [], bars: [] }, 0],
  ['a view that lags behind the leader', 'allows', view([denying('web')]), 0],
  ['two reads that disagree, and no answer', 'fails', view([denying('web'), denying()]), 0],
  ['two reads that disagree, and a denial', 'denies', view([denying('web'), denying()]), 1],
  ['a clear denial of the view, and no answer', 'fails', view([denying('web')]), 1],
] as const)('%s (the agent %s)', async (_, answer, rights, ended) => {
  const { seen, open, change } = sidecar(answer);
  open(from('web'));
  await change(rights);
  expect(seen.ended).toHaveLength(ended);
});

test('a call that was opening during a denial is judged when it is open', async () => {
  const { calls, seen, open, change } = sidecar('denies');
  const { version } = calls;
  await change(view([denying('web')]));
  open(from('web'), version);
  await new Promise(setImmediate);
  expect(seen.ended).toHaveLength(1);
});

test('a site withdraws only its own certificates, and has no datacenter of this mesh', async () => {
  const { seen, open, change } = sidecar('denies');
  const ofShop = from('till', { mark: MARK, peer: 'shop' });
  const removed = from('web', { datacenter: 'west' });
  const others = [
    from('web', { mark: MARK }),
    from('till', { mark: MARK, peer: 'kiosk' }),
    from('till', { peer: 'kiosk', datacenter: 'west' }),
  ];
  for (const owner of [ofShop, removed, ...others]) open(owner);
  await change(view([denying()], { Marks: [peerMark('shop.consul', MARK)], Removed: ['west'] }));
  expect(seen.ended).toEqual([ofShop, removed]);
});

test('a caller ends its calls to a service whose certificate is withdrawn', async () => {
  const { seen, open, change } = sidecar('allows');
  const to = (mark: string) => ({ service: 'web', own: undefined, called: party('db', { mark }) });
  for (const mark of [MARK, OTHER]) open(to(mark));
  await change(view([], { Marks: [MARK] }));
  expect(seen.ended).toEqual([to(MARK)]);
});

test('calls that the other end has just reset count as ended, and older ones do not', async () => {
  const { calls, seen, open, change } = sidecar('denies');
  calls.delete(open(from('web')), new Error('reset'));
  seen.nowMs += 5_000;
  calls.delete(open(from('web')), new Error('reset'));
  calls.delete(open(from('web')));
  await change(view([denying('web')]));
  expect([seen.ended.length, seen.counted]).toEqual([0, 1]);
});

test('of a caller that resets each call, only the latest count, and their records get the reason', async () => {
  const { calls, seen, open, change } = sidecar('denies');
  const explained: number[] = [];
  for (let at = 0; at < 100; at++) {
    seen.nowMs += 1_000;
    calls.delete(open(from('web')), new Error('reset'), { explain: () => void explained.push(at) });
  }
  await change(view([denying('web')]));
  expect([seen.counted, explained]).toEqual([3, [97, 98, 99]]);
});

/** The `History.*` methods: who may call them, and how many calls of each caller run at a time. */

import { describe, expect, it } from 'vitest';
import { ANONYMOUS_ACCESSOR } from '../../../src/acl/builtin.ts';
import { diagnosisToken } from '../../../src/acl/diagnosis.ts';
import { ACLToken } from '../../../src/model/acl/acl.ts';
import { DCSpecificRequest } from '../../../src/model/blocks.ts';
import { HistoryPage, HistoryQuery } from '../../../src/model/history/change.ts';
import { RuleRequest, UndoRequest } from '../../../src/model/history/undo.ts';
import * as method from '../../../src/rpc/methods/history.ts';
import { rulesIn } from '../../../src/server/history/rules.ts';
import { NEVER, numbered, rightsOf, rule, T0 } from '../history/builders.ts';
import { accessOf, historyCaller } from '../history/datacenter.ts';
import { failing, started } from '../history/server.ts';

it('answers as a server of Consul would if it keeps no history', async () => {
  const call = historyCaller(await started(), { history: undefined });
  const unknown = "rpc: can't find method History.";
  await expect(call(method.HISTORY_READ, HistoryQuery.zero())).rejects.toThrow(`${unknown}Read`);
  await expect(call(method.HISTORY_UNDO, UndoRequest.zero())).rejects.toThrow(`${unknown}Undo`);
  await expect(call(method.HISTORY_COPY, { Number: 0 })).rejects.toThrow(`${unknown}Copy`);
});

it('gives a copy only to the servers of its datacenter', async () => {
  const call = historyCaller(await started());
  expect(await call(method.HISTORY_COPY, { Number: 0 })).toMatchObject({ Files: [] });
  const stranger = { remote: { address: '10.0.0.9', port: 1 }, signal: NEVER };
  await expect(call(method.HISTORY_COPY, { Number: 0 }, stranger)).rejects.toThrow(
    'Permission denied: only servers of dc1 may copy its history',
  );
});

it('stores a rule with the present index and time, and lists the exclusions that last', async () => {
  const server = await started();
  const call = historyCaller(server);
  const set = (Op: string, Name: string) =>
    call(method.HISTORY_SET_RULE, RuleRequest.of({ Op, Name, Kind: 'key', IsPrefix: true }));
  for (const prefix of 'dbeac') expect(await set('exclude', prefix)).toEqual({});
  await set('include', 'c');
  await set('erase', 'f');
  expect(rulesIn(server.view)).toContainEqual(rule('c', 5, { isPrefix: true, excluded: T0 }));
  expect(await call(method.HISTORY_EXCLUSIONS, DCSpecificRequest.zero())).toEqual({
    Prefixes: [...'abde'],
  });
});

it('neither stores a rule nor undoes anything when it is no longer the leader', async () => {
  const consensus = {
    holdsLease: () => false,
    verifyLeader: failing(new Error('leadership lost')),
  };
  const call = historyCaller(await started(), { consensus });
  await expect(
    call(method.HISTORY_SET_RULE, RuleRequest.of({ Op: 'erase', Kind: 'key' })),
  ).rejects.toThrow('leadership lost');
  await expect(call(method.HISTORY_UNDO, UndoRequest.of({ Index: 1 }))).rejects.toThrow(
    'leadership lost',
  );
});

describe('slots', () => {
  const [EAST, WEST, NORTH] = ['east', 'west', 'north'].map(diagnosisToken) as [
    string,
    string,
    string,
  ];
  const ACLS = {
    // As with `default_policy = "allow"`, callers without a token have `operator:read`.
    resolve: (secret: string) => rightsOf(secret.startsWith('till') ? '' : 'operator = "read"'),
    tokenOf: (secret: string) =>
      secret.startsWith('diagnosis') || secret === 'unnamed'
        ? null
        : ACLToken.of({ AccessorID: secret || ANONYMOUS_ACCESSOR }),
  };
  const busy = (what: string) => `the history is busy with ${what}: try again later`;
  const OWN = busy('other requests of this token');

  /** Each request waits for another server until `end` is called. */
  async function setUp(kind: 'search' | 'undo', acls: typeof ACLS | null = ACLS) {
    const server = await started();
    const ends: (() => void)[] = [];
    const two = () => new Promise((resolve) => ends.push(() => resolve(HistoryPage.zero())));
    const call = historyCaller(server, {
      acls,
      history: accessOf(server, { answers: { two } }).access,
    });
    const send = (Token: string): Promise<unknown> =>
      kind === 'search'
        ? call(method.HISTORY_READ, HistoryQuery.of({ Token }))
        : call(method.HISTORY_UNDO, UndoRequest.of({ Token, Index: 1 }));
    return {
      /** How many of 25 requests begin, and why the others do not. */
      async flood(token: string) {
        const refusals: string[] = [];
        void numbered(25, () => send(token).catch(({ message }) => refusals.push(message)));
        await server.clock.advance(0);
        return [25 - refusals.length, ...new Set(refusals)];
      },
      async end(count: number) {
        for (const end of ends.splice(0, count)) end();
        await server.clock.advance(0);
      },
    };
  }

  it('for searches are kept for diagnosis and for operators, whatever the others do', async () => {
    const { flood, end } = await setUp('search');
    expect(await flood('')).toEqual([6, OWN]);
    expect(await flood('till')).toEqual([4, busy('10 other requests')]);
    expect(await flood('unnamed')).toEqual([0, busy('10 other requests')]);
    expect([await flood(EAST), await flood(WEST)]).toEqual([
      [3, OWN],
      [3, OWN],
    ]);
    expect(await flood(NORTH)).toEqual([0, busy('6 other requests')]);
    expect(await flood('operator')).toEqual([6, busy('22 other requests')]);
    await end(2);
    expect(await flood('')).toEqual([2, busy('22 other requests')]);
  });

  it('for undos are one for each token, and none for diagnosis', async () => {
    const { flood } = await setUp('undo');
    expect(await flood(EAST)).toEqual([0, 'Permission denied: a diagnosis token changes nothing']);
    expect([await flood('till1'), await flood('till2')]).toEqual([
      [1, OWN],
      [1, OWN],
    ]);
    expect(await flood('till3')).toEqual([0, busy('2 other requests')]);
    expect(await flood('operator')).toEqual([1, busy('3 other requests')]);
  });

  it('are all open to any caller without ACLs', async () => {
    expect(await (await setUp('search', null)).flood('')).toEqual([22, busy('22 other requests')]);
  });
});

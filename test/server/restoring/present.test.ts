/** Goal: the other datacenters tell a restore what has changed, and it undoes none of that. */

import { describe, expect, test } from 'vitest';
import { charterIn, storedCharter, writeCharter } from '../../../src/federation/charter/charter.ts';
import { digestOf } from '../../../src/federation/members/digest.ts';
import { expulsionsIn, writeExpulsion } from '../../../src/federation/members/records.ts';
import { sharedSecretsIn } from '../../../src/federation/secrets/shared-secrets.ts';
import { retiredIn } from '../../../src/federation/withdrawals/secrets.ts';
import { ACLRole, ACLRoleBatchSetRequest } from '../../../src/model/acl/acl.ts';
import { FederationState } from '../../../src/model/federation/federation-state.ts';
import { PresentFederation } from '../../../src/model/federation/restore.ts';
import { type RestoreDeps, restoreEndpoint } from '../../../src/server/endpoints/restore.ts';
import { allTokens } from '../../../src/server/joining/access-writes.ts';
import { takePresent } from '../../../src/server/restoring/present.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { policies, policyById } from '../../../src/state/store/read/acl.ts';
import { federationStates } from '../../../src/state/store/read/small-tables.ts';
import { TlsError } from '../../../src/world/errors.ts';
import { errorOf, never, routerOf, SECOND } from '../../federation/backups/builders.ts';
import { writeRecord } from '../../support/raw-rows.ts';
import { from, isServerOf } from '../backups/keeper-servers.ts';
import { invitingWith } from '../backups/leader.ts';
import {
  ALL_RIGHTS,
  addPolicy,
  addTokens,
  answerOf,
  charterOf,
  emptyDraft,
  expulsionOf,
  gateway,
  idOf,
  policyOf,
  setClusterId,
  setGateways,
  setSecrets,
  tokenOf,
  tokensIn,
} from './drafts.ts';

const PERMIT = 'Datacenter east: service web on a';

describe('the answer of west about east', () => {
  function west(more: Partial<RestoreDeps> = {}, primaryDatacenter = 'west') {
    const state = emptyDraft();
    const listed = ['east', 'north'].map((datacenter) => ({ datacenter, id: `of ${datacenter}` }));
    const servers = (pool: string) => (pool === 'wan' ? listed : []);
    const { handle } = restoreEndpoint({
      ...{ datacenter: 'west', store: state.store, isServerOf, inviting: undefined },
      status: {
        servers,
        primaryDatacenter,
        clock: state.clock,
      } as unknown as RestoreDeps['status'],
      pool: { call: () => Promise.reject(new Error('refused')) },
      router: () => routerOf({ west: ['w'] }),
      untilReadable: async () => {},
      ...more,
    });
    const ask = async (caller = 'east', Lost = 'east') =>
      (await handle({ Lost }, from(caller))) as PresentFederation;
    return { ...state, ask };
  }

  const lost = () => routerOf({ west: ['w'], east: ['e1', 'e2'] });

  test.each([
    ['', 'east'],
    ['north', 'east'],
    ['west', 'west'],
  ])('is not for a server of %j that asks about %s', async (caller, name) => {
    expect(await errorOf(west().ask(caller, name))).toBe(
      'only a server of the lost datacenter may ask this',
    );
  });

  test.each([
    [false, true, 'east', 'leader'],
    [false, true, 'west', 'west'],
    [false, false, 'east', 'west'],
    [true, true, 'east', 'west'],
  ])('leading: %s, with a leader: %s, for %s, comes from %s', async (leading, has, caller, by) => {
    const view = routerOf({ west: ['leader'] });
    const router = () => ({
      ...view,
      leading,
      leader: (has && view.datacenters[0]?.servers[0]) || null,
    });
    const call = async ({ node }: { node: string }) => answerOf({ Datacenter: node }) as never;
    expect((await west({ router, pool: { call } }).ask(caller)).Datacenter).toBe(by);
  });

  test('only names a server of east that still answers', async () => {
    const call = ({ node }: { node: string }) =>
      node === 'e1' ? never() : Promise.resolve(undefined as never);
    const { ask } = west({ router: lost, pool: { call }, inviting: invitingWith() });
    expect(await ask()).toEqual(PresentFederation.of({ Datacenter: 'west', Alive: 'e2' }));
  });

  test.each([
    ['expired', 'e1'],
    ['untrusted', ''],
    ['closed', ''],
  ] as const)('names as alive, if the handshakes end as %s: %j', async (failure, alive) => {
    const call = () => Promise.reject(new Error('no client', { cause: new TlsError(failure, '') }));
    expect((await west({ router: lost, pool: { call } }).ask()).Alive).toBe(alive);
  });

  test('waits three seconds for silent servers, and until the store is readable', async () => {
    let isAsked = false;
    const untilReadable = async () => {
      isAsked = true;
    };
    const { ask, clock } = west({ router: lost, pool: { call: never }, untilReadable });
    const answer = ask();
    await clock.advance(3 * SECOND - 1);
    expect(isAsked).toBe(false);
    await clock.advance(1);
    expect([(await answer).Alive, isAsked]).toEqual(['', true]);
  });

  const gossip = { version: 1, keys: ['k'] };
  const MANAGED = ['agent-ca-east', 'federation-discovery', 'permit'];

  async function filled(state: ReturnType<typeof west>) {
    await setSecrets(state, { gossip });
    await addPolicy(
      state,
      ...[...MANAGED, 'my-federation-'].map((name, at) =>
        policyOf(name, at + 1, name === 'permit' ? PERMIT : ''),
      ),
    );
    await addTokens(
      state,
      tokenOf(1, 'Datacenter east: gateway'),
      tokenOf(2, 'admin', { Policies: [{ ID: idOf(1), Name: '' }, ...ALL_RIGHTS.Policies] }),
      tokenOf(3, 'local admin', { ...ALL_RIGHTS, Local: true }),
      tokenOf(4, 'application', { Policies: [{ ID: idOf(1), Name: '' }] }),
      tokenOf(5, 'without policies'),
    );
    return state;
  }

  test('of a primary of start has the members, secrets and managed tokens', async () => {
    const state = await filled(west({ inviting: invitingWith(), router: lost }));
    await setClusterId(state, 'cluster');
    await writeCharter(state.raftApply, { charter: charterOf(2) });
    await writeExpulsion(state.raftApply, expulsionOf('a'));
    await setGateways(state, 'north');
    const { Policies, Tokens, Facts, ...rest } = await state.ask();
    expect(rest).toMatchObject({
      ...{
        Datacenter: 'west',
        Alive: '',
        ServerIDs: ['of east'],
        Primary: 'west',
        IsPrimary: true,
      },
      ...{ ClusterID: 'cluster', Index: 0, AtMs: 0, GossipKey: 'gossip', Charter: charterOf(2) },
      ...{ Expulsions: [expulsionOf('a')], States: [{ Datacenter: 'north' }] },
    });
    expect(JSON.parse(Facts)).toEqual({ gossip, datacenters: [] });
    expect(Policies.map(({ Name }) => Name)).toEqual(MANAGED);
    expect(Tokens.map(({ AccessorID }) => AccessorID)).toEqual([idOf(1), idOf(2)]);
  });

  test('of a secondary that was set up by hand has its position, and no secret', async () => {
    const state = await filled(west({}, 'east'));
    expect((await state.ask()).ClusterID).toBe('');
    const followed = { name: 'east', clusterId: 'c', generation: 1, epoch: '', index: 7, atMs: 8 };
    await writeRecord(state.raftApply, 'primary-followed', followed);
    expect(await state.ask()).toMatchObject({
      ...{ Primary: 'east', IsPrimary: false, ClusterID: 'c', Index: 7, AtMs: 8, GossipKey: '' },
      ...{ Facts: '{"datacenters":[]}', Policies: [], Tokens: [] },
    });
  });
});

describe('the restored state', () => {
  const States = ['east', 'north'].map((Datacenter) =>
    FederationState.of({ Datacenter, MeshGateways: [gateway(7)], PrimaryModifyIndex: 5000 }),
  );
  const ofSecondary = { Primary: 'east', IsPrimary: false };

  test('takes the secrets and expulsions of every answer, even of one that is behind', async () => {
    const draft = emptyDraft();
    await takePresent(draft, 'east', []);
    const management = { version: 1, mark: 'a', alone: true };
    await setSecrets(draft, { management });
    const gossip = { version: 2, keys: ['new'] };
    const Facts = JSON.stringify({ gossip, datacenters: [] });
    await takePresent(draft, 'east', [
      answerOf({ ...ofSecondary, Expulsions: [expulsionOf('a')] }),
      answerOf({ ...ofSecondary, Expulsions: [expulsionOf('b')], Facts }),
    ]);
    expect(sharedSecretsIn(draft.view())).toMatchObject({ gossip, management });
    expect(expulsionsIn(draft.view())).toEqual([expulsionOf('a'), expulsionOf('b')]);
    const damaged = takePresent(draft, 'east', [answerOf({ Facts: '{}' })]);
    expect(await errorOf(damaged)).toContain('the facts of another server');
  });

  test.each([
    ['the primary', { Charter: charterOf(2) }, true],
    ['a primary with an older charter', { Charter: charterOf(1) }, false],
    ['a secondary that is ahead', { ...ofSecondary, Charter: charterOf(2), Index: 101 }, true],
    ['a secondary that is not', { ...ofSecondary, Charter: charterOf(2), Index: 100 }, false],
    ['a secondary with a newer charter', { ...ofSecondary, Charter: charterOf(3) }, true],
  ])('takes the gateways of the others from %s: %#', async (_, answer, isTaken) => {
    const draft = emptyDraft();
    await writeCharter(draft.raftApply, { charter: charterOf(2) });
    await takePresent(draft, 'east', [answerOf({ ...answer, States })]);
    const taken = federationStates(draft.view()).result;
    expect(taken.map(({ Datacenter }) => Datacenter)).toEqual(isTaken ? ['north'] : []);
    expect(taken[0]?.PrimaryModifyIndex).not.toBe(5000);
  });

  test('takes a newer charter, and marks a move for its first leader', async () => {
    const draft = emptyDraft();
    const take = (Charter: PresentFederation['Charter']) =>
      takePresent(draft, 'east', [answerOf({ Charter, ClusterID: 'cluster' })]);
    await writeCharter(draft.raftApply, { charter: charterOf(1), aheadUntilMs: 5 });
    await take(charterOf(1, undefined, ['of the same revision']));
    expect(charterIn(draft.view())).toEqual(charterOf(1));
    await take(charterOf(2));
    expect(storedCharter(draft.view())).toEqual({ charter: charterOf(2), aheadUntilMs: 5 });
    const once = charterOf(3, 'west');
    const Moves = [...once.Moves, ...once.Moves.map((move) => ({ ...move, Generation: 5 }))];
    const arrival = { clusterId: 'cluster', crossSigned: [] };
    await take(once);
    expect(storedCharter(draft.view())).toEqual({ charter: once, arrival });
    await writeCharter(draft.raftApply, { charter: { ...once, Moves } });
    await take({ ...once, Revision: 4, Moves });
    expect(storedCharter(draft.view()).arrival).toBeUndefined();
  });

  test('takes the tokens of the first answer that has some and is ahead', async () => {
    const draft = emptyDraft();
    const Tokens = (number: number) => [tokenOf(number, 'Datacenter west: gateway')];
    await takePresent(draft, 'east', [
      answerOf(),
      answerOf({ ...ofSecondary, Tokens: Tokens(1) }),
      answerOf({ Tokens: Tokens(2) }),
      answerOf({ Tokens: Tokens(3) }),
    ]);
    expect(tokensIn(draft)).toEqual([2]);
  });

  test('drops the policies that were made again, and the permits that were revoked', async () => {
    const draft = emptyDraft();
    const stay = [policyOf('own', 1), policyOf('permit', 2, PERMIT)];
    await addPolicy(draft, ...stay, policyOf('again', 3), policyOf('revoked', 4, PERMIT));
    const Policies = [policyOf('permit', 2, PERMIT), policyOf('again', 5)];
    const before = policyById(draft.view(), idOf(2)).result?.CreateIndex;
    await takePresent(draft, 'east', [answerOf({ Policies, Tokens: [tokenOf(1, '')] })]);
    expect(policies(draft.view()).result.map(({ ID }) => ID)).toEqual([1, 2, 5].map(idOf));
    expect(policyById(draft.view(), idOf(2)).result?.CreateIndex).toBe(before);
  });

  test('drops the managed tokens that have ended, and retires their secrets', async () => {
    const draft = emptyDraft();
    const stay = [
      tokenOf(1, 'application'),
      tokenOf(2, 'Datacenter east: replication'),
      tokenOf(3, 'Datacenter unknown: gateway'),
      tokenOf(4, 'local admin', { ...ALL_RIGHTS, Local: true }),
    ];
    const gone = [
      tokenOf(11, 'Master Token', ALL_RIGHTS),
      tokenOf(12, PERMIT),
      tokenOf(13, 'Datacenter east: gateway'),
      tokenOf(14, 'Datacenter west: agent a'),
      tokenOf(15, 'Datacenter north: gateway'),
    ];
    await addTokens(draft, ...stay, ...gone);
    await takePresent(draft, 'east', [
      answerOf({
        Tokens: [
          tokenOf(2, 'Datacenter east: replication'),
          tokenOf(5, 'Datacenter east: gateway'),
        ],
        Expulsions: [expulsionOf('a', { Tokens: [idOf(14)] })],
        Charter: charterOf(1, undefined, ['north']),
      }),
    ]);
    expect(tokensIn(draft)).toEqual([1, 2, 3, 4, 5]);
    const secrets = gone.map(({ SecretID }) => digestOf(SecretID));
    expect(retiredIn(draft.view()).toSorted()).toEqual(secrets.sort());
  });

  test('links a token only to the policies and roles that it has', async () => {
    const draft = emptyDraft();
    const roles = ACLRoleBatchSetRequest.of({ Roles: [ACLRole.of({ ID: idOf(1), Name: 'role' })] });
    await draft.raftApply(COMMAND_TYPES.ACLRoleSet, ACLRoleBatchSetRequest, roles);
    const links = [1, 2].map((number) => ({ ID: idOf(number), Name: '' }));
    const Tokens = [tokenOf(1, '', { Policies: links, Roles: links })];
    await takePresent(draft, 'east', [answerOf({ Tokens, Policies: [policyOf('policy', 2)] })]);
    const linked = { Policies: [{ ID: idOf(2) }], Roles: [{ ID: idOf(1) }] };
    expect(allTokens(draft.view())).toMatchObject([linked]);
  });
});

test('a token gains no policy or role that arrives after the restore', async () => {
  const draft = emptyDraft();
  const links = [{ ID: idOf(1), Name: '' }];
  const Tokens = [tokenOf(1, '', { Policies: links, Roles: links })];
  await takePresent(draft, 'east', [answerOf({ Tokens })]);
  await addPolicy(draft, policyOf('policy', 1));
  const roles = ACLRoleBatchSetRequest.of({ Roles: [ACLRole.of({ ID: idOf(1), Name: 'role' })] });
  await draft.raftApply(COMMAND_TYPES.ACLRoleSet, ACLRoleBatchSetRequest, roles);
  const linked = allTokens(draft.view()).map((one) => [one.Policies ?? [], one.Roles ?? []]);
  expect(linked).toEqual([[[], []]]);
});

test('a newer charter with the same only move marks no move for the first leader', async () => {
  const draft = emptyDraft();
  await writeCharter(draft.raftApply, { charter: charterOf(1, 'west') });
  await takePresent(draft, 'east', [answerOf({ Charter: charterOf(2, 'west') })]);
  expect(storedCharter(draft.view())).toEqual({ charter: charterOf(2, 'west') });
});

test('a datacenter that knows no server of the lost one pings none', async () => {
  const { store, clock } = emptyDraft();
  let pings = 0;
  const call = async () => {
    pings += 1;
    return undefined as never;
  };
  const status = { servers: () => [], primaryDatacenter: 'west', clock };
  const { handle } = restoreEndpoint({
    ...{ datacenter: 'west', store, isServerOf, inviting: undefined, pool: { call } },
    status: status as unknown as RestoreDeps['status'],
    router: () => routerOf({ west: ['w'] }),
    untilReadable: async () => {},
  });
  expect([await handle({ Lost: 'east' }, from('east')), pings]).toMatchObject([{ Alive: '' }, 0]);
});

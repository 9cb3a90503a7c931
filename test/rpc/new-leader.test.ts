/** Goal: before it validates writes or answers reads, a new leader applies all earlier entries. */

import { expect, test } from 'vitest';
import { MANAGE_ALL, PolicyAuthorizer } from '../../src/acl/authorizer.ts';
import { ACLToken, ACLTokenBatchSetRequest } from '../../src/model/acl/acl.ts';
import { ACLTokenDeleteRequest } from '../../src/model/acl/rpc.ts';
import { configEntryRow } from '../../src/model/config-entry/config-entry.ts';
import {
  Intention,
  IntentionRequest,
  ServiceIntentions,
  SourceIntention,
} from '../../src/model/intention/intention.ts';
import { DirEntry, KVSRequest } from '../../src/model/kv/kv.ts';
import { TxnKVOp, TxnOp, TxnReadRequest, TxnRequest } from '../../src/model/kv/txn.ts';
import type { ServedMethod } from '../../src/rpc/method.ts';
import { ACL_TOKEN_DELETE } from '../../src/rpc/methods/acl.ts';
import { CONFIG_ENTRY_APPLY, CONFIG_ENTRY_DELETE } from '../../src/rpc/methods/config-entry.ts';
import { KVS_APPLY } from '../../src/rpc/methods/kvs.ts';
import { TXN_APPLY, TXN_READ } from '../../src/rpc/methods/txn.ts';
import { tokenEndpoints } from '../../src/server/endpoints/acl/tokens.ts';
import { configEntryEndpoints } from '../../src/server/endpoints/config-entry.ts';
import { guardedAll } from '../../src/server/endpoints/index.ts';
import { kvsEndpoints } from '../../src/server/endpoints/kvs.ts';
import { txnEndpoints } from '../../src/server/endpoints/txn.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import { encode } from '../../src/wire/msgpack/schema.ts';
import { simulatedServer } from '../support/store/simulated-server.ts';
import { StoreHarness } from '../support/store/store-harness.ts';
import { ManualClock } from '../support/world/manual-clock.ts';

const SESSION = '11111111-2222-3333-4444-555555555555';
const KEY = 'lock';
const TOKEN = ACLToken.of({
  AccessorID: 'acce5500-0000-4000-8000-000000000001',
  SecretID: '5ec2e700-0000-4000-8000-000000000001',
});
const DEMOTED = 'demoted';

/** An intention in Consul's format from before they were config entries. */
const OLDER = IntentionRequest.of({
  Op: 'create',
  Intention: Intention.of({ ID: SESSION, SourceName: 'api', DestinationName: 'web' }),
});

/**
 * The last entries of the former leader: a session and a token were created, another session lost
 * the lock, and another token its rights.
 */
function newLeader() {
  const harness = new StoreHarness();
  harness.node('n');
  let delayMs = 0;
  let demoted = MANAGE_ALL;
  const written: unknown[] = [];
  const deps = simulatedServer({
    store: harness.store,
    clock: new ManualClock(),
    lockDelayMs: () => delayMs,
    raftApply: async (_type: unknown, _codec: unknown, request: unknown) => {
      written.push(request);
      return true;
    },
    acls: { resolve: (secret) => (secret === DEMOTED ? demoted : MANAGE_ALL) },
    consensus: {
      holdsLease: () => false,
      verifyLeader: async () => {
        harness.session('create', { ID: SESSION, Node: 'n' });
        harness.kv('set', 'told', { text: 'x' });
        harness.apply(COMMAND_TYPES.Intention, IntentionRequest, OLDER);
        const made = ACLTokenBatchSetRequest.of({ Tokens: [TOKEN] });
        harness.apply(COMMAND_TYPES.ACLTokenSet, ACLTokenBatchSetRequest, made);
        demoted = new PolicyAuthorizer([], 'deny');
        delayMs = 15_000;
      },
    },
  });
  const { signal } = new AbortController();
  const call = (methods: readonly ServedMethod[], name: string, request: unknown) =>
    methods.find(({ method }) => method.name === name)?.handle(request, { remote: null, signal });
  return { deps, call, written };
}

const DirEnt = DirEntry.of({ Key: KEY, Session: SESSION });

test('a lock is rejected for a lock delay that the leader had not applied yet', async () => {
  const { deps, call, written } = newLeader();
  const request = KVSRequest.of({ Op: 'lock', DirEnt });
  expect(await call(kvsEndpoints(deps), KVS_APPLY.name, request)).toBe(false);
  expect(written).toEqual([]);
});

test('a lock in a transaction is rejected too', async () => {
  const { deps, call, written } = newLeader();
  const KV = TxnKVOp.of({ Verb: 'lock', DirEnt });
  const request = TxnRequest.of({ Ops: [TxnOp.of({ KV })] });
  expect(await call(txnEndpoints(deps), TXN_APPLY.name, request)).toMatchObject({
    Errors: [{ What: `failed to lock key "${KEY}" due to lock delay` }],
  });
  expect(written).toEqual([]);
});

test('a lock does not follow the end of its holder into the log, where no lock delay applies', async () => {
  const HOLDER = '99999999-2222-3333-4444-555555555555';
  const harness = new StoreHarness();
  harness.node('n');
  harness.session('create', { ID: SESSION, Node: 'n' });
  harness.session('create', { ID: HOLDER, Node: 'n', LockDelay: 15e9 });
  harness.kv('lock', KEY, { Session: HOLDER });
  const written: unknown[] = [];
  const deps = simulatedServer({
    store: harness.store,
    raftApply: async (_type: unknown, _codec: unknown, request: unknown) => {
      written.push(request);
      return true;
    },
  });
  const origin = { remote: null, signal: new AbortController().signal };
  const call = (name: string, request: unknown) =>
    [...kvsEndpoints(deps), ...txnEndpoints(deps)]
      .find(({ method }) => method.name === name)
      ?.handle(request, origin);
  const txn = (...verbs: readonly string[]) => {
    const Ops = verbs.map((Verb) => TxnOp.of({ KV: TxnKVOp.of({ Verb, DirEnt }) }));
    return call(TXN_APPLY.name, TxnRequest.of({ Ops }));
  };
  expect(await call(KVS_APPLY.name, KVSRequest.of({ Op: 'lock', DirEnt }))).toBe(false);
  expect(await txn('get', 'lock')).toEqual({
    Results: null,
    Errors: [{ OpIndex: 1, What: `failed to lock key "${KEY}", lock is already held` }],
  });
  expect(written).toEqual([]);
  // The holder may write again, and a transaction may free the key itself.
  const again = KVSRequest.of({ Op: 'lock', DirEnt: { ...DirEnt, Session: HOLDER } });
  await call(KVS_APPLY.name, again);
  await txn('delete', 'lock');
  expect(written).toHaveLength(2);
});

test('a transaction with only reads finds writes of the former leader', async () => {
  const { deps, call } = newLeader();
  const KV = TxnKVOp.of({ Verb: 'get', DirEnt: DirEntry.of({ Key: 'told' }) });
  const request = TxnReadRequest.of({ Ops: [TxnOp.of({ KV })] });
  expect(await call(txnEndpoints(deps), TXN_READ.name, request)).toMatchObject({
    Results: [{ KV: { Key: 'told' } }],
  });
});

test('a token that the former leader created is deleted, not taken for gone', async () => {
  const { deps, call, written } = newLeader();
  const request = ACLTokenDeleteRequest.of({ TokenID: TOKEN.AccessorID });
  await call(guardedAll(deps, tokenEndpoints(deps)), ACL_TOKEN_DELETE.name, request);
  expect(written).toEqual([{ TokenIDs: [TOKEN.AccessorID] }]);
});

test('rights that the former leader took away allow no write', async () => {
  const { deps, call, written } = newLeader();
  const request = KVSRequest.of({ Op: 'set', DirEnt, Token: DEMOTED });
  await expect(call(guardedAll(deps, kvsEndpoints(deps)), KVS_APPLY.name, request)).rejects.toThrow(
    'Permission denied',
  );
  expect(written).toEqual([]);
});

test.each([CONFIG_ENTRY_APPLY, CONFIG_ENTRY_DELETE])(
  '$name keeps intentions that the leader had not applied yet: they are valid until the migration',
  async ({ name }) => {
    const { deps, call, written } = newLeader();
    const Sources = [SourceIntention.of({ Name: 'api', Action: 'deny' })];
    const entry = ServiceIntentions.of({ Kind: 'service-intentions', Name: 'web', Sources });
    const Entry = configEntryRow(encode(ServiceIntentions, entry));
    const request = { Kind: entry.Kind, Datacenter: 'dc1', Op: 'upsert', Token: '', Entry };
    await expect(call(configEntryEndpoints(deps), name, request)).rejects.toThrow(
      'Intentions are read only while being upgraded to config entries',
    );
    expect(written).toEqual([]);
  },
);

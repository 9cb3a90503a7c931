/** Who is named as the author of a write, and which calls a server adds to its audit stream. */

import { describe, expect, it } from 'vitest';
import { HIDDEN_SECRET } from '../../../src/acl/builtin.ts';
import type { AuditStream } from '../../../src/agent/audit/stream.ts';
import { ACLToken } from '../../../src/model/acl/acl.ts';
import { KeeperRequest } from '../../../src/model/federation/backup.ts';
import { DirEntry, KVSRequest } from '../../../src/model/kv/kv.ts';
import { directCaller, OwnCall, type RpcOrigin } from '../../../src/rpc/method.ts';
import { KVS_APPLY } from '../../../src/rpc/methods/kvs.ts';
import { auditedCalls } from '../../../src/server/history/audit.ts';
import { authorOf, serveWrite } from '../../../src/server/history/authors.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { type AnyMethod, allMethods } from '../../support/protocols/all-methods.ts';
import { DEPLOY, NEVER } from './builders.ts';
import { failing, started } from './server.ts';

const TOKEN = ACLToken.of({ AccessorID: DEPLOY.Token, Description: DEPLOY.TokenName });
const ORIGIN: RpcOrigin = {
  remote: { address: '10.0.0.8', port: 1 },
  path: '10.0.0.7 10.0.0.8',
  signal: NEVER,
};
const UNNAMED = { ...DEPLOY, Token: '', TokenName: '' };
const tokenOf = (secret: string) => (secret === 'secret' ? TOKEN : null);
const SET_A = KVSRequest.of({ Op: 'set', DirEnt: DirEntry.of({ Key: 'a' }), Token: 'secret' });

describe('an author', () => {
  it.each([
    ['a known token', { tokenOf }, SET_A, DEPLOY],
    ['an unknown token', { tokenOf }, { Token: 'other' }, UNNAMED],
    ['no ACLs', null, SET_A, UNNAMED],
    ['a lookup that fails', { tokenOf: failing(new Error('no primary')) }, SET_A, UNNAMED],
    ['no request', { tokenOf: (secret: string) => (secret === '' ? TOKEN : null) }, null, DEPLOY],
  ])('is found with %s', async (_, acls, request, author) => {
    expect(await authorOf({ acls }, request, ORIGIN)).toEqual(author);
  });

  it.each([
    ['at once', tokenOf],
    ['later', async (secret: string) => tokenOf(secret)],
  ])('whose token is known %s signs the writes of the handler', async (_, lookup) => {
    const server = await started();
    const deps = { raftApply: server.raftApply, acls: { tokenOf: lookup } };
    const served = serveWrite(deps, KVS_APPLY, async ({ raftApply }, request) => {
      await raftApply(COMMAND_TYPES.KVS, KVSRequest, request);
      return true;
    });
    expect(await served.handle(SET_A, ORIGIN)).toBe(true);
    expect(server.pending()).toMatchObject([{ Name: 'a', author: DEPLOY }]);
  });

  it('leaves the other dependencies of a handler as they are, also those that change', async () => {
    const server = await started();
    const deps = {
      plain: 'plain',
      get index() {
        return server.index;
      },
      get raftApply() {
        return server.raftApply;
      },
    };
    const seen: unknown[] = [];
    const served = serveWrite(deps, KVS_APPLY, async (own, request) => {
      await own.raftApply(COMMAND_TYPES.KVS, KVSRequest, request);
      return seen.push(own.plain, own.index) > 0;
    });
    await served.handle(SET_A, ORIGIN);
    expect([seen, server.pending()[0]?.author]).toEqual([['plain', 1], UNNAMED]);
  });
});

const METHODS = await allMethods();

describe('the audit stream', () => {
  const DENIED = new Error('Permission denied');
  const { By: _, ...AUTHOR } = DEPLOY;

  /** `outcome` is the reply, or the error. The token is deleted by the call. */
  async function linesOf(
    name: string,
    outcome: unknown,
    more: { request?: object; reads?: boolean; origin?: RpcOrigin } = {},
  ) {
    const { request = SET_A, reads = false, origin = ORIGIN } = more;
    const lines: Record<string, unknown>[] = [];
    const audit = { reads, add: (Type: string, fields: object) => lines.push({ Type, ...fields }) };
    let isDeleted = false;
    const handle = async () => {
      isDeleted = name !== 'KVS.Get';
      if (outcome instanceof Error) throw outcome;
      return outcome;
    };
    const acls = () => ({ tokenOf: (secret: string) => (isDeleted ? null : tokenOf(secret)) });
    const method = METHODS.get(name) as AnyMethod;
    const served = auditedCalls(method, handle, audit as unknown as AuditStream, acls);
    const whole = { ...(method.request.zero() as object), ...request };
    expect(await Promise.resolve(served(whole, origin)).catch((error) => ({ error }))).toEqual(
      outcome instanceof Error ? { error: outcome } : outcome,
    );
    await new Promise(setImmediate);
    return lines;
  }

  it('has a write with the token that it had before, and a refused read', async () => {
    const line = { Type: 'rpc', Name: 'a', ...AUTHOR };
    expect(await linesOf('KVS.Apply', true)).toEqual([
      { ...line, Operation: 'KVS.Apply', Effect: 'change', Op: 'set', Outcome: 'done' },
    ]);
    expect(await linesOf('KVS.Get', DENIED, { request: { ...SET_A, Key: 'a' } })).toEqual([
      { ...line, Operation: 'KVS.Get', Effect: 'read', Op: '', Outcome: 'refused' },
    ]);
  });

  const CLIENT_OF_GRPC = {
    remote: { address: '10.0.0.9', port: 1 },
    signal: new AbortController().signal,
  };
  const op = (Op: unknown) => ({ request: { Op } });
  it.each([
    ['KVS.Apply', new Error('No cluster leader'), {}, 'failed'],
    ['KVS.Apply', false, op('cas'), 'failed'],
    ['KVS.Apply', false, op('delete-cas'), 'failed'],
    ['KVS.Apply', false, op('unlock'), 'failed'],
    ['KVS.Apply', true, op('cas'), 'done'],
    ['KVS.Apply', false, op('set'), 'done'],
    ['KVS.Apply', true, { origin: new OwnCall(directCaller(CLIENT_OF_GRPC)) }, 'done'],
    ['KeyShare.Pull', {}, { reads: true }, undefined],
    ['KeyShare.Set', { Refusal: 'no such site' }, {}, 'failed'],
    ['ACL.TokenList', { Tokens: [{ SecretID: 'a secret' }] }, {}, 'done'],
    ['ACL.TokenList', { Tokens: [{ SecretID: HIDDEN_SECRET }] }, {}, undefined],
    ['Membership.Expel', { Refusals: [] }, { request: { Plan: true } }, undefined],
    ['KVS.Apply', true, { origin: new OwnCall() }, undefined],
    ['Txn.Apply', { Errors: [{ What: 'Permission denied' }] }, {}, 'refused'],
    ['Txn.Apply', { Errors: [{ What: 'index is stale' }] }, {}, 'failed'],
    ['Txn.Apply', { Errors: [] }, {}, 'done'],
    ['Txn.Apply', { Errors: null }, {}, 'done'],
    ['Operator.RaftTransferLeader', {}, {}, 'done'],
    ['KVS.Get', {}, {}, undefined],
    ['KVS.Get', new Error('No cluster leader'), {}, undefined],
    ['KVS.Get', {}, { reads: true }, 'done'],
    ['Session.Renew', {}, { reads: true }, undefined],
    ['Session.Renew', DENIED, {}, 'refused'],
  ])('lists %s that ends with %j, given %j, as %s', async (name, outcome, more, listed) => {
    expect((await linesOf(name, outcome, more)).map((line) => line['Outcome'])).toEqual(
      listed ? [listed] : [],
    );
  });

  it('names a site that has called, and no token', async () => {
    const more = {
      request: { Request: KeeperRequest.of({ Op: 'remove', Name: 'b1' }) },
      origin: { ...ORIGIN, site: 'shop' },
    };
    expect(await linesOf('Site.Keep', {}, more)).toMatchObject([
      { Site: 'shop', Op: 'remove', Token: '', TokenName: '' },
    ]);
  });

  it('has each login, also of its own agent, with the token that it has made', async () => {
    const more = { request: { Auth: { AuthMethod: 'k8s' } }, origin: new OwnCall() };
    expect(await linesOf('ACL.Login', TOKEN, more)).toMatchObject([
      { Type: 'login', Name: 'k8s', Token: DEPLOY.Token, TokenName: 'Deploy', Outcome: 'done' },
    ]);
  });
});

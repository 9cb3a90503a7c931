/** Goal: what an agent answers itself needs the caller's rights, for as long as the answer takes. */

import { describe, expect, it } from 'vitest';
import type { Authorizer } from '../../../src/acl/authorizer.ts';
import type { HttpContext } from '../../../src/api/http/context.ts';
import { checkedStream, withoutWaiting } from '../../../src/api/http/lasting-rights.ts';
import {
  type AnswerStream,
  emptyAnswer,
  type HttpRequest,
  textAnswer,
} from '../../../src/api/http/message.ts';
import { Query } from '../../../src/api/http/query.ts';
import {
  everywhere,
  guarded,
  NO_RIGHTS,
  onName,
  onNode,
  onService,
  type Rights,
  SEES_LOCAL,
  WRITES_LOCAL,
} from '../../../src/api/http/rights.ts';
import { errorOf, granted } from '../../acl/builders.ts';
import { settle } from '../../support/world/stream-pair.ts';
import { localAgent, localService } from './local-agent.ts';

type Handler = Parameters<typeof guarded>[0];

const LACKS = "Permission denied: token with AccessorID 'id of s1' lacks permission";
const ok: Handler = () => emptyAnswer();

function request(parameter = 'pretty', method = 'GET'): HttpRequest {
  const { signal } = new AbortController();
  return {
    ...{ method, path: '/v1/test', remoteAddress: '127.0.0.1', contentLength: 4 },
    ...{ signal, closing: signal, headers: { 'x-consul-token': 's1' } },
    query: new Query(new Map([[parameter, ['1']]])),
    body: async () => Buffer.from('body'),
    chunks: async function* () {},
  };
}

/** The parts of an agent that the guard uses. `caller.may` are the rights of every token. */
function agent(rights: readonly string[], more: object = {}) {
  const caller: { may: Authorizer } = { may: granted(...rights) };
  const acls = { resolve: () => caller.may, accessorOf: (secret: string) => `id of ${secret}` };
  const parts = { acls, agent: { own: { node: 'n1' } }, local: localAgent().local, ...more };
  const ask = async (needs: Rights, handler = ok, http = request(), name = 'db-1') =>
    guarded(handler, needs)(http, parts as unknown as HttpContext, name);
  return { caller, ask };
}

it.each<[string, () => Rights, string[], string]>([
  [
    'acl:read, mesh:read',
    () => everywhere('acl:read', 'mesh:read'),
    ['acl:read', 'mesh:read'],
    "'mesh:read'",
  ],
  [
    'agent:read on this node',
    () => onNode('agent:read'),
    ['agent:read n1'],
    `'agent:read' on "n1"`,
  ],
  [
    'event:write on the name',
    () => onName('event:write'),
    ['event:write db-1'],
    `'event:write' on "db-1"`,
  ],
  [
    'service:read on the service',
    () => onService('service:read'),
    ['service:read db'],
    `'service:read' on "db"`,
  ],
])('an operation that needs %s is refused without it', async (says, needs, rights, lacked) => {
  expect(needs().says).toBe(says);
  expect((await agent(rights).ask(needs())).status).toBe(200);
  expect(await errorOf(() => agent(rights.slice(0, -1)).ask(needs()))).toMatchObject({
    status: 403,
    message: `${LACKS} ${lacked}`,
  });
});

it.each<[string, () => Rights]>([
  ['none', () => NO_RIGHTS],
  ['service:read, or node:read for a check of the node', () => SEES_LOCAL],
  ['service:write, or node:write for a check of the node', () => WRITES_LOCAL],
])('every caller reaches the handler of an operation that needs %s', async (says, needs) => {
  expect([needs().says, (await agent([]).ask(needs())).status]).toEqual([says, 200]);
});

it('no right is needed without ACLs, for an open operation, or for an unknown service', async () => {
  const unknownToken = { acls: { resolve: () => Promise.reject(new Error('ACL not found')) } };
  const answers = [
    await agent([], { acls: undefined }).ask(onNode('agent:write')),
    await agent([], unknownToken).ask(NO_RIGHTS),
    await agent([]).ask(onService('service:read'), ok, request(), 'unknown'),
  ];
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 200]);
});

it('a refusal has no text if the operation says so, and no accessor ID if none is at hand', async () => {
  const needs = everywhere('acl:read');
  const silent = await errorOf(() => agent([]).ask({ ...needs, silent: true }));
  expect(silent).toMatchObject({ status: 403, message: '' });
  const nameless = await errorOf(() =>
    agent([], { acls: { resolve: () => granted() } }).ask(needs),
  );
  expect(nameless.message).toBe("Permission denied: token lacks permission 'acl:read'");
});

describe('a local write', () => {
  const gateway: Handler = async (_, { local }) => {
    const service = localService({ Kind: 'mesh-gateway', Service: 'web' });
    await local.registerService({ service, checks: [], sidecar: null }, 'keep');
    return emptyAnswer();
  };

  it('is refused with the name of the token, by the rules of `start` if they apply', async () => {
    const rights = ['service:write web'];
    expect((await agent(rights).ask(WRITES_LOCAL, gateway)).status).toBe(200);
    const error = await errorOf(() =>
      agent(rights, { isStarted: true }).ask(WRITES_LOCAL, gateway),
    );
    expect(error.message).toBe(`${LACKS} 'mesh:write'`);
  });

  it('keeps its other errors', async () => {
    const failing = () => Promise.reject(new Error('disk full'));
    await expect(agent([]).ask(WRITES_LOCAL, failing)).rejects.toThrow('disk full');
  });
});

describe('a read during which the rights change', () => {
  async function read(needs: Rights, http: HttpRequest, after?: string[]) {
    const { caller, ask } = agent(['service:read db', 'node:read n1']);
    const waits: boolean[] = [];
    const handler: Handler = ({ closing }, { local }) => {
      waits.push(!closing.aborted);
      if (after !== undefined) caller.may = granted(...after);
      return textAnswer(200, `sees ${[...local.view().checks.keys()]}`);
    };
    return [(await ask(needs, handler, http)).body, waits];
  }

  it.each(['index', 'hash'])('is made again at once if it has waited for an %s', async (name) => {
    const answer = await read(SEES_LOCAL, request(name), ['node:read n1']);
    expect(answer).toEqual(['sees disk', [true, false]]);
  });

  it('is refused if it has waited, and the right is gone', async () => {
    await expect(read(onNode('node:read'), request('index'), [])).rejects.toThrow(LACKS);
  });

  it.each<[string, () => ReturnType<typeof read>]>([
    ['has not waited', () => read(SEES_LOCAL, request(), [])],
    ['is a write', () => read(SEES_LOCAL, request('index', 'PUT'), [])],
    ['still has the same rights', () => read(SEES_LOCAL, request('index'))],
    ['is not filtered', () => read(onNode('node:read'), request('index'), ['node:read n1'])],
  ])('is not repeated if it %s', async (_, answer) => {
    expect(await answer()).toEqual(['sees db-up,disk', [true]]);
  });

  it('is repeated with all that the client has sent', async () => {
    const http = request('index');
    const { body, chunks, closing, ...same } = withoutWaiting(http);
    expect(http).toMatchObject(same);
    expect(same.query).toBe(http.query);
    expect([String(await body()), Symbol.asyncIterator in chunks()]).toEqual(['body', true]);
  });
});

describe('a stream', () => {
  function source() {
    const state = { send: (_: string) => {}, sent: [] as string[], isOver: false };
    const stop = () => {};
    const stream: AnswerStream = (send) => {
      state.send = send;
      return stop;
    };
    const open = (checked?: AnswerStream) =>
      checked?.(
        (text) => state.sent.push(text),
        () => {
          state.isOver = true;
        },
      );
    return { state, stream, stop, open };
  }

  it('ends for good before the first piece that the caller may no longer read', async () => {
    const { state, stream, stop, open } = source();
    const { caller, ask } = agent(['agent:read n1']);
    const answer = await ask(onNode('agent:read'), () => ({ ...emptyAnswer(), stream }));
    expect([answer.status, open(answer.stream)]).toEqual([200, stop]);
    for (const [piece, right] of [
      ['a', 'agent:read n1'],
      ['b', 'agent:read n1'],
      ['c', ''],
      ['d', 'agent:read n1'],
    ] as const) {
      caller.may = granted(right);
      state.send(piece);
      await settle();
    }
    expect([state.sent, state.isOver]).toEqual([['a', 'b'], true]);
  });

  it('holds up to a thousand pieces for one check', async () => {
    const { state, stream, open } = source();
    let checks = 0;
    open(checkedStream(stream, async () => ++checks));
    for (let piece = 0; piece <= 1000; piece += 1) state.send(String(piece));
    expect(state.sent).toEqual([]);
    await settle();
    expect([checks, state.sent.length, state.sent.at(-1)]).toEqual([1, 1000, '999']);
  });
});

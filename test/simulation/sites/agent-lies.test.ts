/** Goal: whatever the agent of a site answers, an operator of the hub gets a limited, harmless text. */

import { gunzipSync, gzipSync } from 'node:zlib';
import { afterEach, beforeAll, expect, test, vi } from 'vitest';
import { SiteFiles } from '../../../src/cli/debug/site-files.ts';
import { AGENT_BODY_BYTES_MAX } from '../../../src/federation/sites/agent-body.ts';
import { AnsweredError, SiteLink } from '../../../src/federation/sites/link.ts';
import { Recording, RecordingReply } from '../../../src/model/cluster/recording.ts';
import { AgentAnswer, SITE_AGENT_PATH } from '../../../src/model/federation/site-agent.ts';
import { unknownMethodText } from '../../../src/rpc/errors.ts';
import { OPERATOR_RECORDING } from '../../../src/rpc/methods/recording.ts';
import { SITE_ASK_AGENT } from '../../../src/rpc/methods/site-agent.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { SiteScene } from './scene.ts';

const ESCAPE = '\u001b[2J';
const MEMBER = {
  ...{ Name: 'shop-1', Addr: '10.0.0.1', Port: 8301, Tags: { role: 'consul' }, Status: 1 },
  ...{ ProtocolMin: 1, ProtocolMax: 5, ProtocolCur: 2 },
  ...{ DelegateMin: 2, DelegateMax: 5, DelegateCur: 4 },
};
const { call } = SiteLink.prototype;
let scene: SiteScene;

beforeAll(async () => {
  scene = await SiteScene.of(1);
  await scene.site('shop');
});

afterEach(() => void vi.restoreAllMocks());

function answerWith(name: string, reply: () => Uint8Array): void {
  vi.spyOn(SiteLink.prototype, 'call').mockImplementation(async function (this: SiteLink, ...args) {
    return args[0] === name ? Buffer.from(reply()) : call.apply(this, args);
  });
}

async function ask(target: string, body: string | Uint8Array, more: Partial<AgentAnswer> = {}) {
  const Body = typeof body === 'string' ? gzipSync(body) : body;
  const answer = AgentAnswer.of({ Node: `a\r\nb: ${ESCAPE}`, Status: 200, Body, ...more });
  answerWith(SITE_ASK_AGENT.name, () => encode(AgentAnswer, answer));
  const query = new URLSearchParams({ dc: 'shop', verb: 'GET', target, tail: answer.Tail });
  const asking = scene.hub.answer(scene.token, 'PUT', `${SITE_AGENT_PATH}?${query}`);
  const { status, headers, body: text } = await scene.simulation.settle(asking);
  expect(Object.values(headers).join()).not.toMatch(/\p{Cc}/u);
  return { status, text: text.toString() };
}

test.each([
  ['too long', ' '.repeat(AGENT_BODY_BYTES_MAX + 1)],
  ['not compressed', Buffer.from('[]')],
  ['no JSON', ESCAPE],
  ['of another type', JSON.stringify([{ ...MEMBER, Name: { length: 1e9 } }])],
  ['too deep', JSON.stringify([{ ...MEMBER, Other: JSON.parse('['.repeat(99) + ']'.repeat(99)) }])],
  ['incomplete', JSON.stringify([{ ...MEMBER, Addr: undefined }])],
])('an answer that is %s is refused', async (_, body) => {
  expect(await ask('/v1/agent/members', body)).toEqual({
    status: 500,
    text: expect.stringMatching(/^the answer of the site shop cannot be read: \P{Cc}{1,200}$/u),
  });
});

/** Lets the site answer the requests for `path` with `body`, and all others truly. */
function answerPathWith(path: string, body: string): void {
  const answer = encode(AgentAnswer, AgentAnswer.of({ Status: 200, Body: gzipSync(body) }));
  vi.spyOn(SiteLink.prototype, 'call').mockImplementation(async function (this: SiteLink, ...args) {
    const isAsked = args[0] === SITE_ASK_AGENT.name && Buffer.from(args[1]).includes(path);
    return isAsked ? Buffer.from(answer) : call.apply(this, args);
  });
}

test.each([
  ['members', '/v1/agent/members', '[{}]'],
  ['reload', '/v1/agent/members', '[{}]'],
  ['debug -output=/unread', '/v1/agent/self', '{"Config":{}}'],
  ['troubleshoot call', '/v1/agent/sidecars', '[{}]'],
  ['troubleshoot call -as=till stock', '/v1/agent/troubleshoot/', '[{}]'],
  ['operator restart -plan', '/v1/operator/restart', '[{}]'],
])('%s says that it cannot read an answer to %s without fields', async (line, path, body) => {
  answerPathWith(path, body);
  expect(await scene.run(scene.hub, `${line} -datacenter=shop`)).toEqual({
    exit: 1,
    text: expect.stringMatching(
      /the answer of the site shop cannot be read: it lacks the field \w/,
    ),
  });
});

test('names, log lines and errors lose their control characters', async () => {
  const members = await ask(
    '/v1/agent/members',
    JSON.stringify([{ ...MEMBER, Name: `a\n${ESCAPE}` }]),
  );
  expect(JSON.parse(members.text)).toEqual([{ ...MEMBER, Name: 'a\\u000a\\u001b[2J' }]);
  expect((await ask('/v1/agent/monitor', `a\r${ESCAPE}\n`)).text).toBe('a\\u000d\\u001b[2J\n');
  expect(await ask('/v1/agent/self', `${ESCAPE}\n`.repeat(10_000), { Status: 403 })).toEqual({
    status: 500,
    text: expect.stringMatching(/^the site shop answers: \P{Cc}{1,5000}$/u),
  });
});

test('a log arrives no faster than a site may send it', async () => {
  const batch = '\u0001'.repeat(32 * 1024);
  expect(await ask('/v1/agent/monitor', batch.repeat(2))).toEqual({
    status: 500,
    text: expect.stringMatching(/^the answer of the site shop cannot be read: .* than \d+ bytes$/),
  });
  const beganMs = scene.simulation.nowMs;
  for (let count = 0; count < 5; count += 1)
    expect((await ask('/v1/agent/monitor', batch, { Tail: 'more' })).status).toBe(200);
  expect(scene.simulation.nowMs - beganMs).toBeGreaterThan(4_900);
});

test('a site that lacks the method is refused with the next step', async () => {
  answerWith(SITE_ASK_AGENT.name, () => {
    throw new AnsweredError(unknownMethodText(SITE_ASK_AGENT.name));
  });
  expect(await scene.run(scene.hub, 'reload -datacenter=shop')).toEqual({
    exit: 1,
    text: expect.stringMatching(/the site shop is too old.*Run it there/),
  });
});

test('a recording chooses no file name, and only its entries are stored', async () => {
  const line = JSON.stringify({
    at: 1,
    kind: 'log',
    level: 'info',
    actor: '',
    text: '\u009b',
    fields: {},
  });
  const Files = Array.from({ length: 3 }, (_, at) => ({ Number: at + 1, BeginMs: 2 ** 50 }));
  const recording = Recording.of({ Node: '../../../x', Datacenter: '/etc', Files });
  const Content = gzipSync(`${line}\n${ESCAPE}\n`);
  answerWith(OPERATOR_RECORDING.name, () =>
    encode(RecordingReply, { Recording: recording, Content }),
  );
  const before = scene.hub.host.disk.files;
  await scene.run(scene.hub, 'debug -datacenter=shop -archive=false -output=/out');
  const added = scene.hub.host.disk.files.filter(
    (one) => !before.includes(one) && !one.startsWith('/data/'),
  );
  expect(added.filter((path) => !/^\/out(\/\w[\w.-]*)+$/.test(path))).toEqual([]);
  const stored = added.find((path) => path.endsWith('.gz')) ?? '';
  const bytes = await scene.simulation.settle(scene.hub.host.world.disk.readFile(stored));
  expect(gunzipSync(bytes).toString()).toBe(`${line.replace('\u009b', '\\u009b')}\n`);
});

test('recordings have a limit for each file, and one for all', () => {
  const files = new SiteFiles('shop');
  expect(() => files.check(gzipSync(Buffer.alloc(5 * 1024 * 1024)))).toThrow('too large');
  const file = gzipSync(Buffer.alloc(4_000_000, ' '));
  expect(() => Array.from({ length: 40 }, () => files.check(file))).toThrow(
    'as much as one archive',
  );
});

/** Goal: a gateway in a process of its own refuses whom its servers refuse. */

import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import type { Message } from '../../../machines/messages.ts';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { followedTrust } from '../../../src/federation/paths/followed-trust.ts';
import { reportedTrust, type TrustReport } from '../../../src/federation/paths/trust-report.ts';
import { UnexpectedStatusError } from '../../../src/wire/http/client.ts';
import { createMemoryLog, silentLog } from '../../../src/world/log/log.ts';
import type { TlsHandshake } from '../../../src/world/world.ts';
import { MemberRecord } from '../../support/federation/member-record.ts';
import { FEDERATION, MemberScene } from '../../support/federation/member-scene.ts';
import { type AgentClient, createSimulatedClient } from '../../support/whole/agent-client.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

function shown(certPem: string): TlsHandshake {
  const peer = { commonName: '', dnsNames: [], fingerprint: '', extendedKeyUsage: [] };
  return { alpn: null, servername: null, peer: { ...peer, der: new X509Certificate(certPem).raw } };
}

test('it follows expulsions and removals through its agent', { timeout: 600_000 }, async () => {
  const scene = new MemberScene(1);
  const { simulation } = scene;
  const east = await scene.found('east-1', 'east');
  let report: TrustReport = { problem: 'nothing was reported', isCopy: false };
  east.agent?.bus.observe(({ message }) => {
    if (message.type === 'gateway.wanted')
      report = (message as Message<'gateway.wanted'>).trust.value;
  });
  const second = await scene.add(east, 'server', 'east-2');
  const west = await scene.add(east, 'datacenter', 'west-1');
  await scene.untilRecorded(east, ['east-1', 'east-2']);
  await west.until(scene.token, '/v1/federation/status', (text) => JSON.parse(text).Healthy);

  const { signal } = new AbortController();
  const { clock } = east.host.world;
  const running = () => east.agent && { context: east.agent.context, gone: signal };
  const agent = { client: createSimulatedClient(running, clock), clock, log: silentLog };
  const identity = await scene.identity(east);
  const material = async () => ({ caPem: [await east.files.read('trusted')], identity });
  const trust = followedTrust(agent, material, signal);
  const peers = [
    [identity, 'east'],
    [await scene.identity(second), 'east'],
    [await scene.forged(second), 'east'],
    [await scene.identity(west), 'west'],
  ] as const;
  const refusals = (by = trust) =>
    peers.map(([one, name]) => by.refusal(shown(one.certPem), name) ?? '');
  // The gateway of `start` gets reports from its agent instead.
  const ofStart = reportedTrust({
    clock,
    latest: () => report,
    beganMs: 0,
    noteCopy: async () => {},
  });
  expect(refusals()).toEqual(peers.map(() => expect.stringContaining('waits for its agent')));
  await simulation.settle(trust.material());
  await simulation.run(SECOND_MS);
  expect(refusals()).toEqual(['', '', '', '']);
  expect(refusals(ofStart)).toEqual(['', '', '', '']);

  await scene.expel(east, 'east-2');
  await simulation.run(SECOND_MS);
  const expelled = [
    'a node was expelled from east',
    expect.stringContaining('not that of a member'),
  ];
  expect(refusals()).toEqual(['', ...expelled, '']);
  expect(refusals(ofStart)).toEqual(['', 'east-2 was expelled from east', expelled[1], '']);

  await scene.json(east, 'PUT', `${FEDERATION}/remove?name=west`);
  await east.until(
    scene.token,
    `${FEDERATION}/progress`,
    (text) => JSON.parse(text).Phase === 'done',
  );
  await simulation.run(SECOND_MS);
  const removed = expect.stringContaining('west was removed');
  expect(refusals()).toEqual(['', ...expelled, removed]);
  // The gateway within `start` also refuses a certificate that names no server.
  expect(ofStart.refusal({ alpn: null, servername: null }, 'west')).toEqual(removed);
});

test.each([
  [404, ''],
  [500, "rpc error making call: rpc: can't find service Membership.Barred"],
])(
  'beside an agent that answers %i it checks nothing, until that is replaced',
  async (status, text) => {
    const record = await MemberRecord.found();
    const { simulation, world } = record;
    const { certPem, keyPem } = await record.admit('east-1', 'server');
    let answer: object | Error = new UnexpectedStatusError(status, text);
    let asked = 0;
    const expectOk = async () => {
      asked += 1;
      if (answer instanceof Error) throw answer;
      return { status: 200, headers: {}, body: Buffer.from(JSON.stringify(answer)) };
    };
    const client: AgentClient = { expectOk, request: expectOk };
    const [log, ended] = [createMemoryLog(), new AbortController()];
    const material = async () => ({ caPem: [], identity: { certPem, keyPem } });
    const trust = followedTrust({ client, clock: world.clock, log }, material, ended.signal);
    const refusalAfter = async (ms: number) => {
      await simulation.run(ms);
      return trust.refusal(shown(certPem), 'WEST');
    };
    expect(await refusalAfter(1.5 * MINUTE_MS)).toBeUndefined();
    expect([asked, log.lines.length]).toEqual([2, 1]);

    answer = { Removed: ['west'], Expelled: null };
    expect(await refusalAfter(MINUTE_MS)).toContain('west was removed');
    answer = new UnexpectedStatusError(status, text);
    expect(await refusalAfter(10 * SECOND_MS)).toContain('west was removed');
    ended.abort();
    asked = 0;
    await simulation.run(2 * MINUTE_MS);
    expect(asked).toBe(0);
  },
);

/** Goal: an undo is carried out where the object is written now, and finds each change at its time. */

import { expect, test } from 'vitest';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { UndoPlan } from '../../../src/model/history/undo.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const FEDERATION = '/v1/operator/federation';
const ENTRY = '/v1/config/service-defaults/web';
const SHARE = '/v1/operator/kv-shares?prefix=prices/&to=west';

test('an undo after a move of the primary, and after a share', { timeout: 600_000 }, async () => {
  const simulation = createSimulation({ seed: 1 });
  const east = new InvitedHost(simulation, 'east-1', '10.1.0.11', 'gateway');
  const west = new InvitedHost(simulation, 'west-1', '10.2.0.11', 'gateway');
  const token = await east.found('east', DAY_MS);
  await west.join(await east.invite(token, 'name=west'));
  await east.until(token, '/v1/catalog/nodes?dc=west');
  await east.until(token, '/v1/federation/status', (text) => JSON.parse(text).Healthy);
  const put = async (at: InvitedHost, path: string, body = '') => {
    const { status, text } = await at.ask(token, 'PUT', path, body);
    expect(status, text).toBe(200);
  };
  const setProtocol = async (Protocol: string) => {
    const entry = { Kind: 'service-defaults', Name: 'web', Protocol };
    await put(east, '/v1/config', JSON.stringify(entry));
    await west.until(token, ENTRY, (text) => text.includes(Protocol));
  };
  const mark = async (): Promise<string> => {
    await simulation.run(SECOND_MS);
    const time = new Date(east.host.world.clock.now()).toISOString();
    await simulation.run(SECOND_MS);
    return time;
  };
  const undo = async (at: InvitedHost, what: string): Promise<UndoPlan> =>
    JSON.parse((await at.ask(token, 'PUT', `/v1/history/undo?${what}`)).text);

  await setProtocol('http');
  await put(east, '/v1/kv/prices/milk', 'east');
  await put(west, '/v1/kv/prices/milk', 'west');
  const at = await mark();
  await setProtocol('grpc');
  await put(east, `${SHARE}&overwrite=west`);
  await west.until(token, '/v1/kv/prices/milk?raw', (text) => text === 'east');

  const [entry, keys] = [
    `kind=config&name=service-defaults/web&at=${at}`,
    `prefix=prices/&at=${at}`,
  ];
  for (const what of [entry, keys])
    expect((await undo(west, what)).Refusal).toContain('undo the change in east');

  await east.ask(token, 'DELETE', SHARE);
  await west.until(token, '/v1/operator/kv-shares', (text) => !text.includes('prices/'));
  expect(await undo(west, keys)).toMatchObject({ Applied: true, Restored: 1 });
  expect((await west.ask(token, 'GET', '/v1/kv/prices/milk?raw')).text).toBe('west');

  await east.until(token, '/v1/agent/members?wan=1', (text) =>
    JSON.parse(text).every(({ Tags }: { readonly Tags: object }) => 'primary' in Tags),
  );
  await put(east, `${FEDERATION}/promote?name=west`);
  const progress = `${FEDERATION}/progress?dc=east`;
  await east.until(token, progress, (text) => JSON.parse(text).Phase === 'done');
  expect((await undo(east, entry)).Refusal).toContain('undo the change in west');
  expect(await undo(west, entry)).toMatchObject({ Applied: true, Restored: 1 });
  await east.until(token, ENTRY, (text) => text.includes('"http"'));
});

test('a lone server that was idle dates a change by its own time', {
  timeout: 600_000,
}, async () => {
  const simulation = createSimulation({ seed: 1 });
  const east = new InvitedHost(simulation, 'east-1', '10.1.0.11', 'gateway');
  const token = await east.found('east', DAY_MS);
  await east.ask(token, 'PUT', '/v1/kv/mode', 'open');
  for (const value of ['closed', 'off', 'broken']) {
    await simulation.run(7 * SECOND_MS);
    await east.ask(token, 'PUT', '/v1/kv/mode', value);
    const { text } = await east.ask(token, 'PUT', '/v1/history/undo?name=mode&at=1s');
    expect(JSON.parse(text)).toMatchObject({ Restored: 1 });
    expect((await east.ask(token, 'GET', '/v1/kv/mode?raw')).text).toBe('open');
  }
});

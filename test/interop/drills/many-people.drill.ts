// A real hub holds 1,000 people, each with a session, a port and an open call. The laptops run the code of
// `login` and `reach` in this process, on real sockets, since a process for each would take 80 GiB.

import { mkdirSync, readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { Laptop } from '../../../src/cli/command.ts';
import { logInAtHub } from '../../../src/cli/laptop/login.ts';
import { servePort } from '../../../src/cli/laptop/reach.ts';
import { filesOf } from '../../../src/cli/laptop/session.ts';
import { HubClient } from '../../../src/federation/laptops/client.ts';
import { HubDialer } from '../../../src/federation/laptops/dial.ts';
import {
  type LoginLine,
  readLoginLine,
  writeLoginLine,
} from '../../../src/federation/laptops/line.ts';
import { boundNetwork } from '../../../src/world/bound-network.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { createMemoryTerminal } from '../../support/agents/terminal.ts';
import { offerEcho } from '../laptop-steps.ts';
import { figure, NETWORK, until } from '../program.ts';
import { Hosts, READY_MS } from '../started-nodes.ts';

const PEOPLE = Number(process.env['MOBIUS_PEOPLE'] || 1000);
/** The people of one office share its address. */
const OFFICES = 10;
const AT_ONCE = 10;
const ECHO = 28_471;
const HUB = `${NETWORK}.94.1`;
const FLOOD = { senders: 50, ms: 20 * SECOND_MS };

const hosts = new Hosts();
const hub = hosts.host('hub');
const world = createNodeWorld();
const worldAt = (address: string) => ({ ...world, network: boundNetwork(world.network, address) });

async function askHub(method: string, path: string, body?: object) {
  const answer = await fetch(`http://${HUB}:8500/v1/${path}`, {
    method,
    headers: { 'X-Consul-Token': hub.managementToken() },
    ...(body && { body: JSON.stringify(body) }),
  });
  const text = await answer.text();
  expect(answer.status, text).toBe(200);
  return JSON.parse(text);
}

/** Resolves with whether the service has sent the word back before the call has ended. */
function isEchoedOn(call: Socket): Promise<boolean> {
  if (call.destroyed) return Promise.resolve(false);
  call.write('ping');
  return new Promise((resolve) => {
    call.once('data', () => resolve(true)).once('close', () => resolve(false));
  });
}

/** Invites a guest, who logs in, opens a port, and leaves a call open. */
async function admit(line: LoginLine, number: number) {
  const name = `guest-${number}`;
  const directory = join(hub.folder, '..', name);
  mkdirSync(directory, { mode: 0o700 });
  const laptop: Laptop = {
    world: worldAt(`${NETWORK}.95.${1 + (number % OFFICES)}`),
    directory,
    onInterrupt: onTestFinished,
  };
  const terminal = createMemoryTerminal();
  const guest = { Name: name, Groups: ['it'], ForMs: 3600 * SECOND_MS };
  const { Secret: secret } = await askHub('POST', 'people/invite', guest);
  const noProvider = { flag: undefined, run: () => Promise.reject(new Error('not a guest')) };
  await logInAtHub(laptop, writeLoginLine({ ...line, secret }), noProvider, terminal);
  const session = await filesOf(laptop).readSession();
  if (session === undefined) throw new Error(`${name} has no session`);
  const Host = join(directory, 'wiki.sock');
  const reached = { Service: 'wiki', Datacenter: '', Host, Port: 0 };
  servePort(laptop, session, reached, terminal).catch((error) => terminal.err(String(error)));
  await until(`the port of ${name}`, READY_MS, () => terminal.stdout().includes('leads to'));
  const dial = () => connect(Host).on('error', () => {});
  const open = dial();
  expect(await isEchoedOn(open), `the first call of ${name}: ${terminal.stderr()}`).toBe(true);
  return { name, session, open, dial, terminal };
}

type Person = Awaited<ReturnType<typeof admit>>;

async function listFailing(people: readonly Person[], callOf: (person: Person) => Socket) {
  const works = await Promise.all(people.map((one) => isEchoedOn(callOf(one))));
  return people.filter((_, at) => !works[at]).map((one) => `${one.name}: ${one.terminal.stderr()}`);
}

/** Offers made-up invitations on new connections until the time is over. Resolves with their number. */
async function guessInvitations({ session }: Person, sender: number, untilMs: number) {
  const from = worldAt(`${NETWORK}.96.${1 + sender}`);
  const body = JSON.stringify({ Secret: 'guess' });
  let tries = 0;
  for (; performance.now() < untilMs; tries += 1) {
    const client = new HubClient(from, new HubDialer(from, session.hub), () => '');
    const request = { method: 'POST', path: '/v1/people/redeem', body, timeoutMs: 10_000 } as const;
    // Above its limit, the gateway closes the connection.
    const answer = await client.request(request).catch(() => undefined);
    expect(answer?.status ?? 403).toBe(403);
    client.close();
  }
  return tries;
}

test('a hub holds a thousand people, also while others guess at invitations', async () => {
  onTestFinished(() => hosts.close());
  const agent = await hub.start(`-datacenter=hq -address=${HUB} -wan-address=${HUB}:8443`);
  await offerEcho(hub, ECHO);
  const line = readLoginLine((await hub.output('people line')).split(' ').at(-1) ?? '');
  if (line === undefined) throw new Error('"people line" has printed no line');
  const readTerm = async () => (await askHub('GET', 'agent/self')).Stats.raft.term;
  const term = await readTerm();

  const people: Person[] = [];
  const numbers = Array.from({ length: PEOPLE }, (_, at) => at).values();
  const admitNext = async () => {
    for (const number of numbers) people.push(await admit(line, number));
  };
  await Promise.all(Array.from({ length: AT_ONCE }, admitNext));
  expect(await askHub('GET', 'people')).toHaveLength(PEOPLE);
  expect(await listFailing(people, ({ open }) => open)).toEqual([]);
  expect(await listFailing(people, ({ dial }) => dial())).toEqual([]);
  const status = readFileSync(`/proc/${agent.child.pid}/status`, 'utf8');
  const agentMib = Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / 1024;
  figure(`${PEOPLE} people with open calls: the hub's agent takes ${Math.round(agentMib)} MiB`);

  const [leaver, ...others] = people as [Person, ...Person[]];
  const untilMs = performance.now() + FLOOD.ms;
  const flood = Array.from({ length: FLOOD.senders }, (_, at) =>
    guessInvitations(leaver, at, untilMs),
  );
  others.push(await admit(line, PEOPLE));
  let slowestMs = 0;
  while (performance.now() < untilMs) {
    const beganMs = performance.now();
    await askHub('PUT', 'kv/steady', {});
    slowestMs = Math.max(slowestMs, performance.now() - beganMs);
  }
  const guesses = (await Promise.all(flood)).reduce((sum, tries) => sum + tries);
  figure(`beside ${guesses} guesses, the slowest write took ${Math.round(slowestMs)} ms`);
  expect(await readTerm()).toBe(term);

  await askHub('DELETE', `people?name=${leaver.name}`);
  const removedMs = performance.now();
  await until('the end of the call', 5 * SECOND_MS, () => leaver.open.destroyed);
  figure(`a removal ended the call after ${Math.round(performance.now() - removedMs)} ms`);
  expect(await listFailing(others, ({ open }) => open)).toEqual([]);
});

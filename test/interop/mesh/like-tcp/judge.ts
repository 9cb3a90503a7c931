/**
 * A program that is the service and all its callers. It plays each script directly and through a port of
 * `reach`, and prints a `Verdict`. Its only argument is an `Order`.
 */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { End, type Outcome } from './ends.ts';
import { type Script, scriptOf } from './scripts.ts';

export interface Order {
  readonly servicePort: number;
  /** The port of each way. The scripts take them in turns. */
  readonly ways: Readonly<Record<string, number>>;
  readonly firstSeed: number;
  readonly count: number;
  readonly largestBytes: number;
  /** Services whose resolvers change all the time, so that their sidecars share no connection. */
  readonly unshared: readonly { address: string; token: string; service: string }[];
}

export interface Verdict {
  readonly differences: readonly string[];
  /** The TCP connections that all programs have dialed, for each script. */
  readonly dialsEach: number;
}

const AT_A_TIME = 20;
const HANGS_MS = 90_000;
/** Well within the three seconds for which a sidecar shares nothing after a change. */
const CHANGE_MS = 700;
const WARM_UP: Script = {
  ...{ seed: 0, closerIs: 'caller', ending: 'in order', isRace: false },
  closer: { steps: [{ write: 1 }, 'half-close'], reading: { afterMs: 0, restMs: 0 } },
  other: { steps: [], reading: { afterMs: 0, restMs: 0 }, writesFirst: false },
};

const order: Order = JSON.parse(process.argv[2] ?? '');
const expected = new Map<number, (service: End) => void>();
let lastNumber = 0;

async function dial(port: number): Promise<End> {
  const socket = new Socket({ allowHalfOpen: true }).pause();
  await once(socket.connect(port, '127.0.0.1'), 'connect');
  return new End(socket);
}

/** What each end has seen, in words. */
async function play(script: Script, port: number, limitMs = HANGS_MS, tries = 3): Promise<string> {
  const number = ++lastNumber;
  const ends = [await dial(port)];
  const act = (end: End, role: Script['closerIs']) =>
    role === script.closerIs ? end.playCloser(script) : end.playOther(script);
  const served = new Promise<Outcome | undefined>((resolve) =>
    expected.set(number, (service) => {
      ends.push(service);
      resolve(act(service, 'service'));
    }),
  );
  ends[0]?.sendNumber(number);
  const seen = { caller: 'hangs', service: 'hangs or has no call' };
  const describe = (one: Outcome | undefined): string => {
    if (one === undefined) return 'has closed';
    return `${one.bytes} B, ${script.isRace && one.ending !== 'wrong bytes' ? 'over' : one.ending}`;
  };
  await Promise.race([
    Promise.all([
      act(ends[0] as End, 'caller').then((one) => Object.assign(seen, { caller: describe(one) })),
      served.then((one) => Object.assign(seen, { service: describe(one) })),
    ]),
    // The time limit.
    pause(limitMs, undefined, { ref: false }),
  ]);
  const result = `caller: ${seen.caller}; service: ${seen.service}`;
  expected.delete(number);
  for (const end of ends) end.close();
  // That is a rare accident of timing, which says nothing of either side.
  return result.includes('unclear') && tries > 1 ? play(script, port, limitMs, tries - 1) : result;
}

function countDials(): number {
  const [names = [], values = []] = readFileSync('/proc/net/snmp', 'latin1')
    .split('\n')
    .filter((line) => line.startsWith('Tcp:'))
    .map((line) => line.split(' '));
  return Number(values[names.indexOf('ActiveOpens')]);
}

async function changeResolvers(): Promise<never> {
  for (let round = 0; ; round += 1) {
    for (const { address, token, service } of order.unshared) {
      const entry = { Kind: 'service-resolver', Name: service, Meta: { round: `${round}` } };
      const answer = await fetch(`http://${address}:8500/v1/config`, {
        ...{ method: 'PUT', body: JSON.stringify(entry) },
        headers: { 'X-Consul-Token': token },
      });
      const text = await answer.text();
      if (!answer.ok) throw new Error(`the resolver of ${service}: ${text}`);
    }
    await pause(CHANGE_MS);
  }
}

const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, async (socket) => {
  const service = new End(socket);
  const serve = expected.get((await service.readNumber()) ?? 0);
  if (serve === undefined) service.close();
  else serve(service);
});
await once(server.listen(order.servicePort, '127.0.0.1'), 'listening');
void changeResolvers();

const ways = Object.entries(order.ways);
const answered = await play(WARM_UP, order.servicePort);
await Promise.all(
  ways.map(async ([, port]) => {
    // Several rounds outlast the two seconds for which a sidecar keeps what it has read of its resolver.
    for (let works = 0; works < 4; await pause(CHANGE_MS)) {
      // The port may not be open yet.
      const result = await play(WARM_UP, port, 3_000).catch(String);
      works = result === answered ? works + 1 : 0;
    }
  }),
);

const differences: string[] = [];
const dialsBefore = countDials();
let next = 0;
await Promise.all(
  Array.from({ length: AT_A_TIME }, async () => {
    while (next < order.count) {
      const script = scriptOf(order.firstSeed + next++, order.largestBytes);
      const [way, port = 0] = ways[script.seed % ways.length] ?? [];
      const [direct, through] = await Promise.all([
        play(script, order.servicePort),
        play(script, port),
      ]);
      if (direct === through && !direct.includes('hangs')) continue;
      differences.push(`${way}: TCP "${direct}", mobius "${through}", ${JSON.stringify(script)}`);
    }
  }),
);
const verdict: Verdict = { differences, dialsEach: (countDials() - dialsBefore) / order.count };
process.stdout.write(`${JSON.stringify(verdict)}\n`, () => process.exit(0));

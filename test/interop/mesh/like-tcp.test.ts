/**
 * Goal: plain TCP is the judge of a call. What it delivers, mobius delivers, and what it shows as an error
 * never looks like an end. Seeded scripts run on five ways, directly and through real processes.
 *
 * `MOBIUS_SEED` is the first script, and `MOBIUS_SCRIPTS` their number in each of the four tests.
 */

import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { HAS_NAMESPACES, openNamespaces } from '../fault-lab.ts';
import { killProgram, type Program, startCommand } from '../program.ts';
import { type Host, Hosts } from '../started-nodes.ts';
import type { Order, Verdict } from './like-tcp/judge.ts';

const FIRST_SEED = Number(process.env['MOBIUS_SEED'] || 1);
const COUNT = Number(process.env['MOBIUS_SCRIPTS'] || 75);
const JUDGE = fileURLToPath(new URL('like-tcp/judge.ts', import.meta.url));
const SERVICE_PORT = 9000;
const addressOf = (number: number): string => `127.0.${number}.1`;

const PLACES = {
  west: { invite: '-trusted', flags: `-wan-address=${addressOf(2)}:8443` },
  spoke: { invite: '-trusted', flags: '' },
  shop: { invite: '-untrusted', flags: '' },
  depot: { invite: '-untrusted', flags: '' },
} as const;
const SERVICES = [
  { place: 'hub', address: addressOf(1), allow: 'till,till@shop' },
  { place: 'shop', address: addressOf(4), allow: 'till@hub,till@depot' },
] as const;
const WAYS = [
  ['west', 'hub'],
  ['spoke', 'hub'],
  ['shop', 'hub'],
  ['hub', 'shop'],
  ['depot', 'shop'],
] as const;

/** Slows what passes between gateways, and nothing else. */
const SLOW_LINE = `tc qdisc add dev lo root handle 1: htb
  tc class add dev lo parent 1: classid 1:1 htb rate 30mbit quantum 1500
  for end in sport dport; do
    tc filter add dev lo parent 1: protocol ip u32 match ip $end 8443 0xffff flowid 1:1
  done`;

describe.skipIf(!HAS_NAMESPACES)('a call beside plain TCP', () => {
  const hosts = new Hosts();
  let lab: { holder: Program; enter: readonly string[] };
  const host = (name: string): Host => hosts.host(name, lab.enter);
  const portOf = (way: number, kind: string): number => 10_000 + way + (kind === 'own' ? 100 : 0);

  async function run(...words: readonly string[]): Promise<string> {
    const [command = '', ...args] = [...lab.enter, ...words];
    const { ended, lines } = startCommand(command, args);
    expect((await ended).code, lines.join('\n')).toBe(0);
    return lines.at(-1) ?? '';
  }

  beforeAll(async () => {
    const { holder, enter } = await openNamespaces(join(hosts.host('lab').folder, 'hosts'));
    // Entering the mounts would change the directory of a command.
    lab = { holder, enter: enter.filter((word) => word !== '--mount') };
    await run('ip', 'link', 'set', 'lo', 'mtu', '1500');
    const hub = host('hub');
    await hub.start(`-datacenter=hub -address=${addressOf(1)} -wan-address=${addressOf(1)}:8443`);
    await Promise.all(
      Object.entries(PLACES).map(async ([name, { invite, flags }], at) => {
        const invitation = await hub.output(`federation invite ${invite} ${name}`);
        await host(name).start(
          `-join=${invitation} -node=${name}-1 -address=${addressOf(at + 2)} ${flags}`,
        );
      }),
    );
    for (const kind of ['shared', 'own']) {
      await Promise.all(
        SERVICES.map(({ place, allow }) =>
          host(place).output(`expose -allow=${allow} ${kind}-${place} ${SERVICE_PORT}`),
        ),
      );
      await Promise.all(
        WAYS.map(([from, to], at) =>
          host(from).output(`reach -as=till ${kind}-${to}.${to} ${portOf(at, kind)}`),
        ),
      );
    }
  }, 400_000);

  afterAll(async () => {
    await hosts.close();
    await killProgram(lab.holder);
  });

  const CASES = [
    { kind: 'shared', line: 'quick', largestBytes: 3_000_000 },
    { kind: 'own', line: 'quick', largestBytes: 3_000_000 },
    { kind: 'shared', line: 'slow', largestBytes: 400_000 },
    { kind: 'own', line: 'slow', largestBytes: 400_000 },
  ].map((one, at) => ({ ...one, firstSeed: FIRST_SEED + at * COUNT }));

  test.for(CASES)(
    'differs in nothing on a $kind connection and a $line line',
    { timeout: 300_000 + 1_000 * COUNT },
    async ({ kind, line, largestBytes, firstSeed }, { onTestFinished }) => {
      if (line === 'slow') {
        await run('sh', '-ec', SLOW_LINE);
        onTestFinished(async () => void (await run('tc', 'qdisc', 'del', 'dev', 'lo', 'root')));
      }
      const order: Order = {
        ...{ servicePort: SERVICE_PORT, firstSeed, count: COUNT, largestBytes },
        ways: Object.fromEntries(WAYS.map((way, at) => [way.join(' to '), portOf(at, kind)])),
        unshared: (kind === 'own' ? SERVICES : []).map(({ place, address }) => ({
          ...{ address, service: `own-${place}` },
          token: host(place).managementToken(),
        })),
      };
      const printed = await run(process.execPath, '--import=tsx', JUDGE, JSON.stringify(order));
      const { differences, dialsEach }: Verdict = JSON.parse(printed);
      expect(differences.length, differences.slice(0, 8).join('\n\n')).toBe(0);
      // The judge dials twice and the service's sidecar once. Own connections add those to gateways and sidecar.
      expect(dialsEach > 4.5 ? 'own' : 'shared', `${dialsEach} dials`).toBe(kind);
    },
  );
});

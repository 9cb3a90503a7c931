/** A hub with a datacenter, a spoke and two sites in one network namespace, and the judge of their calls. */

import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { openNamespaces } from '../../fault-lab.ts';
import { killProgram, type Program, startCommand } from '../../program.ts';
import { type Host, Hosts } from '../../started-nodes.ts';
import type { Order, Verdict } from './judge.ts';

export const FIRST_SEED = Number(process.env['MOBIUS_SEED'] || 1);
export const COUNT = Number(process.env['MOBIUS_SCRIPTS'] || 75);
const JUDGE = fileURLToPath(new URL('judge.ts', import.meta.url));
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

const portOf = (way: number, kind: string): number => 10_000 + way + (kind === 'own' ? 100 : 0);

export class JudgedLab {
  readonly #hosts = new Hosts();
  #holder: Program | undefined;
  #enter: readonly string[] = [];

  host(name: string): Host {
    return this.#hosts.host(name, this.#enter);
  }

  /** Runs a command in the namespace, and resolves with its last line. */
  async run(...words: readonly string[]): Promise<string> {
    const [command = '', ...args] = [...this.#enter, ...words];
    const { ended, lines } = startCommand(command, args);
    expect((await ended).code, lines.join('\n')).toBe(0);
    return lines.at(-1) ?? '';
  }

  async openNetwork(): Promise<void> {
    const { holder, enter } = await openNamespaces(join(this.#hosts.host('lab').folder, 'hosts'));
    // Entering the mounts would change the directory of a command.
    [this.#holder, this.#enter] = [holder, enter.filter((word) => word !== '--mount')];
    await this.run('ip', 'link', 'set', 'lo', 'mtu', '1500');
  }

  async startPlaces(): Promise<void> {
    const hub = this.host('hub');
    await hub.start(`-datacenter=hub -address=${addressOf(1)} -wan-address=${addressOf(1)}:8443`);
    await Promise.all(
      Object.entries(PLACES).map(async ([name, { invite, flags }], at) => {
        const invitation = await hub.output(`federation invite ${invite} ${name}`);
        await this.host(name).start(
          `-join=${invitation} -node=${name}-1 -address=${addressOf(at + 2)} ${flags}`,
        );
      }),
    );
    for (const kind of ['shared', 'own']) {
      await Promise.all(
        SERVICES.map(({ place, allow }) =>
          this.host(place).output(`expose -allow=${allow} ${kind}-${place} ${SERVICE_PORT}`),
        ),
      );
      await Promise.all(
        WAYS.map(([from, to], at) =>
          this.host(from).output(`reach -as=till ${kind}-${to}.${to} ${portOf(at, kind)}`),
        ),
      );
    }
  }

  async close(): Promise<void> {
    await this.#hosts.close();
    if (this.#holder) await killProgram(this.#holder);
  }

  /** Plays the scripts on calls of this kind from these places, and expects no difference from TCP. */
  async judge(
    { kind, firstSeed, largestBytes }: { kind: string; firstSeed: number; largestBytes: number },
    callers: readonly string[] = WAYS.map(([from]) => from),
  ): Promise<Verdict> {
    const ways = WAYS.flatMap((way, at) =>
      callers.includes(way[0]) ? [[way.join(' to '), portOf(at, kind)]] : [],
    );
    const order: Order = {
      ...{ servicePort: SERVICE_PORT, firstSeed, count: COUNT, largestBytes },
      ways: Object.fromEntries(ways),
      unshared: (kind === 'own' ? SERVICES : []).map(({ place, address }) => ({
        ...{ address, service: `own-${place}` },
        token: this.host(place).managementToken(),
      })),
    };
    const printed = await this.run(process.execPath, '--import=tsx', JUDGE, JSON.stringify(order));
    const verdict: Verdict = JSON.parse(printed);
    expect(verdict.differences.length, verdict.differences.slice(0, 8).join('\n\n')).toBe(0);
    return verdict;
  }
}

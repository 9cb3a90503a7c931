/** A federation whose simulated hosts run the command `start` itself, so that its flags can change. */

import { expect } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { HostInSimulator } from '../everything/simulated/host.ts';

export const DATA = '-data-dir=/data';
const placed = (address: string) => ({ address, segment: 'lan', prefixLength: 24 });

export async function federation(wanAddress = 'east.example:8443', seed = 1) {
  const simulation = createSimulation({ seed });
  const { clock } = simulation.host({ name: 'stage', addresses: [] }).world;
  const settle = <T>(work: Promise<T>) => simulation.settle(work, 2 * MINUTE_MS);
  let token = '';
  const add = async (name: string, address: string, flags: string) => {
    const machine = simulation.host({ name, addresses: [placed(address)] });
    const host = new HostInSimulator(machine, address, clock);
    const start = (line = '') => host.start([DATA, ...line.split(' ').filter(Boolean)]);
    expect(await settle(start(flags).ready), host.log.join('')).toBe(true);
    const run = (line: string, as?: string) => settle(host.run(line.split(' '), as));
    const output = async (line: string, as: string | undefined = token) => {
      const { exit, stdout, stderr } = await run(line, as || undefined);
      expect(exit, `${line}: ${stderr}`).toBe(0);
      return stdout.trim();
    };
    return {
      host,
      machine,
      start,
      run,
      output,
      lease: (...addresses: string[]) => machine.readdress(addresses.map(placed)),
      logged: (text: string) => host.log.filter((line) => line.includes(text)),
    };
  };
  /** Resolves with the time that has passed. */
  const untilCalls = async ({ host }: { readonly host: HostInSimulator }, port: number) => {
    const beganMs = simulation.nowMs;
    while ((await settle(host.call(port))) === '' && simulation.nowMs - beganMs < 3 * MINUTE_MS) {
      await simulation.run(SECOND_MS);
    }
    return simulation.nowMs - beganMs;
  };
  simulation.network.name('east.example', ['10.1.0.11']);
  const east = await add('east-1', '10.1.0.11', `-datacenter=east -wan-address=${wanAddress}`);
  token = String(await settle(east.host.files.read('/data/management.token'))).trim();
  const invited = async (flags: string) =>
    `-join=${await east.output(`federation invite ${flags}`)}`;
  return { simulation, settle, add, east, token, invited, untilCalls };
}

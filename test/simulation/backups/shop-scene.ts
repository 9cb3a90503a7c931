/** Hosts in the simulator that run the command `start` itself, and an operator who types at them. */

import { expect } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { HostInSimulator } from '../everything/simulated/host.ts';
import { SimulatedStage } from '../everything/simulated/stage.ts';
import type { Host } from '../everything/stage.ts';

const PATIENCE_MS = 2 * MINUTE_MS;
export const DATA = '/home/data';
export const CONFIG = '/home/quiet.json';

export function createShopScene(seed: number) {
  const stage = new SimulatedStage(seed);
  const settle = <T>(work: Promise<T>) => stage.simulation.settle(work, PATIENCE_MS);
  const read = async (host: Host, path: string) =>
    (await settle(host.files.read(path))) ?? expect.fail(`${host.name} has no ${path}`);
  /** Resolves with what the command has said if it ends before it is ready. */
  const tryStart = async (host: Host, flags: string, settings: object = {}) => {
    await settle(host.files.write(CONFIG, JSON.stringify({ ...stage.settings, ...settings })));
    const { ready, ended } = host.start(
      `${flags} -data-dir=${DATA} -config-file=${CONFIG}`.split(' '),
    );
    return (await settle(ready)) ? undefined : (await ended).stderr;
  };
  const run = async (host: Host, line: string) => {
    const token = await settle(host.files.read(`${DATA}/management.token`));
    return settle(host.run(line.split(' '), token?.toString().trim()));
  };
  return {
    ...{ stage, settle, read, run, tryStart },
    host: (name: string) => stage.host(name) as HostInSimulator,
    async start(host: Host, flags: string, settings: object = {}) {
      expect(await tryStart(host, flags, settings)).toBeUndefined();
    },
    async succeed(host: Host, line: string) {
      const { exit, stdout, stderr } = await run(host, line);
      expect(exit, stdout + stderr).toBe(0);
      return stdout.trim();
    },
    /** For what no command of the simulator does. Resolves with the answer. */
    async put(host: Host, path: string, body: object) {
      const token = (await read(host, `${DATA}/management.token`)).toString().trim();
      const request = { token, method: 'PUT', path, body: JSON.stringify(body) } as const;
      const { status, text } = await settle(host.request(request));
      expect(status, text).toBe(200);
      return JSON.parse(text);
    },
    async until(what: string, holds: () => Promise<boolean>) {
      const endMs = stage.nowMs() + PATIENCE_MS;
      while (!(await holds())) {
        if (stage.nowMs() > endMs) expect.fail(`${what} did not happen`);
        await stage.simulation.run(SECOND_MS);
      }
    },
  };
}

/**
 * Plays one seed with real processes. It is the first process of its namespaces, so when it ends,
 * the kernel ends all others, and removes their mounts and their network.
 */

import { loadavg } from 'node:os';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { HOUR_MS, SECOND_MS } from '../../../../src/base/time.ts';
import { play } from '../play.ts';
import type { Played } from '../report.ts';
import { Scene, Violation } from '../scene.ts';
import { cpuMsOfAll } from './processes.ts';
import { rehearse } from './rehearsal.ts';
import { RealStage } from './stage.ts';
import { upgradeOn } from './upgrade.ts';

export interface Order {
  readonly seed: number;
  /** Only tries whether the faults have an effect. */
  readonly isRehearsal: boolean;
  /** An empty directory. */
  readonly folder: string;
  /** The program with which the hosts begin, if that is not the present one. */
  readonly earlier: string | undefined;
  /** The names of the faults that are left out. */
  readonly without: readonly string[];
  readonly clockLibrary: string | undefined;
}

export interface Result extends Played {
  /** It was stopped before its end, and has neither passed nor failed. */
  readonly isStopped: boolean;
  readonly playedMs: number;
  /** The highest load average of the machine, and the longest time that this process was late. */
  readonly load: number;
  readonly lateMs: number;
}

/** New lines of the story, and at last the result. */
export type Report = { readonly lines: readonly string[] } | Result;

const order: Order = JSON.parse(process.argv[2] ?? '');
const { seed, earlier, without } = order;
const fail = (error: unknown): void => scene.beside(Promise.reject(error));
const stage = new RealStage({ ...order, canHang: !without.includes('hungDisk'), fail });
const scene = new Scene(stage, seed);
const delays = monitorEventLoopDelay({ resolution: 100 });
let [told, load] = [0, 0];

function tell(): void {
  load = Math.max(load, loadavg()[0] ?? 0);
  if (told < scene.story.length) process.send?.({ lines: scene.story.slice(told) });
  told = scene.story.length;
}

process.on('uncaughtException', fail);
process.on('disconnect', () => process.exit(1));
const stopped = new Promise<'stopped'>((resolve) =>
  process.on('message', () => resolve('stopped')),
);
setTimeout(() => fail(new Violation('The seed has not ended within an hour.')), HOUR_MS);
setInterval(tell, SECOND_MS);
delays.enable();

if (earlier !== undefined) stage.program = earlier;
const variant = { without, ...(earlier !== undefined && { upgrade: upgradeOn(stage) }) };
const playing = order.isRehearsal ? rehearse(stage, order.folder, without) : play(scene, variant);
const ending = await Promise.race([playing, scene.violated, stopped]).catch((error: Error) => ({
  violation: error instanceof Violation ? error.message : (error.stack ?? `${error}`),
}));
tell();
const result: Result = {
  ...{ seed, story: scene.story, played: scene.played, writes: scene.writes.length },
  ...{ playedMs: stage.nowMs(), cpuMs: cpuMsOfAll(), load, lateMs: delays.max / 1e6 },
  violation: typeof ending === 'object' ? ending.violation : undefined,
  isStopped: ending === 'stopped',
  logs: Object.fromEntries(stage.hosts.map(({ name, log }) => [name, log.join('')])),
};
process.send?.(result, () => process.exit(0));

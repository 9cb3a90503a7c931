/**
 * Before the first seed, each fault is tried on small scripts. One that has no effect on this machine
 * would let every seed pass.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../../src/base/time.ts';
import { until } from '../../../interop/program.ts';
import type { Host, Undo } from '../stage.ts';
import type { RealStage } from './stage.ts';

/** It stands in for `mobius`, and runs its last word. */
const PROGRAM = `const [fs, net, dns] = ['fs', 'net', 'dns'].map(require);
  eval(process.argv.at(-1));`;
const ECHO = `net.createServer((peer) => peer.on('error', () => {}).write('hello')).listen(80);
  console.log('"msg":"ready"');`;
const CALL = "net.connect(80, 'far.example').on('data', () => process.exit(0))";
const WRITE = "fs.writeFileSync('written', Buffer.alloc(100_000), { flush: true })";
/** A script that a fault holds up gets so long to show that it does not. */
const HELD_MS = 3 * SECOND_MS;

/** Rejects with the name of the first fault that is not as `../stage.ts` describes it. */
export async function rehearse(stage: RealStage, folder: string, without: readonly string[]) {
  stage.program = join(folder, 'script.cjs');
  writeFileSync(stage.program, PROGRAM);
  const [near, far] = [stage.host('near'), stage.host('far')];
  stage.name('far.example', far);
  await far.start([ECHO]).ready;
  const stops = (script: string, begin: () => Undo) => () => stopsScript(near, script, begin);
  const stopsScript = async (host: Host, script: string, begin: () => Undo): Promise<boolean> => {
    const undo = begin();
    const during = await Promise.race([host.run([script]), stage.pause(HELD_MS)]);
    undo();
    return during?.exit !== 0 && (await host.run([script])).exit === 0;
  };
  const onTime = `process.exit(+(Date.now() > ${Date.now() + HOUR_MS}))`;
  const trials = {
    clockJump: stops(onTime, () => near.shiftClock(2 * HOUR_MS)),
    cutLink: stops(CALL, () => stage.cut([far], [near])),
    freeze: stops(CALL, () => far.freeze()),
    fullDisk: stops(WRITE, () => near.fillDisk()),
    hungDisk: stops(WRITE, () => near.hangDisk()),
    silentResolver: stops(CALL, () => near.silenceResolver()),
    reset: () => endsConnection(stage, near, far),
    powerLoss: () => keepsOnlySynced(near),
  };
  for (const [name, hasEffect] of Object.entries(trials)) {
    if (without.includes(name) || (await hasEffect())) continue;
    throw new Error(`The fault ${name} does not work on this machine. Add --without ${name}.`);
  }
}

async function endsConnection(stage: RealStage, near: Host, far: Host): Promise<boolean> {
  const caller = near.start(["net.connect(80, 'far.example').on('data', console.log)"]);
  await until('the connection', MINUTE_MS, () => caller.output() !== '');
  stage.reset([far], [near]);
  const outcome = await Promise.race([caller.ended, stage.pause(MINUTE_MS)]);
  return outcome?.stderr.includes('ECONNRESET') ?? false;
}

async function keepsOnlySynced(host: Host): Promise<boolean> {
  await host.run([
    `fs.writeFileSync('synced', 'kept', { flush: true });
    fs.writeFileSync('direct', 'kept', { flag: fs.constants.O_CREAT | fs.constants.O_WRONLY | fs.constants.O_DSYNC });
    fs.writeFileSync('cached', 'lost')`,
  ]);
  host.cutPower();
  const read = (name: string) => host.files.read(`${host.home}/${name}`);
  const contents = await Promise.all(['synced', 'direct', 'cached'].map(read));
  return contents.join() === 'kept,kept,';
}

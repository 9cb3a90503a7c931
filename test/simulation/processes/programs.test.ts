/**
 * Goal: programs behave in a child process as they do without one. The child is a real process,
 * started from the sources, or runs in this process as it does in a simulation.
 */

import { createHash, randomBytes } from 'node:crypto';
import { afterAll, describe, expect, test } from 'vitest';
import { createBus } from '../../../actors/bus.ts';
import { childProcessSpec } from '../../../actors/processes/child-process.ts';
import { programsInChild } from '../../../actors/processes/programs.ts';
import { startRoot } from '../../../actors/supervisor.ts';
// The stand-ins of a child's actors need the charts, which an inspector has loaded before.
import '../../../machines/all.ts';
import { ROUTES } from '../../../machines/routes.ts';
import { Recorder } from '../../../src/api/inspector/recorder.ts';
import { Warnings } from '../../../src/federation/status/warnings.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { Metrics } from '../../../src/world/metrics/metrics.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import type { ProgramRequest, World } from '../../../src/world/world.ts';

function node(world: World) {
  const { clock } = world;
  const log = createMemoryLog();
  const bus = createBus({ clock, log });
  const recorder = new Recorder({ now: clock.now, routes: ROUTES });
  const { inspect } = recorder;
  const metrics = new Metrics(clock, 'test');
  const spec = childProcessSpec('programs', {
    ...{ world, bus, log, metrics, inspect: () => inspect, memoryLimits: undefined },
    ...{ warnings: new Warnings(), plan: { datacenter: 'east', node: { name: 'east-1' } } },
  });
  const { actor } = startRoot({ ...spec, name: spec.id, clock, bus, inspect });
  afterAll(() => void actor.stop());
  const programs = programsInChild(bus.postFor('programs'));
  const run = async (args: string[], more: Partial<ProgramRequest> = {}) => {
    const end = await programs.run({ args, outputBytesMax: 100, timeoutMs: 60_000, ...more });
    return { ...end, output: Buffer.from(end.output).toString() };
  };
  const sh = (script: string, more?: Partial<ProgramRequest>) => run(['sh', '-c', script], more);
  return { actor, recorder, log, run, sh };
}

const { children: _, ...withoutChildren } = createNodeWorld();

describe.each([
  ['a real child', createNodeWorld()],
  ['a child in this process', withoutChildren],
])('%s', (_name, world) => {
  const { actor, recorder, log, run, sh } = node(world);

  test('is started by the first program, which has environment, input and output', async () => {
    expect(actor.getSnapshot().value).toBe('notStarted');
    const more = { environment: { COLOUR: 'red' }, input: 'given' };
    expect(await sh('cat; echo " $COLOUR"; exit 3', more)).toEqual({
      ...{ code: 3, timedOut: false, output: 'given red\n', outputBytes: 10 },
    });
    const variables = { outputBytesMax: 1e6, environment: { 'odd-name': '1' } };
    const expected = Object.entries({ ...process.env, 'odd-name': '1' }).map((v) => v.join('='));
    const { output } = await run(['env', '-0'], variables);
    expect(output.split('\0').slice(0, -1).sort()).toEqual(expected.sort());
  });

  test('passes a long input and a long output on, in order', async () => {
    const input = randomBytes(3_000_000);
    const hash = createHash('sha256');
    await run(['cat'], { input, onOutput: async (piece) => void hash.update(piece) });
    expect(hash.digest('hex')).toBe(createHash('sha256').update(input).digest('hex'));
    expect(await sh('exit 0', { input })).toMatchObject({ code: 0 });
    expect(await sh('head -c 5000000 /dev/zero; echo end', { outputBytesMax: 4 })).toMatchObject({
      ...{ output: 'end\n', outputBytes: 5_000_004 },
    });
  });

  test.each([
    ['/nowhere/at/all', 'ENOENT', 'no such file or directory'],
    ['no-such-program', 'ENOENT', 'no such file or directory'],
    ['/nowhere/a=b', 'ENOENT', 'no such file or directory'],
    ['/etc/passwd', 'EACCES', 'permission denied'],
  ])('refuses %s', async (program, code, words) => {
    const pieces: unknown[] = [];
    const refused = run([program], { onOutput: async (piece) => void pieces.push(piece) });
    await expect(refused).rejects.toMatchObject({ code, message: `exec ${program}: ${words}` });
    expect(pieces).toEqual([]);
  });

  test("does not take a program's own failure for one of its start", async () => {
    expect(await sh('echo "env: oops"; exit 127')).toMatchObject({ output: 'env: oops\n' });
    expect(await sh('printf en')).toMatchObject({ code: 0, output: 'en' });
  });

  test('kills a program at its time limit, and when it is cancelled', async () => {
    expect(await run(['yes'], { timeoutMs: 100 })).toMatchObject({ code: null, timedOut: true });
    const stop = new AbortController();
    const running = run(['sleep', '600'], { signal: stop.signal });
    stop.abort();
    expect(await running).toMatchObject({ code: null, timedOut: false });
  });

  test('shows its actors below its node, and was never replaced', async () => {
    const path = () => {
      const all = [...recorder.actors.values()];
      const runner = all.find((one) => one.actor.id === 'program-runner')?.actor;
      return [runner?._parent?._parent?.id, runner?._parent?.getSnapshot().value];
    };
    // Only a real child is pinged every second.
    if (world !== withoutChildren) await expect.poll(path).toEqual(['process.programs', 'running']);
    expect(log.lines.map(({ text }) => text)).toEqual(['a child process is started']);
  });
});

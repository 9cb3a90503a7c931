/** The program of a child process. An agent starts it, with the kind of child as last argument. */

import { startChildTree } from '../../actors/processes/child-tree.ts';
import type { ChildSpecs, KindName } from '../../actors/processes/kinds.ts';
import { returnBurstGarbage } from '../world/node/burst-garbage.ts';
import { childProgram } from '../world/node/child-program.ts';
import { createNodeWorld } from '../world/node/node-world.ts';
import { isSingleExecutable } from '../world/node/own-program.ts';
import { joinParent } from '../world/node/parent-process.ts';
import { manyPrograms } from '../world/node/programs.ts';
import { returnStartGarbage } from '../world/node/start-garbage.ts';
import { residentBytes } from '../world/resident-memory.ts';

/** A child loads only the modules of its kind. */
const SPECS: Readonly<Record<KindName, () => Promise<ChildSpecs>>> = {
  programs: async () =>
    (await import('../../actors/processes/program-runner.ts')).programRunnerSpecs,
  sidecars: async () => (await import('../../actors/mesh/sidecar-runner.ts')).sidecarRunnerSpecs,
  gateway: async () => (await import('../../actors/gateway/gateway-runner.ts')).gatewayRunnerSpecs,
};

/** In place of a kind: the process forwards bytes for a busy gateway or sidecar, which has started it. */
const WORKER = 'forwarding-worker';

/** The parent puts this text into its log. */
function fail(error: unknown): void {
  process.stderr.write(`${error instanceof Error ? error.stack : error}\n`);
  process.exit(1);
}

async function serve(kind: string): Promise<void> {
  if (kind === WORKER) return void (await import('./worker-main.ts'));
  const parent = Object.hasOwn(SPECS, kind) && (await joinParent().catch(() => false as const));
  if (parent === false) return fail('An agent starts this program by itself when it needs it.');
  // Otherwise lists of processes would call it `exe`.
  process.title = `mobius-${kind}`;
  const workers = childProgram(WORKER, isSingleExecutable() ? 'single executable' : 'script');
  startChildTree(kind as KindName, {
    world: { ...createNodeWorld(workers), programs: manyPrograms(parent.groups) },
    specs: await SPECS[kind as KindName](),
    channel: parent.channel,
    memoryBytes: residentBytes,
    failed: fail,
  });
  await Promise.all([returnStartGarbage(), kind === 'programs' || returnBurstGarbage()]);
}

process.on('uncaughtException', fail);
serve(process.argv.at(-1) ?? '').catch(fail);

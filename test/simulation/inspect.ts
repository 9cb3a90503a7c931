/**
 * `npm run sim -- --seed S --inspect`: plays one seed slowly enough to watch, with an inspector
 * page for each server that shows its actors, its machines and the messages between them.
 */

import type { InspectionEvent } from 'xstate';
import { startInspector } from '../../actors/inspector.ts';
import { buildPage } from '../../src/api/inspector/build-page.mjs';
import type { PageFiles } from '../../src/api/inspector/page.ts';
import { inspectorSecret } from '../../src/world/inspector-secret.ts';
import { silentLog } from '../../src/world/log/log.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import type { Onlooker } from './cluster/cluster.ts';
import type { Plan } from './cluster/plan.ts';
import { play, RunFailure } from './cluster/play.ts';

/** Port of the first page; the same as an agent's, so that one bookmark works for both. */
const PORT = 8599;
/** Time to open a page before the servers start. */
const OPENING_MS = 3_000;

type Letter = Parameters<Onlooker['delivered']>[1];

/** The page of one server; it stays the same when the server restarts. */
interface Page {
  readonly url: string;
  inspected(event: InspectionEvent): void;
  delivered(letter: Letter): void;
  close(): Promise<void>;
}

/** Plays the plan at `times` the speed of real time, then waits for Ctrl-C. Prints the result. */
export async function inspectPlan(plan: Plan, times: number): Promise<void> {
  const pages = await openPages(plan.servers);
  for (const [at, { url }] of pages.entries()) say(`s${at + 1}: ${url}`);
  // A person needs this time to open the page.
  await pause(OPENING_MS);
  const onlooker: Onlooker = {
    inspected: ({ number }, event) => pages[number - 1]?.inspected(event),
    delivered: ({ number }, letter) => pages[number - 1]?.delivered(letter),
    pace: (ms) => pause(ms / times),
  };
  try {
    const { answered, healMs } = await play(plan, { onlooker, told: say });
    say(`${answered} calls answered, whole again after ${(healMs / 1000).toFixed(1)} s`);
  } catch (error) {
    if (!(error instanceof RunFailure)) throw error;
    say(`fails: ${error.message}`);
    process.exitCode = 1;
  }
  say('the pages stay as they are; Ctrl-C ends');
  await new Promise<void>((resolve) => process.once('SIGINT', resolve));
  await Promise.all(pages.map((page) => page.close()));
}

async function openPages(servers: number): Promise<readonly Page[]> {
  const numbers = Array.from({ length: servers }, (_, at) => at);
  const urls = numbers.map((at) => ({
    name: `s${at + 1}`,
    url: `http://127.0.0.1:${PORT + at}/${inspectorSecret()}`,
  }));
  const { files } = await buildPage();
  return Promise.all(numbers.map((at) => openPage(at, files, urls.toSpliced(at, 1))));
}

async function openPage(
  at: number,
  files: PageFiles,
  neighbours: readonly { readonly name: string; readonly url: string }[],
): Promise<Page> {
  let observe: (letter: Letter) => void = () => {};
  const inspector = await startInspector({
    world: createNodeWorld(),
    log: silentLog,
    // Each restart creates a new bus; this one forwards the messages of all of them.
    bus: {
      observe: (observer) => {
        observe = observer;
        return () => {};
      },
      deadLetters: { count: 0, byRoute: new Map() },
    },
    name: `s${at + 1}`,
    pid: process.pid,
    at: { address: '127.0.0.1', port: PORT + at },
    neighbours,
    files,
  });
  return {
    url: inspector.url,
    inspected: inspector.inspect,
    delivered: (letter) => observe(letter),
    close: () => inspector.close(),
  };
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

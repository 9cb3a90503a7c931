/**
 * An operation that declares itself undisturbing must lose no new call, delay none for long, and end
 * no open connection. The callers of `calls.ts` cannot see that: they allow a minute of failures, since
 * faults go on around them. So only plays without faults use this check.
 */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { listWorkingRoutes } from '../fleets.ts';
import type { Planned } from '../operation.ts';
import { run } from '../operator.ts';
import { type Route, type Scene, storyTime, Violation } from '../scene.ts';
import { textOfRoute } from './calls.ts';

/**
 * The longest time from the beginning of a call to its answer. A sidecar in a secondary waits until its
 * new token is replicated, which a busy replicator does once a second. A rotation may delete that token
 * too, so a call can wait for two rounds, and for some round trips besides.
 */
const DELAY_MS_MAX = 3 * SECOND_MS;
/** Hosts still act on a command after it has ended, as when they replace a deleted token. */
const AFTERMATH_MS = 5 * SECOND_MS;

interface Caller {
  readonly text: string;
  /** The mean time between two calls on one route. */
  readonly pauseMs: number;
  /** Resolves with the line that the service has sent, or else with an error or ''. */
  call(scene: Scene, route: Route): Promise<string>;
}

const CALLERS: readonly Caller[] = [
  { text: 'through its port', pauseMs: 100, call: (_, { from, port }) => from.host.call(port) },
  // Calls through a port share one connection. Each of these has a handshake, which tries the certificates.
  { text: 'with "reach -stdio"', pauseMs: 700, call: callOverStdio },
];

async function callOverStdio(scene: Scene, { from, to, caller, service }: Route): Promise<string> {
  const name = `${service}.${to.datacenter.name}`;
  const { stdout, stderr } = await run(scene, from, ['reach', '-stdio', `-as=${caller}`, name]);
  return (stdout || stderr).trim();
}

/** The same plan, under this check if it is undisturbing. All must be well when it begins. */
export function withOutageCheck(scene: Scene, planned: Planned): Planned {
  return planned.isUndisturbing
    ? { ...planned, run: () => runUnderCalls(scene, planned) }
    : planned;
}

async function runUnderCalls(scene: Scene, planned: Planned): Promise<void> {
  const routes = listWorkingRoutes(scene);
  const held = await Promise.all(routes.map(({ from, port }) => from.host.hold?.(port)));
  const callers = new DenseCallers(scene, routes, planned);
  await planned.run();
  await scene.stage.pause(AFTERMATH_MS);
  const delaysMs = await callers.stop();
  for (const [at, route] of routes.entries()) {
    if ((await held[at]?.answersAgain()) === false) {
      throw outage(planned, `${textOfRoute(route)}, which was open before, has ended or hangs`);
    }
    held[at]?.close();
  }
  const slowestMs = Math.round(Math.max(0, ...delaysMs));
  scene.say(`${delaysMs.length} calls have passed meanwhile. The slowest took ${slowestMs} ms.`);
}

function outage({ text }: Planned, what: string): Violation {
  return new Violation(`There is no fault, and the operator only ${text}, but ${what}.`);
}

/** A call begins whether or not the one before has ended, so a slow call hides no failure behind it. */
class DenseCallers {
  readonly #scene: Scene;
  readonly #planned: Planned;
  /** Each resolves with the time that the call has taken. */
  readonly #calls: Promise<number>[] = [];
  #isStopped = false;

  constructor(scene: Scene, routes: readonly Route[], planned: Planned) {
    this.#scene = scene;
    this.#planned = planned;
    for (const route of routes) {
      for (const caller of CALLERS) scene.beside(this.#keepCalling(route, caller));
    }
  }

  stop(): Promise<readonly number[]> {
    this.#isStopped = true;
    return Promise.all(this.#calls);
  }

  async #keepCalling(route: Route, caller: Caller): Promise<void> {
    const scene = this.#scene;
    const random = scene.random.fork(
      `calls ${scene.played.length} of ${route.caller} ${caller.text}`,
    );
    while (!this.#isStopped) {
      const call = this.#call(route, caller);
      this.#calls.push(call);
      scene.beside(call);
      await scene.stage.pause(caller.pauseMs * random.between(0.5, 1.5));
    }
  }

  async #call(route: Route, caller: Caller): Promise<number> {
    const { stage } = this.#scene;
    const beganMs = stage.nowMs();
    const answer = await caller.call(this.#scene, route);
    const tookMs = stage.nowMs() - beganMs;
    const isRight = answer === route.to.host.name;
    if (isRight && tookMs <= DELAY_MS_MAX) return tookMs;
    const end = answer === '' ? 'fails' : `gets "${answer}"`;
    const call = `${textOfRoute(route)} ${caller.text} at ${storyTime(beganMs).trim()}`;
    throw outage(this.#planned, `${call} ${end} after ${Math.round(tookMs)} ms`);
  }
}

/**
 * Callers that run throughout. A denied call must never pass, and no call may go on failing while
 * the status is green.
 */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { callOnce } from '../calling.ts';
import { isResting } from '../fleets.ts';
import { type Route, type Scene, Violation } from '../scene.ts';
import { problemsNow } from './status.ts';

/** The time that gossip, checks and reports get to notice a fault, and replication to follow. */
export const NOTICE_MS = 60 * SECOND_MS;
const PAUSE_MS = 10 * SECOND_MS;
/** A route that was wrong is tried so often, which also finds a fault of every second call. */
const CLOSER_TRIES = 4;

export function textOfRoute({ caller, from, service, to }: Route): string {
  return `the call of ${caller} on ${from.name} to ${service} on ${to.name}`;
}

/** Makes calls, and resolves with what is wrong about them. */
export async function wrongCall(
  scene: Scene,
  route: Route,
  tries: number,
): Promise<string | undefined> {
  for (let made = 0; made < tries; made += 1) {
    const readState = () => (isResting(scene, route) ? 'closing' : route.state);
    const [state, { to }] = [readState(), route];
    const answer = await callOnce(route);
    if (readState() !== state || state === 'changing') return undefined;
    if (answer === (state === 'works' ? to.host.name : '')) continue;
    if (state === 'denied') throw new Violation(`A denied call has passed: ${textOfRoute(route)}.`);
    if (state === 'closing') return `${textOfRoute(route)} passes, although it is denied`;
    return `${textOfRoute(route)} ${answer === '' ? 'fails' : `is answered by ${answer}`}`;
  }
  return undefined;
}

export class Callers {
  readonly #scene: Scene;
  /** Since when each route has been wrong at every look, with a green status at every look. */
  #suspects = new Map<Route, number>();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** A fault goes on while this is so, until the status has noticed it or has had its time. */
  get suspectStatus(): boolean {
    return this.#suspects.size > 0;
  }

  async keepCalling(): Promise<never> {
    const scene = this.#scene;
    const random = scene.random.fork('callers');
    for (;;) {
      await scene.stage.pause(PAUSE_MS * random.between(0.5, 1.5));
      const looks = scene.routes.map(async (route) => {
        const text = await wrongCall(scene, route, this.#suspects.has(route) ? CLOSER_TRIES : 1);
        return text === undefined ? [] : [{ route, text }];
      });
      const wrong = (await Promise.all(looks)).flat();
      const isGreen = wrong.length > 0 && (await problemsNow(scene, random)).length === 0;
      this.#judge(isGreen ? wrong : []);
    }
  }

  #judge(wrong: readonly { readonly route: Route; readonly text: string }[]): void {
    const nowMs = this.#scene.stage.nowMs();
    const before = this.#suspects;
    this.#suspects = new Map(wrong.map(({ route }) => [route, before.get(route) ?? nowMs]));
    const late = wrong.find(({ route }) => nowMs - (before.get(route) ?? nowMs) > NOTICE_MS);
    if (late) throw new Violation(`The status has been green for a minute, but ${late.text}.`);
  }
}

/** A withdrawn right ends within five seconds, with its open calls, and nobody else loses a call. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { callOnce, holdCall } from '../calling.ts';
import { type Route, type Scene, Violation } from '../scene.ts';
import type { HeldCall } from '../stage.ts';
import { textOfRoute } from './calls.ts';

/** The promise: so long after its withdrawal, no use of a right works. */
export const WITHDRAWN_MS = 5 * SECOND_MS;

export interface Withdrawal {
  readonly text: string;
  /** The routes that depend on the right. */
  readonly routes: readonly Route[];
  /** Runs the command that withdraws the right, and resolves when that has reported success. */
  run(): Promise<unknown>;
}

export type OpenCalls = ReadonlyMap<Route, HeldCall>;

/** All these routes must work. */
export async function holdCalls(routes: readonly Route[]): Promise<OpenCalls> {
  const calls = routes.map(async (route) => {
    const call = await holdCall(route);
    if (call?.greeting === route.to.host.name) return [route, call] as const;
    throw new Violation(`Before any withdrawal, ${textOfRoute(route)} fails.`);
  });
  return new Map(await Promise.all(calls));
}

/**
 * Withdraws a right at any time, also during faults. Its calls are `closing`, and those that are open
 * must have ended when all has healed.
 */
export async function withdraw(scene: Scene, withdrawal: Withdrawal, open: OpenCalls) {
  const { text, routes, run } = withdrawal;
  scene.say(`The operator ${text}.`);
  for (const route of routes) route.state = 'changing';
  await run();
  for (const route of routes) {
    route.state = 'closing';
    scene.claims.set(`ended ${textOfRoute(route)}`, {
      text: `${textOfRoute(route)} has ended`,
      doubt: async () => ((await open.get(route)?.answersAgain()) ? 'it carries data' : undefined),
    });
  }
}

/**
 * Withdraws one right after the other, while the lines of the `judged` routes are up. A later withdrawal
 * could make up for an earlier one that was missed, so each gets its five seconds alone.
 */
export async function checkWithdrawals(
  scene: Scene,
  withdrawals: readonly Withdrawal[],
  judged: readonly Route[],
): Promise<void> {
  const open = await holdCalls(judged);
  const verdicts: Promise<unknown>[] = [];
  for (const withdrawal of withdrawals) {
    await withdraw(scene, withdrawal, open);
    const own = judged.filter((route) => withdrawal.routes.includes(route));
    const others = judged.filter(({ state }) => state === 'works');
    // A bystander must not even fail for a moment, as it could while the change arrives.
    await Promise.all([
      ...others.map((route) => checkNewCall(withdrawal, route)),
      scene.stage.pause(WITHDRAWN_MS),
    ]);
    // A flow of UDP that has ended says nothing, and the next withdrawal need not wait for that.
    const verdict = Promise.all(own.map((route) => checkEnded(withdrawal, route, open)));
    scene.beside(verdict);
    verdicts.push(verdict);
    await Promise.all(others.map((route) => checkOpenCall(withdrawal, route, open)));
  }
  await Promise.all(verdicts);
  for (const [route, call] of open) if (route.state === 'works') call.close();
}

async function checkEnded({ text }: Withdrawal, route: Route, open: OpenCalls): Promise<void> {
  const [isOpen, answer] = await Promise.all([open.get(route)?.answersAgain(), callOnce(route)]);
  route.state = 'denied';
  if (!isOpen && answer === '') return;
  const what = isOpen ? 'is still open' : 'passes again';
  throw new Violation(`Five seconds after the operator ${text}, ${textOfRoute(route)} ${what}.`);
}

async function checkNewCall({ text }: Withdrawal, route: Route): Promise<void> {
  if ((await callOnce(route)) === route.to.host.name || route.state !== 'works') return;
  throw new Violation(`When the operator ${text}, a bystander fails: ${textOfRoute(route)}.`);
}

async function checkOpenCall({ text }: Withdrawal, route: Route, open: OpenCalls): Promise<void> {
  // A guest's time may have ended meanwhile.
  if ((await open.get(route)?.answersAgain()) || route.state !== 'works') return;
  throw new Violation(`When the operator ${text}, a bystander is cut off: ${textOfRoute(route)}.`);
}

/** Makes the calls of a route in its form, and notes each answer for the check of the records. */

import type { Node } from './node.ts';
import { wordsAt } from './operator.ts';
import type { Route } from './scene.ts';
import type { HeldCall } from './stage.ts';

export function targetOf({ service, to }: Pick<Route, 'service' | 'to'>): string {
  return `${service}.${to.datacenter.name}`;
}

/** The caller as the records of calls name it. */
export function recordedCaller({ caller, from }: Route): string {
  return `${caller}@${from.datacenter.name}`;
}

/** Resolves with the name of the host that has answered, or with ''. */
export function callOnce(route: Route): Promise<string> {
  if (route.form !== undefined) return holdCall(route).then(closeCall);
  const { from, to, port } = route;
  const answered = from.host.call(port);
  void answered.then((answer) => noteAnswer(route, to, answer));
  return answered;
}

/** A call, and the name of the host that has answered it, or ''. */
export interface GreetedCall extends HeldCall {
  readonly greeting: string;
}

function closeCall(call: GreetedCall | undefined): string {
  call?.close();
  return call?.greeting ?? '';
}

/** Resolves with `undefined` if nothing listens, or if the stage cannot hold a call. */
export async function holdCall(route: Route): Promise<GreetedCall | undefined> {
  const { to } = route;
  const call = await openCall(route)?.catch(() => undefined);
  if (call === undefined) return undefined;
  const greeting = await call.readGreeting();
  noteAnswer(route, to, greeting);
  return { ...call, greeting };
}

function openCall(route: Route): Promise<HeldCall> | undefined {
  const { form, from, port, state, caller, token } = route;
  const { host } = from;
  const target = targetOf(route);
  if (form === 'udp') return host.holdUdp?.(port);
  if (form === 'device') return host.hold?.(port, target);
  if (form === 'token')
    return host.holdStdio?.(wordsAt(from, ['reach', '-stdio', `-as=${caller}`, target]), token);
  // A laptop closes its port when the session ends. Only a new command shows whether that is back.
  if (form === 'laptop' && state !== 'works') return host.holdStdio?.(['reach', '-stdio', target]);
  return host.hold?.(port);
}

function noteAnswer(route: Route, to: Node, answer: string): void {
  if (answer === to.host.name) to.noteAnswer(recordedCaller(route), route.service);
}

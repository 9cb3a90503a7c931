/** Binds the chart `proxy-login`, and lets the dials of a process ask it. */

import { proxyLoginMachine } from '../../machines/gateway/proxy-login.ts';
import type { Post } from '../../machines/routes.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import type { ProxyLogin, World } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { answer } from '../replies.ts';

const ANSWER_LIMIT = { timeoutMs: 5 * SECOND_MS };

/** The actor, or none: without a proxy no request asks it. */
export function proxyLoginSpecs(proxies: World['proxies']): readonly ChildSpec[] {
  if (!proxies?.https && !proxies?.http) return [];
  const logic = proxyLoginMachine.provide({
    actions: { answer: (_, { reply, refusal }) => answer(reply, refusal) },
  });
  return [child('proxy-login', logic)];
}

/** The login of a process that runs the actor. */
export function proxyLoginBy(post: Post<'proxy-dial'>): ProxyLogin {
  return {
    findRefusal: () => post.ask('proxy-login', { type: 'proxy-login.wanted' }, ANSWER_LIMIT),
    reportAccepted: () => post.send('proxy-login', { type: 'proxy-login.accepted' }),
    reportRefused: (refusal) => post.send('proxy-login', { type: 'proxy-login.refused', refusal }),
  };
}

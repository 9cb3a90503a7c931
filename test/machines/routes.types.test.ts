import { expectTypeOf, it } from 'vitest';
import type { AnswerTo, Message, Question } from '../../machines/messages.ts';
import type { Post, Receivers, Routed } from '../../machines/routes.ts';

it('a post accepts the messages of the route table, and no others', () => {
  const post: Post<'process'> = { send: () => {}, ask: () => Promise.reject(new Error('none')) };
  post.send('reload', { type: 'reload.requested', signal: 'SIGHUP' });
  // @ts-expect-error no actor accepts that signal
  post.send('reload', { type: 'reload.requested', signal: 'SIGUSR1' });
  // @ts-expect-error the process has no route to raft
  post.send('raft', { type: 'reload.requested', signal: 'SIGHUP' });
  // @ts-expect-error the process may not send this message to the agent
  post.send('agent', { type: 'leadership.gained' });
  expectTypeOf<Receivers<'process'>>().toEqualTypeOf<'agent' | 'reload' | 'own-gateway'>();
  expectTypeOf<Routed<'process', 'agent'>>().toEqualTypeOf<'shutdown.requested'>();
  expectTypeOf<Routed<'process', 'reload'>>().toEqualTypeOf<'reload.requested'>();
  expectTypeOf<AnswerTo<'members.leave'>>().toEqualTypeOf<null>();
  expectTypeOf<keyof Question<'user-event.fire'>>().toEqualTypeOf<
    'type' | 'name' | 'payload' | 'coalesce'
  >();
  expectTypeOf<Message<'reload.requested'>['signal']>().toEqualTypeOf<'SIGHUP'>();
});

import { expect, test } from 'vitest';
import {
  type ProxyLoginContext,
  type ProxyLoginEvent,
  proxyLoginMachine,
} from '../../../machines/gateway/proxy-login.ts';
import { paramsOf } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';
import { UNHEARD } from '../../support/replies.ts';

const events: readonly ProxyLoginEvent[] = [
  { type: 'proxy-login.wanted', reply: UNHEARD },
  { type: 'proxy-login.accepted' },
  { type: 'proxy-login.refused', refusal: '407' },
];

test('each dial gets an answer, and none may send the login during a pause', () => {
  modelTest(proxyLoginMachine, {
    events,
    key: ({ refusals }: ProxyLoginContext) => Math.min(refusals, 2),
    invariant: (step) => {
      const { before, event, snapshot } = step;
      const answers = paramsOf<{ refusal: string | null }>(step, 'answer');
      const due = before.matches('pausing') ? '407' : null;
      expect(answers.map(({ refusal }) => refusal)).toEqual(
        event.type === 'proxy-login.wanted' ? [due] : [],
      );
      if (event.type === 'proxy-login.refused') expect(snapshot.matches('pausing')).toBe(true);
      if (event.type === 'proxy-login.accepted') expect(snapshot.context.refusals).toBe(0);
    },
  });
});

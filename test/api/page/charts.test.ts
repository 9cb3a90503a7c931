import { expect, it } from 'vitest';
import { connectionMachine } from '../../../src/api/page/app/charts/connection.ts';
import { loginMachine } from '../../../src/api/page/app/charts/login.ts';
import { modelTest } from '../../support/model-test.ts';

it('the connection has one stream at most, and is lost until a stream speaks', () => {
  const types = ['watches.changed', 'stream.spoke', 'stream.ended', 'retry.asked'];
  modelTest(connectionMachine, {
    events: [...types, 'page.hidden', 'page.shown'].map((type) => ({ type })),
    key: ({ failures }) => Math.min(failures, 3),
    invariant({ before, event, snapshot }) {
      expect(Object.keys(snapshot.children)).toHaveLength(snapshot.matches('open') ? 1 : 0);
      if (snapshot.matches('lost')) expect(snapshot.context.failures).toBeGreaterThan(0);
      if (snapshot.context.failures < before.context.failures)
        expect(event.type).toBe('stream.spoke');
      if (before.matches('paused'))
        expect(snapshot.matches('open')).toBe(event.type === 'page.shown');
    },
  });
});

it('the token changes only when a new one is accepted, or when it is refused or given up', () => {
  const events = [
    { type: 'token.entered', secret: 'pasted' },
    { type: 'code.received', code: 'later' },
    { type: 'code.exchanged', secret: 'exchanged' },
    { type: 'code.refused', problem: 'used' },
    { type: 'token.accepted' },
    { type: 'token.refused', problem: 'unknown' },
    { type: 'token.doubted' },
    { type: 'logout.asked' },
  ];
  modelTest(loginMachine, {
    inputs: [true, false].flatMap((acls) =>
      ['', 'code'].flatMap((code) => ['', 'stored'].map((stored) => ({ acls, code, stored }))),
    ),
    events,
    key: ({ secret, candidate }) => [secret, candidate],
    invariant({ before, event, snapshot }) {
      const { secret, candidate } = before.context;
      const isChecking = before.matches('checking');
      const isGivenUp =
        (event.type === 'logout.asked' && !before.matches('exchanging')) ||
        (event.type === 'token.refused' && isChecking && candidate === secret);
      const isAccepted = event.type === 'token.accepted' && isChecking;
      expect(snapshot.context.secret).toBe(isGivenUp ? '' : isAccepted ? candidate : secret);
      if (snapshot.matches('unneeded')) expect(snapshot.context.secret).toBe('');
      if (snapshot.matches('loggedIn')) expect(snapshot.context.secret).not.toBe('');
    },
  });
});

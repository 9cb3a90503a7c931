import { expect, it } from 'vitest';
import { ClientSignal } from '../../../../src/api/http/http1/client-signal.ts';

it('requests of a client share one signal as long as they leave no listener on it', () => {
  const client = new ClientSignal();
  const first = client.signal;
  const listener = () => {};
  first.addEventListener('abort', listener);
  first.removeEventListener('abort', listener);
  client.answered();
  expect(client.signal).toBe(first);
  first.addEventListener('abort', listener);
  client.answered();
  expect(client.signal).not.toBe(first);
  client.abort(new Error('gone'));
  expect([first.aborted, client.signal.aborted]).toEqual([false, true]);
});

it('the signal is already aborted when the client has disconnected before', () => {
  const client = new ClientSignal();
  client.abort(new Error('gone'));
  expect(client.signal.reason).toEqual(new Error('gone'));
});

it('calls the functions that still listen at the disconnect, and later ones at once', () => {
  const client = new ClientSignal();
  const calls: string[] = [];
  const cancel = client.listen(() => calls.push('cancelled'));
  client.listen(() => calls.push('first'));
  client.listen(() => calls.push('second'));
  cancel();
  client.abort(new Error('gone'));
  client.listen(() => calls.push('late'))();
  expect(calls).toEqual(['first', 'second', 'late']);
});

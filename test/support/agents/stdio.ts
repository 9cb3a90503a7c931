/** The standard input and output of a simulated `reach -stdio`. */

import type { Terminal } from '../../../src/cli/command.ts';
import { soon } from '../../../src/world/microtask.ts';
import type { StandardStream } from '../../../src/world/stream-types.ts';

/** The same terminal with a stream whose input is empty, as `/dev/null` is. */
export function withEmptyStream<Given extends Terminal>(terminal: Given): Given {
  const openStream: Terminal['openStream'] = () => ({
    isTerminal: false,
    ignoresHangUp: false,
    listen: ({ end }) => soon(end),
    write(chunk) {
      terminal.out(Buffer.from(chunk).toString());
      return true;
    },
    pause: () => {},
    resume: () => {},
    end: async () => {},
  });
  return { ...terminal, openStream };
}

/** A stream whose input stays open, as that of an ssh session does. `attach` gives it to a terminal. */
export function openStream() {
  let input: Parameters<StandardStream['listen']>[0] | undefined;
  let wake = (_: true): void => {};
  let output = '';
  const stream: StandardStream = {
    isTerminal: false,
    ignoresHangUp: false,
    listen(listener) {
      input = listener;
    },
    write(chunk) {
      output += Buffer.from(chunk).toString();
      wake(true);
      return true;
    },
    pause: () => {},
    resume: () => {},
    end: async () => {},
  };
  return {
    attach: <Given extends Terminal>(terminal: Given): Given => ({
      ...terminal,
      openStream: () => stream,
    }),
    output: () => output,
    nextOutput: () => new Promise<true>((resolve) => (wake = resolve)),
    type: (chunk: Uint8Array) => input?.data(chunk),
    end: () => input?.end(),
  };
}

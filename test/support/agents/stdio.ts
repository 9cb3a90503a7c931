/** The standard input and output of a simulated `reach -stdio`. */

import type { Terminal } from '../../../src/cli/command.ts';
import { soon } from '../../../src/world/microtask.ts';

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

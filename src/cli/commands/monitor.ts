/** `monitor`: streams the log of a running agent until either side ends. */

import { textOf } from '../../base/errors/text.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, withAgentApi } from '../agent-api.ts';
import { type Colour, tinted } from '../colours.ts';
import { type Command, CommandError, type Terminal } from '../command.ts';

const LEVEL_COLOURS: Readonly<Record<string, Colour>> = { '[WARN]': 'yellow', '[ERROR]': 'red' };

/** `onInterrupt`: calls `stop` at an interrupt. */
export function monitorCommand(disk: Disk, onInterrupt: (stop: () => void) => void): Command {
  return {
    path: ['monitor'],
    does: 'reads',
    everyday: { to: 'Follow the log of the running node' },
    synonyms: ['logs', 'log', 'tail', 'follow'],
    json: 'writes a log',
    synopsis: 'Shows what a running agent logs, as it happens',
    group: 'Operate',
    examples: ['-log-level=debug'],
    parameters: '',
    flags: [
      ...AGENT_FLAGS,
      {
        name: 'log-level',
        kind: 'string',
        help: 'Lowest level to show: trace, debug, info, warn or err.',
        fallback: 'INFO',
      },
      { name: 'log-json', kind: 'bool', help: 'Write the log as JSON lines.' },
    ],
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const level = encodeURIComponent(flags.string('log-level') ?? 'INFO');
      const json = flags.bool('log-json') ? '&logjson' : '';
      const stop = new AbortController();
      onInterrupt(() => stop.abort(new Error('interrupted')));
      // A piece may end within a character.
      const decoder = new TextDecoder();
      const show = async (chunk: Uint8Array): Promise<void> =>
        terminal.out(withLevelColours(terminal, decoder.decode(chunk, { stream: true })));
      try {
        await api.download(`/v1/agent/monitor?loglevel=${level}${json}`, show, stop.signal);
        terminal.err('Monitor ended by the agent\n');
        return 1;
      } catch (error) {
        if (stop.signal.aborted) return 0;
        throw new CommandError(`Error starting monitor: ${textOf(error)}`, { cause: error });
      }
    }),
  };
}

function withLevelColours(terminal: Terminal, lines: string): string {
  return lines.replace(/\[(?:WARN|ERROR)\]/g, (level) =>
    tinted(terminal, LEVEL_COLOURS[level] ?? 'red', level),
  );
}

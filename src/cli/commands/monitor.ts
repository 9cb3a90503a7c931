/** `monitor`: streams the log of a running agent until either side ends. */

import { textOf } from '../../base/errors/text.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS } from '../agent-api.ts';
import { type Colour, tinted } from '../colours.ts';
import { type Command, CommandError, type Terminal } from '../command.ts';
import { SITE_FLAG, serverFlag, withAgentOrSite } from '../in-site.ts';

const LEVEL_COLOURS: Readonly<Record<string, Colour>> = { '[WARN]': 'yellow', '[ERROR]': 'red' };

/** Follows the log of an agent. `onInterrupt` registers the function that ends the command at Ctrl-C. */
export function monitorCommand(disk: Disk, onInterrupt: (stop: () => void) => void): Command {
  return {
    path: ['monitor'],
    does: 'reads',
    everyday: { to: 'Follow the log of the running node' },
    synonyms: ['logs', 'log', 'tail', 'follow'],
    json: 'writes a log',
    synopsis: 'Shows what a running agent logs, as it happens',
    group: 'Operate',
    explanation: `
With -datacenter, it shows the log of a server of that untrusted site. Lines
then arrive once a second, and those beyond 32 KiB a second are left out.`,
    examples: ['-log-level=debug', '-datacenter=shop'],
    parameters: '',
    flagOfStrays: SITE_FLAG.name,
    flags: [
      ...AGENT_FLAGS,
      SITE_FLAG,
      serverFlag('its leader'),
      {
        name: 'log-level',
        kind: 'string',
        help: 'Lowest level to show: trace, debug, info, warn or err.',
        fallback: 'INFO',
      },
      { name: 'log-json', kind: 'bool', help: 'Write the log as JSON lines.' },
    ],
    run: withAgentOrSite(disk, async (api, flags, terminal) => {
      const level = encodeURIComponent(flags.string('log-level') ?? 'INFO');
      const json = flags.bool('log-json') ? '&logjson' : '';
      const stop = new AbortController();
      onInterrupt(() => stop.abort(new Error('interrupted')));
      // A piece may end within a character.
      const decoder = new TextDecoder();
      let doing = 'starting monitor';
      const show = async (chunk: Uint8Array): Promise<void> => {
        if (api.datacenter !== undefined) doing = 'following the log';
        terminal.out(withLevelColours(terminal, decoder.decode(chunk, { stream: true })));
      };
      try {
        await api.download(`/v1/agent/monitor?loglevel=${level}${json}`, show, stop.signal);
        terminal.err('Monitor ended by the agent\n');
        return 1;
      } catch (error) {
        if (stop.signal.aborted) return 0;
        throw new CommandError(`Error ${doing}: ${textOf(error)}`, { cause: error });
      }
    }),
  };
}

function withLevelColours(terminal: Terminal, lines: string): string {
  return lines.replace(/\[(?:WARN|ERROR)\]/g, (level) =>
    tinted(terminal, LEVEL_COLOURS[level] ?? 'red', level),
  );
}

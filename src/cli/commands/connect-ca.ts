/** `connect ca get-config` and `connect ca set-config`, with Consul's texts. */

import { fileErrorText } from '../../base/errors/file.ts';
import { textOf } from '../../base/errors/text.ts';
import { textOfFile } from '../../base/text/file.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, attempt, DATACENTER_FLAGS, withAgentApi } from '../agent-api.ts';
import { difference } from '../changes.ts';
import { type Change, type Command, CommandError, UsageError } from '../command.ts';
import { judged, look } from '../look.ts';

const CONFIGURATION = '/v1/connect/ca/configuration';

export function connectCaCommands(disk: Disk): readonly Command[] {
  const flags = [...AGENT_FLAGS, ...DATACENTER_FLAGS];
  return [
    {
      path: ['connect', 'ca', 'get-config'],
      does: 'reads secrets',
      json: 'prints nothing but JSON',
      synopsis: 'Prints the configuration of the certificate authority',
      group: 'Services',
      examples: [''],
      parameters: '',
      flags,
      run: withAgentApi(disk, async (api, _flags, terminal) => {
        const body = await attempt('Error querying CA configuration', () =>
          api.send('GET /v1/connect/ca/configuration'),
        );
        const { ForceWithoutCrossSigning, ...config } = JSON.parse(body.toString('utf8'));
        const shown = ForceWithoutCrossSigning ? { ForceWithoutCrossSigning, ...config } : config;
        terminal.out(`${JSON.stringify(shown, null, '\t')}\n`);
        return 0;
      }),
    },
    {
      path: ['connect', 'ca', 'set-config'],
      does: 'sets',
      undo: {
        by: 'connect ca set-config',
        how: 'with the earlier settings, but a replaced root does not return',
      },
      synopsis: 'Changes the configuration of the certificate authority; may replace its root',
      examples: ['-config-file=ca.json'],
      parameters: '',
      flags: [
        ...flags,
        { name: 'config-file', kind: 'string', help: 'JSON file to read.' },
        {
          name: 'force-without-cross-signing',
          kind: 'bool',
          help: 'Replace the root even if the old one cannot sign it: connections may fail.',
        },
      ],
      run: withAgentApi(disk, async (api, given, terminal) => {
        const path = given.string('config-file') ?? '';
        if (path === '') throw new UsageError('The -config-file flag is required');
        const read = await readConfig(disk, path);
        const config = given.bool('force-without-cross-signing')
          ? JSON.stringify({ ...JSON.parse(read), ForceWithoutCrossSigning: true })
          : read;
        const before = await look(api, CONFIGURATION);
        await attempt('Error setting CA configuration', () =>
          api.send('PUT /v1/connect/ca/configuration', {}, config),
        );
        terminal.out('Configuration updated!\n');
        const after = await look(api, CONFIGURATION);
        return judged(before, (old) =>
          judged(after, (now = {}) => withoutSecrets(difference(old, now))),
        );
      }),
    },
  ];
}

/** The settings of a provider may hold its private key or its token. */
function withoutSecrets(change: Change): Change {
  const { replaced } = change;
  if (replaced === undefined || !('Config' in replaced)) return change;
  const settings = Object.entries(replaced['Config'] ?? {});
  const open = settings.filter(([name]) => !/^(private_?key|token|auth_?method)$/i.test(name));
  return { ...change, replaced: { ...replaced, Config: Object.fromEntries(open) } };
}

/** Reads a JSON file and checks it before it is sent. */
async function readConfig(disk: Disk, path: string): Promise<string> {
  const bytes = await disk.readFile(path).catch((cause: unknown) => {
    const text = `Error reading config file: ${fileErrorText('open', path, cause)}`;
    throw new CommandError(text, { cause });
  });
  const read = textOfFile(bytes);
  if (!read.ok)
    throw new CommandError(
      `Error reading config file: ${path} is neither UTF-8 nor UTF-16, at line ${read.line}`,
    );
  const { text } = read;
  try {
    JSON.parse(text);
    return text;
  } catch (cause) {
    throw new CommandError(`Error parsing config file: ${textOf(cause)}`, { cause });
  }
}

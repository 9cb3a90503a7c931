/** `version` and `keygen`: commands that need no agent. */

import { CONSUL_VERSION, MOBIUS_COMMIT, MOBIUS_VERSION, PROTOCOL } from '../../base/version.ts';
import type { Random } from '../../world/world.ts';
import type { Command } from '../command.ts';
import { jsonForm, wantsJson } from '../json-output.ts';

const GOSSIP_KEY_BYTES = 32;

/** Commands that only need random numbers and compiled-in data. */
export function localCommands(random: Random): readonly Command[] {
  return [
    {
      path: ['version'],
      does: 'reads',
      synopsis: 'Prints the version',
      group: 'Start',
      examples: [''],
      parameters: '',
      flags: [],
      json: jsonForm('One object.', {
        Mobius: 'The release of mobius.',
        Revision: 'The commit that it was built from.',
        Version: 'The version of Consul that it speaks.',
        Prerelease: 'Always empty.',
        RPC: 'The Default, Min and Max versions of the protocol.',
      }),
      run: async (flags, terminal) => {
        terminal.out(wantsJson(flags) ? versionJson() : versionText());
        return 0;
      },
    },
    {
      path: ['keygen'],
      does: 'acts',
      undo: { needless: 'it only prints a key' },
      json: 'prints one value',
      synopsis: 'Generates a key for gossip encryption',
      group: 'Security',
      examples: [''],
      parameters: '',
      flags: [],
      run: async (_flags, terminal) => {
        const key = Buffer.from(random.bytes(GOSSIP_KEY_BYTES)).toString('base64');
        terminal.out(`${key}\n`);
        return 0;
      },
    },
  ];
}

function versionText(): string {
  return (
    `mobius v${MOBIUS_VERSION}\n` +
    (MOBIUS_COMMIT === '' ? '' : `Revision ${MOBIUS_COMMIT}\n`) +
    `Speaks as Consul v${CONSUL_VERSION}\n` +
    `Protocol ${PROTOCOL.spoken} spoken by default, understands ${PROTOCOL.min} to ` +
    `${PROTOCOL.max} (agent will automatically use protocol >2 when speaking to compatible agents)\n`
  );
}

function versionJson(): string {
  return `${JSON.stringify(
    {
      Version: CONSUL_VERSION,
      Revision: MOBIUS_COMMIT,
      Prerelease: '',
      RPC: { Default: PROTOCOL.spoken, Min: PROTOCOL.min, Max: PROTOCOL.max },
      Mobius: MOBIUS_VERSION,
    },
    undefined,
    3,
  )}\n`;
}

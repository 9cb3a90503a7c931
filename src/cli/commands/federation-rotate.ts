/** `federation rotate`. */

import type { FlagSpec } from '../../config/flag-syntax.ts';
import type { Part } from '../../federation/secrets/shared-secrets.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, withAgentApi } from '../agent-api.ts';
import { type Command, UsageError } from '../command.ts';
import { OUTCOME, withOutcome } from '../federation-change/outcome.ts';
import { rotate } from '../federation-change/rotate.ts';
import { PLAN, YES } from './federation-change.ts';

const PART_FLAGS: readonly (FlagSpec & { readonly name: Part })[] = [
  { name: 'gossip-key', kind: 'bool', help: 'Replace the gossip key.' },
  { name: 'tokens', kind: 'bool', help: 'Replace the tokens that `start` manages.' },
  { name: 'agent-ca', kind: 'bool', help: 'Replace the certificate authorities of the agents.' },
  { name: 'mesh-ca', kind: 'bool', help: 'Replace the root certificate of the mesh.' },
];

export function federationRotateCommand({ disk, clock }: World): Command {
  return {
    path: ['federation', 'rotate'],
    does: 'acts',
    undo: { never: 'the replaced secrets stay invalid' },
    synonyms: ['rekey'],
    synopsis: 'Replaces the gossip key, the tokens and the certificate authorities',
    explanation: `
Prints its plan and asks. Nothing is restarted. A member that is off fetches
the new secrets when it returns.

Without flags it replaces all, the management token too. With datacenters, it
replaces only their tokens and the certificate authorities of their agents.`,
    examples: ['-plan', '-yes', '-gossip-key', '-tokens west'],
    parameters: '[DATACENTER...]',
    argumentKind: 'several',
    flags: [...PART_FLAGS, PLAN, YES, ...AGENT_FLAGS],
    json: OUTCOME,
    run: (flags, terminal) => {
      const stray = flags.rest.find((word) => !/^\w[\w-]*$/.test(word));
      if (stray !== undefined)
        throw new UsageError(`${JSON.stringify(stray)} is not the name of a datacenter.`);
      const parts = PART_FLAGS.map(({ name }) => name).filter((name) => flags.bool(name));
      const off = PART_FLAGS.find(({ name }) => flags.has(name));
      if (parts.length === 0 && off !== undefined)
        throw new UsageError('Name the parts to replace, not those to keep.');
      return withAgentApi(disk, (api) =>
        withOutcome(flags, terminal, async (noting) => {
          await rotate({ api, clock, disk, flags, ...noting }, { parts, datacenters: flags.rest });
          return 0;
        }),
      )(flags, terminal);
    },
  };
}

/** `federation status`: whether all datacenters reach each other, and what is wrong if not. */

import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { NO_PATH_TO_DATACENTER } from '../../rpc/errors.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import { pause } from '../../world/pause.ts';
import type { Clock, World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, usingAgent } from '../agent-api.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { type ShownStatus, statusText } from '../federation-status-text.ts';
import { jsonForm, wantsJson } from '../json-output.ts';
import { look } from '../look.ts';
import { UnknownDatacenterError } from '../refusal-words.ts';
import type { ShownOverview } from '../status-text.ts';

const PATH = '/v1/federation/status';
const COULD_NOT = 'Error reading the status of the federation';
const NOT_WELL = 2;
const WAIT_SECONDS = 60;

const STATUS = jsonForm('One object; with -watch, one line for each change.', {
  Healthy: 'Whether nothing is wrong. Warnings do not count.',
  Summary: 'The first sentence of the text.',
  Datacenter: 'The datacenter that was asked.',
  Time: 'The time there, in RFC 3339.',
  Primary: 'The primary datacenter.',
  Findings: 'All that is wrong, the worst first, with causes and remedies.',
  Warnings: 'The warnings, in the form of the findings.',
  Datacenters: 'The servers, gateways, links and replication of each datacenter.',
});

export function federationStatusCommand({ disk, clock }: Pick<World, 'disk' | 'clock'>): Command {
  return {
    path: ['federation', 'status'],
    does: 'reads',
    twin: { name: 'status', which: 'also covers nodes and services' },
    synopsis: 'Shows whether all datacenters reach each other; exits with 2 if something is wrong',
    group: 'Federation',
    explanation: `
Shows the servers, gateways, links, replication and certificates of each
datacenter. Faults come first, the worst at the top, each with what to do.
Warnings come last: they say what the next fault would break.

The token needs operator = "read"; a user who can read the data directory of a
node of "start" needs none. To find where a broken link fails, run "mobius
federation explain FROM TO". `,
    examples: ['', '-watch', '-json -datacenter=west'],
    parameters: '',
    flags: [
      ...AGENT_FLAGS,
      { name: 'datacenter', kind: 'string', help: 'Show what this datacenter sees.' },
      { name: 'strict', kind: 'bool', help: 'Exit with 2 also if there is a warning.' },
      { name: 'watch', kind: 'bool', help: 'Print the status again after each change.' },
    ],
    json: STATUS,
    run: (flags, terminal) => {
      if (flags.rest.length > 0) throw new UsageError('This command takes no arguments.');
      return usingAgent({ flags, terminal, disk }, async (api) => {
        const first = await attempt(COULD_NOT, () => read(api));
        await print(api, first.status, flags, terminal);
        if (flags.bool('watch')) await watch({ api, clock, flags, terminal }, first.index);
        const { Healthy, Warnings = [] } = first.status;
        return Healthy && !(flags.bool('strict') && Warnings.length > 0) ? 0 : NOT_WELL;
      });
    },
  };
}

async function read(api: AgentApi, known?: string) {
  const query = known === undefined ? {} : { index: known, wait: `${WAIT_SECONDS}s` };
  const timeoutMs = 2 * WAIT_SECONDS * SECOND_MS;
  const { status, headers, body } = await api.ask({ method: 'GET', path: PATH, query, timeoutMs });
  const text = body.toString('utf8');
  if (status === 404) throw new Error('this agent is Consul. Ask one of mobius');
  if (status === 501) throw new Error(text.trim());
  if (status !== 200 && text.trim().endsWith(NO_PATH_TO_DATACENTER)) {
    throw new UnknownDatacenterError();
  }
  if (status !== 200) throw new UnexpectedStatusError(status, text);
  return { status: JSON.parse(text) as ShownStatus, index: String(headers['x-consul-index']) };
}

async function print(api: AgentApi, status: ShownStatus, flags: Flags, terminal: Terminal) {
  const watching = flags.bool('watch');
  if (wantsJson(flags)) {
    terminal.out(`${JSON.stringify(status, null, watching ? 0 : 2)}\n`);
    return;
  }
  const text = statusText(status, terminal, await readAccepted(api, status));
  terminal.out(watching ? `==> ${status.Time}\n${text}\n\n` : `${text}\n`);
}

/** Only the overview knows what is accepted. It is not asked during a fault, which could delay it. */
async function readAccepted(api: AgentApi, { Healthy, Warnings = [] }: ShownStatus) {
  if (!Healthy || Warnings.length === 0) return new Set<string>();
  const seen = await look<Partial<ShownOverview> | null>(api, '/v1/overview');
  const accepted = 'found' in seen ? seen.found?.Accepted : undefined;
  return new Set(accepted?.map(({ Digest, Cause }) => Digest || Cause));
}

interface Watching {
  readonly api: AgentApi;
  readonly clock: Clock;
  readonly flags: Flags;
  readonly terminal: Terminal;
}

/** Outlasts a restart of the agent. Ends only if the token is refused. */
async function watch({ api, clock, flags, terminal }: Watching, first: string): Promise<never> {
  let known: string | undefined = first;
  for (;;) {
    try {
      const { status, index } = await read(api, known);
      if (index !== known) await print(api, status, flags, terminal);
      known = index;
    } catch (error) {
      const text = `${COULD_NOT}: ${textOf(error)}`;
      const refused = error instanceof UnexpectedStatusError && error.status === 403;
      if (refused) throw new CommandError(text, { cause: error });
      if (known !== undefined) terminal.err(`${text}. Trying again.\n`);
      known = undefined;
      await pause(clock, SECOND_MS);
    }
  }
}

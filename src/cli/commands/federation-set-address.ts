/** `federation set-address`: tells this datacenter where another one has moved to. */

import { textOf } from '../../base/errors/text.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { SECOND_MS } from '../../base/time.ts';
import { pause } from '../../world/pause.ts';
import type { Clock, World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, withAgentApi } from '../agent-api.ts';
import { type Command, CommandError, UsageError } from '../command.ts';
import type { ShownStatus } from '../federation-status-text.ts';
import { jsonForm, printJson, proseTerminal, wantsJson } from '../json-output.ts';

const WAIT_SECONDS = 60;
const ANSWER_MS = 5 * SECOND_MS;

const RESULT = jsonForm('One object, once the address is stored.', {
  From: 'The datacenter that has stored the address.',
  To: 'The datacenter that has moved.',
  Address: 'The new address of its gateway.',
  Reaches: 'Whether it has answered within the minute.',
});

export function federationAddressCommand({ disk, clock }: Pick<World, 'disk' | 'clock'>): Command {
  return {
    path: ['federation', 'set-address'],
    does: 'acts',
    undo: { by: 'federation set-address', how: 'with the earlier address' },
    synopsis: 'Tells this datacenter the new address of another one, if both have moved',
    explanation: `
Datacenters learn new addresses from each other, unless both move while they
are apart. Run this in the secondary, with the primary and its new
-wan-address. It waits up to a minute for an answer from there. No restart is
needed, and the other side learns the new address of this one by itself.

The token needs operator = "write".`,
    examples: ['east east.example.com:8443'],
    parameters: 'DATACENTER HOST:PORT',
    argumentKind: 'several',
    flags: AGENT_FLAGS,
    json: RESULT,
    run: (flags, terminal) => {
      const [given, address, more] = flags.rest;
      if (given === undefined || address === undefined || more !== undefined) {
        throw new UsageError('This command takes a datacenter, and the address of its gateway.');
      }
      const name = given.toLowerCase();
      return withAgentApi(disk, async (api) => {
        await attempt('Error setting the address', () => store(api, clock, name, address));
        const from = await attempt('Error reading the status', () => untilUp(api, clock, name));
        const result = { From: from.name, To: name, Address: address, Reaches: from.reaches };
        if (wantsJson(flags)) printJson(terminal, RESULT, result);
        if (!from.reaches) {
          const explain = inSentence(mobius('federation explain', {}, from.name, name));
          throw new CommandError(
            `The address is stored, but ${name} has not answered within ${WAIT_SECONDS} s. Run ${explain}.`,
          );
        }
        proseTerminal(flags, terminal).out(`${from.name} reaches ${name} again.\n`);
        return 0;
      })(flags, terminal);
    },
  };
}

/** The servers refuse while the link counts as up, which it does for some seconds after a move. */
async function store(api: AgentApi, clock: Clock, name: string, address: string) {
  const endMs = clock.monotonic() + WAIT_SECONDS * SECOND_MS;
  for (;;) {
    try {
      return await api.send('PUT /v1/operator/federation/address', { name, address });
    } catch (error) {
      const mayPass = textOf(error).includes(`reaches ${name} already`);
      if (!mayPass || clock.monotonic() > endMs || (await answers(api, name))) throw error;
    }
    await pause(clock, SECOND_MS);
  }
}

function answers(api: AgentApi, dc: string): Promise<boolean> {
  const asked = { path: '/v1/status/leader', query: { dc }, timeoutMs: ANSWER_MS };
  return api.ask({ method: 'GET', ...asked }).then(
    ({ status }) => status === 200,
    () => false,
  );
}

async function untilUp(api: AgentApi, clock: Clock, to: string) {
  const endMs = clock.monotonic() + WAIT_SECONDS * SECOND_MS;
  for (;;) {
    const body = await api.send('GET /v1/federation/status');
    const { Datacenter: name, Datacenters } = JSON.parse(body.toString('utf8')) as ShownStatus;
    const link = Datacenters.find(({ Name }) => Name === name)?.Links.find(({ To }) => To === to);
    // If the sites cannot be listed, the next round asks again.
    const sites = link
      ? []
      : await api.read('GET /v1/operator/federation/sites').catch(() => undefined);
    const isLinked = sites?.some(({ Hub, State }) => Hub === to && State === 'online');
    // A link is also degraded on its way down.
    const reaches =
      isLinked || link?.State === 'up' || (link?.State === 'degraded' && (await answers(api, to)));
    if (reaches || clock.monotonic() > endMs) return { name, reaches };
    await pause(clock, SECOND_MS);
  }
}

/** What the commands about the agent's own sidecars share. */

import type { Flags } from '../config/flag-syntax.ts';
import { UnexpectedStatusError } from '../wire/http/client.ts';
import type { Disk } from '../world/world.ts';
import { type AgentApi, usingAgent } from './agent-api.ts';
import { type Command, CommandError, type Terminal } from './command.ts';

/** Runs `work` with the rights of the host, unless a token is named. A text is its output. */
export function asHost(
  disk: Disk,
  work: (api: AgentApi, flags: Flags, terminal: Terminal) => Promise<string | number>,
): Command['run'] {
  return (flags, terminal) =>
    usingAgent({ flags, terminal, disk, token: 'host' }, async (api) => {
      const result = await work(api, flags, terminal).catch(plain);
      if (typeof result === 'number') return result;
      terminal.out(`${result}\n`);
      return 0;
    });
}

/** The refusals of these routes are whole sentences. */
function plain(cause: unknown): never {
  if (!(cause instanceof UnexpectedStatusError)) throw cause;
  const isUnknown = cause.status === 404 && cause.body === '';
  const text = isUnknown
    ? 'The agent runs Consul or an earlier release, which lacks this command.'
    : cause.body.replace(/^(rpc error making call: )+/, '');
  throw new CommandError(text, { cause });
}

export async function sidecarsOf(api: AgentApi, kind: 'expose' | 'reach') {
  const all = (await api.read('GET /v1/agent/sidecars')) ?? [];
  return all.filter(({ Kind }) => Kind === kind).sort((a, b) => a.Port - b.Port);
}

/** Reads `NAME` or `NAME.DATACENTER`. */
export function calledName(text: string) {
  const [, Service = text, Datacenter = ''] = /^([^.]+)\.([^.]+)$/.exec(text) ?? [];
  return { Service, Datacenter };
}

export function targetText({ Service, Datacenter }: ReturnType<typeof calledName>): string {
  return Datacenter === '' ? Service : `${Service}.${Datacenter}`;
}

/** Agents leave out of a list what the token may not read, and do not say so. The commands do. */

import type { AgentApi } from './agent-api.ts';
import type { Terminal } from './command.ts';

export type Listed = 'node' | 'service' | 'intention' | 'key';

const AUTHORIZE = '/v1/internal/acl/authorize';

/**
 * For an empty list: warns if the token may not read all that begins with `prefix`, and returns
 * whether it has warned. Whether anything is there, such a token must not learn.
 */
export async function warnIfHidden(
  api: AgentApi,
  terminal: Terminal,
  listed: readonly Listed[],
  prefix = '',
): Promise<boolean> {
  if (!api.mayBeFiltered()) return false;
  const hidden = await unreadable(api, listed, prefix);
  if (hidden === undefined) return false;
  const { token, origin } = api.connection;
  const who = token === '' ? 'a request without a token' : 'the token';
  terminal.err(
    `ACLs may have emptied this list: ${who} may not read all ${hidden}s. ` +
      'Name a token that may, with -token-file or CONSUL_HTTP_TOKEN.\n',
  );
  if (origin !== undefined) terminal.err(`${origin}\n`);
  return true;
}

/** An agent that cannot tell, such as one without ACLs, does not fail the command. */
async function unreadable(
  api: AgentApi,
  listed: readonly Listed[],
  Segment: string,
): Promise<Listed | undefined> {
  const body = JSON.stringify(listed.map((Resource) => ({ Resource, Segment, Access: 'read' })));
  const ask = async (query: { readonly dc?: undefined }) => {
    const answer = await api.post(AUTHORIZE, { ...query, stale: undefined }, body);
    const rights: readonly { readonly Allow: boolean }[] = JSON.parse(answer.toString());
    return listed.find((_, at) => rights[at]?.Allow === false);
  };
  // `-datacenter=all` names none: then the rights in the agent's own count.
  return ask({})
    .catch(() => ask({ dc: undefined }))
    .catch(() => undefined);
}

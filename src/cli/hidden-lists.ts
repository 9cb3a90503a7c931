/** Agents leave out of a list what the token may not read, and do not say so. The commands do. */

import { isDiagnosisToken } from '../acl/diagnosis.ts';
import { ACL_DISABLED } from '../acl/errors.ts';
import { printable } from '../base/text/printable.ts';
import { UnexpectedStatusError } from '../wire/http/client.ts';
import type { AgentApi } from './agent-api.ts';
import { type DatacenterReads, isEmpty } from './all-datacenters.ts';
import type { Terminal } from './command.ts';

export type Listed = 'node' | 'service' | 'intention' | 'key';

/** What a token may not read all of; `unknown` if the servers do not answer that question. */
type Hidden = Listed | 'unknown';

type Place = { readonly dc?: string | undefined };

const SERVER_ERROR = 500;
const AUTHORIZE = '/v1/internal/acl/authorize';
const OTHER_TOKEN = 'Name a token that may, with -token-file or CONSUL_HTTP_TOKEN.';
/** So many datacenters are asked for the rights of the token at once. */
const ASKED_MAX = 8;
/** An agent checks at most so many rights in one request. */
const RIGHTS_MAX = 64;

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
  if (hidden !== undefined) warn(api, terminal, 'this list', hidden);
  return hidden !== undefined;
}

/**
 * The same for each empty list of a listing. A token has other rights in each datacenter: a local one
 * is anonymous elsewhere, and a policy can name its datacenters.
 */
export async function warnOfHiddenLists(
  api: AgentApi,
  terminal: Terminal,
  read: DatacenterReads<readonly unknown[]>,
  listed: readonly Listed[],
  prefix = '',
): Promise<boolean> {
  if (!read.isAll) return isEmpty(read) && warnIfHidden(api, terminal, listed, prefix);
  if (!api.mayBeFiltered()) return false;
  const empty = read.answered.filter(({ Value }) => Value.length === 0);
  const hidden = new Map<Hidden, readonly string[]>();
  for (let at = 0; at < empty.length; at += ASKED_MAX) {
    const asked = empty.slice(at, at + ASKED_MAX).map(async ({ Datacenter: dc }) => {
      return { dc, kind: await unreadable(api, listed, prefix, { dc }) };
    });
    for (const { dc, kind } of await Promise.all(asked)) {
      if (kind !== undefined) hidden.set(kind, [...(hidden.get(kind) ?? []), dc]);
    }
  }
  for (const [kind, names] of hidden) {
    warn(api, terminal, `the list of ${printable(names.join(', '))}`, kind);
  }
  return hidden.size > 0;
}

/** For a list that need not be empty: says what it lacks if the user has named no token of their own. */
export function warnOfOwnRights(api: AgentApi, terminal: Terminal, lacking: string): void {
  const { token } = api.connection;
  if (token === '' ? !api.mayBeFiltered() : !isDiagnosisToken(token)) return;
  const lacks =
    token === ''
      ? 'No token was sent, so this list lacks what the anonymous token may not read.'
      : `This list lacks the ${lacking}, which the diagnosis token may not read.`;
  terminal.err(`${lacks} ${OTHER_TOKEN}\n`);
}

function warn(api: AgentApi, terminal: Terminal, list: string, hidden: Hidden): void {
  const { token, origin } = api.connection;
  const named = isDiagnosisToken(token) ? 'the diagnosis token' : 'the token';
  const who = token === '' ? 'a request without a token' : named;
  const why =
    hidden === 'unknown'
      ? `the servers do not say what ${who} may read.`
      : `${who} may not read all ${hidden}s. ${OTHER_TOKEN}`;
  terminal.err(`ACLs may have emptied ${list}: ${why}\n`);
  if (origin !== undefined) terminal.err(`${origin}\n`);
}

/** For a warning, which must not fail the command: `undefined` also if the agent lacks the operation. */
function unreadable(
  api: AgentApi,
  listed: readonly Listed[],
  prefix: string,
  place: Place = {},
): Promise<Hidden | undefined> {
  // If that datacenter cannot tell, the rights in the agent's own count.
  return firstUnreadable(api, listed, prefix, place)
    .catch(() => firstUnreadable(api, listed, prefix, { dc: undefined }))
    .catch((error: unknown) =>
      error instanceof UnexpectedStatusError && error.status >= SERVER_ERROR
        ? 'unknown'
        : undefined,
    );
}

/**
 * The first of these kinds of which the token may not read all that begins with `Segment`. Rejects if
 * the agent does not answer for each kind, unless it has no ACLs.
 */
export async function firstUnreadable(
  api: AgentApi,
  listed: readonly Listed[],
  Segment: string,
  place: Place = {},
): Promise<Listed | undefined> {
  const resources = listed.map((Resource) => ({ Resource, Segment }));
  return (await findUnreadable(api, resources, place))?.Resource;
}

interface NamedResource {
  readonly Resource: Listed;
  readonly Segment: string;
}

/** The same for any number of resources, each with its own name. */
export async function findUnreadable(
  api: AgentApi,
  resources: readonly NamedResource[],
  place: Place,
): Promise<NamedResource | undefined> {
  if (resources.length === 0) return undefined;
  const listed = resources.slice(0, RIGHTS_MAX);
  const body = JSON.stringify(listed.map((resource) => ({ ...resource, Access: 'read' })));
  const answer = await api.post(AUTHORIZE, { ...place, stale: undefined }, body).catch((error) => {
    if (!(error instanceof UnexpectedStatusError && error.body.includes(ACL_DISABLED))) throw error;
  });
  if (answer === undefined) return undefined;
  const rights: readonly { readonly Allow?: unknown }[] | null = JSON.parse(answer.toString());
  if (listed.some((_, at) => typeof rights?.[at]?.Allow !== 'boolean')) {
    throw new Error('the answer of the agent is incomplete');
  }
  return (
    listed.find((_, at) => rights?.[at]?.Allow === false) ??
    findUnreadable(api, resources.slice(RIGHTS_MAX), place)
  );
}

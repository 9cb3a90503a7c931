/** Keys with a leading slash, or with an empty, `.` or `..` part, on the command line. */

import type { Flags } from '../../config/flag-syntax.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import { type AgentApi, attempt } from '../agent-api.ts';
import { CommandError, UsageError } from '../command.ts';

const ODD = /^\/|\/\/|(^|\/)\.\.?(\/|$)/;

/** Never reaches another key: an agent that does not know `exact` answers with a redirect. */
export function keyPath(key: string): string {
  const path = `/v1/kv/${key.split('/').map(encodeURIComponent).join('/')}`;
  return ODD.test(key) ? `${path}?exact` : path;
}

/** The first argument, without a leading slash. */
export function keyArgument(flags: Flags, mayBeEmpty: boolean): string {
  const key = (flags.rest[0] ?? '').replace(/^\//, '');
  if (key === '' && !mayBeEmpty) throw new UsageError('Error! Missing KEY argument');
  return key;
}

/** The first argument. A leading slash is dropped, as in Consul, unless the key with it exists. */
export async function meantKey(api: AgentApi, flags: Flags): Promise<string> {
  const given = flags.rest[0] ?? '';
  return given.startsWith('/') && !(await exists(api, given)) ? given.slice(1) : given;
}

/** Such a name is more often a mistake, such as an empty variable, than intended. */
export async function refuseNewOddKey(api: AgentApi, key: string): Promise<void> {
  if (!ODD.test(key) || (await exists(api, key))) return;
  throw new CommandError(
    `Error! Did not write to ${key}: most clients cannot read a key with an empty, "." or ".." ` +
      'part. Remove that part from the name.',
  );
}

function exists(api: AgentApi, key: string): Promise<boolean> {
  return attempt('Error querying Consul agent', async () => {
    try {
      await api.get(keyPath(key));
      return true;
    } catch (error) {
      // Also a redirect, and a refusal: the token may have rights for the name without the slash.
      if (error instanceof UnexpectedStatusError && error.status < 500) return false;
      throw error;
    }
  });
}

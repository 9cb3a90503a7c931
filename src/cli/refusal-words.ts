/** Words the errors of commands for an operator of `mobius start`, who need not know Consul. */

import type { Connection, Invocation } from './connection.ts';

const MANAGEMENT =
  'The management token is the file management.token in the data directory of the first server of the primary datacenter. Name it, or a token that it has created, with -token-file.';
const DIAGNOSIS =
  'On a host of "mobius start", this command needs no token: run it as a user who can read the data directory, and name that with -data-dir.';

/**
 * Says where a token comes from, after a refusal. `undefined` if the command has used the management
 * token, or is one of Consul's on another agent: scripts may compare those errors.
 */
export function tokenSource(
  { isStarted, tokenFile, token }: Connection,
  invocation: Pick<Invocation, 'token'>,
): string | undefined {
  if (isStarted) return tokenFile === undefined ? MANAGEMENT : undefined;
  if (invocation.token !== 'diagnosis' || token !== '') return undefined;
  return `${DIAGNOSIS} Elsewhere, name a token with -token-file; "mobius acl token create" makes one.`;
}

/** The error of a server without the words that Consul's client library and each hop put around it. */
export function withoutWrapping(error: string): string {
  if (!error.endsWith(')')) return error;
  const [, prefix = '', cause] = /^(.*?)Unexpected response code: 500 \((.+)\)$/s.exec(error) ?? [];
  if (cause === undefined) return error;
  const doing = prefix === 'Error querying Consul agent: ' ? '' : prefix;
  return doing + cause.replace(/^(rpc error making call: )+/, '');
}

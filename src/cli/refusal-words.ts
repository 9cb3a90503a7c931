/** Words the errors of commands for an operator of `mobius start`, who need not know Consul. */

import { printable } from '../base/text/printable.ts';
import { nearest } from '../base/text/suggest.ts';
import { LACKS_WITHDRAWAL, NO_LEADER, NO_PATH_TO_DATACENTER } from '../rpc/errors.ts';
import type { Connection, Invocation } from './connection.ts';

const MANAGEMENT =
  'The management token is the file management.token in the data directory of the first server of the primary datacenter. Name it, or a token that it has created, with -token-file.';
const DIAGNOSIS =
  'On a host of "mobius start", this command needs no token: run it as a user who can read the data directory, and name that with -data-dir.';

/**
 * Says where a token comes from, after a refusal. `undefined` if the command has used the management
 * token, or needs a token on every host.
 */
export function tokenSource(
  { isStarted, tokenFile, token }: Connection,
  { terminal }: Pick<Invocation, 'terminal'>,
): string | undefined {
  if (isStarted) return tokenFile === undefined ? MANAGEMENT : undefined;
  if (!terminal.onlyReads || token !== '') return undefined;
  return `${DIAGNOSIS} Elsewhere, name a token with -token-file; "mobius acl token create" makes one.`;
}

/** The next step after an error of a server that has no leader, or lacks a withdrawal. */
export function adviceWithoutLeader(said: string): string | undefined {
  if (!said.includes(NO_LEADER)) return undefined;
  const cause = said.includes(LACKS_WITHDRAWAL)
    ? 'For the cause, run "mobius status" on the host of that server, and name no token.'
    : 'The server that was asked follows no leader. It may be cut off or have a full disk, or too few servers may run. Run "mobius status" for the cause.';
  return `${cause} A command that does not act on its own host may work on another one.`;
}

/** The next step when nothing listens at the address of the agent. */
export const NO_AGENT =
  'No agent runs there. Start one with "mobius start", or name another with -data-dir or -http-addr.';

/** Consul's "No path to datacenter" in plain words. The known names follow either text. */
export class UnknownDatacenterError extends Error {
  override readonly name = 'UnknownDatacenterError';
  override readonly message = 'no datacenter has this name.';
}

export function lacksPath(error: unknown): boolean {
  if (error instanceof UnknownDatacenterError) return true;
  if (!(error instanceof Error)) return false;
  return error.message.includes(NO_PATH_TO_DATACENTER) || lacksPath(error.cause);
}

const NAMES_MAX = 20;

/** After a request for a datacenter that is not among the `known` ones. */
export function knownDatacenters(given: string, known: readonly string[]): string {
  const meant = nearest(given, known);
  const more = known.length > NAMES_MAX ? ` and ${known.length - NAMES_MAX} more` : '';
  const names = `Known datacenters: ${known.toSorted().slice(0, NAMES_MAX).join(', ')}${more}.`;
  return printable(meant === undefined ? names : `${names} Did you mean: -datacenter=${meant}`);
}

/** The error of a server without the words that Consul's client library and each hop put around it. */
export function withoutWrapping(error: string): string {
  if (!error.endsWith(')')) return error;
  const [, prefix = '', cause] = /^(.*?)Unexpected response code: 500 \((.+)\)$/s.exec(error) ?? [];
  if (cause === undefined) return error;
  const doing = prefix === 'Error querying Consul agent: ' ? '' : prefix;
  return doing + cause.replace(/^(rpc error making call: )+/, '');
}

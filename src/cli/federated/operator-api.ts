/** Lets the commands that change a federation use the management token that `start` has left in its folder. */

import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { ManagedNode, NodeFolder } from '../../federation/joining/node-folder.ts';
import type { Disk } from '../../world/world.ts';
import { type ApiWork, tokenOf, withAgentApi } from '../agent-api.ts';
import { type Command, CommandError, type Terminal } from '../command.ts';

const DEFAULT_FOLDER = './mobius-data';

export const DATA_DIR_FLAG: FlagSpec = {
  name: 'data-dir',
  kind: 'string',
  help: 'Directory of `start`. Its agent and its management.token are used unless others are named.',
  fallback: DEFAULT_FOLDER,
};

export function withOperatorApi(disk: Disk, work: ApiWork): Command['run'] {
  return async (flags, terminal) => {
    const environment = { ...terminal.environment, ...(await variablesOf(disk, flags, terminal)) };
    return withAgentApi(disk, (api) => work(api, flags, terminal))(flags, {
      ...terminal,
      environment,
    });
  };
}

/** The folder's token goes only to its agent, and no other token goes there unless it was named. */
async function variablesOf(
  disk: Disk,
  flags: Flags,
  terminal: Terminal,
): Promise<Record<string, string>> {
  const files = new NodeFolder(disk, flags.string('data-dir') ?? DEFAULT_FOLDER);
  const node = await ManagedNode.open(files).catch((error: unknown) => {
    // The default folder may be that of another user.
    if (flags.has('data-dir')) throw error;
  });
  const api = node?.record.api;
  if (!api) {
    if (flags.has('data-dir'))
      throw new CommandError(`${files.folder} holds no node of a federation.`);
    return {};
  }
  const named = flags.string('http-addr') ?? terminal.environment['CONSUL_HTTP_ADDR'] ?? api;
  if (named !== api && `http://${named}` !== api) return {};
  const needsToken =
    (await tokenOf(flags, terminal, disk)) === '' && (await files.has('managementToken'));
  if (needsToken)
    return { CONSUL_HTTP_ADDR: api, CONSUL_HTTP_TOKEN_FILE: files.path('managementToken') };
  return flags.has('data-dir') ? { CONSUL_HTTP_ADDR: api } : {};
}

/**
 * Sets up the tokens that an agent uses for its own calls. They come from the configuration, unless
 * one was set through the API and kept in `acl-tokens.json`. Each change is sent as
 * `tokens.changed`.
 */

import { type Post, receiversOf } from '../../machines/routes.ts';
import { type AgentTokenName, AgentTokens, type KeepTokens } from '../../src/acl/agent-tokens.ts';
import { KEPT_TOKENS_FILE, readKeptTokens } from '../../src/acl/kept-tokens.ts';
import { CheckedFiles, type FileKind } from '../../src/agent/data/checked-files.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Disk } from '../../src/world/world.ts';
import { explainUnsaved, saveRequest } from './agent-files.ts';

const NONE: ReadonlyMap<AgentTokenName, string> = new Map();

const TOKENS_FILE: FileKind<typeof NONE> = {
  read: readKeptTokens,
  describe: () => 'each token that was set through the API of this agent',
  remedy: 'Set the tokens of this agent again, with "acl set-agent-token".',
};

export async function ownTokens(
  { acls, node, dataDir }: AgentPlan,
  disk: Disk,
  log: Log,
  post: Post<'agent'>,
): Promise<AgentTokens> {
  const { defaultPolicy, tokens: configured, tokenPersistence } = acls;
  const folder = tokenPersistence ? dataDir : undefined;
  const files = folder === undefined ? null : new CheckedFiles(disk, log, folder);
  const kept = (await files?.read(KEPT_TOKENS_FILE, TOKENS_FILE)) ?? NONE;
  for (const name of kept.keys()) {
    if (configured[name] === '') continue;
    log.warn(
      `"${name}" token present in both the configuration and persisted token store, ` +
        'using the persisted token',
    );
  }
  const keep: KeepTokens | null =
    folder === undefined
      ? null
      : (tokens) =>
          post.ask(...saveRequest({ kind: 'tokens', folder, tokens })).catch(explainUnsaved);
  const tokens = new AgentTokens(node.name, defaultPolicy, keep, kept, () => {
    for (const to of receiversOf('agent', 'tokens.changed'))
      post.send(to, { type: 'tokens.changed' });
  });
  tokens.configure(configured);
  return tokens;
}

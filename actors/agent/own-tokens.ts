/** The agent's own tokens, set by its configuration and by its API. */

import { type Post, receiversOf } from '../../machines/routes.ts';
import { type AgentTokenName, AgentTokens, type KeepTokens } from '../../src/acl/agent-tokens.ts';
import { KEPT_TOKENS_FILE, keptTokensText, readKeptTokens } from '../../src/acl/kept-tokens.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Disk } from '../../src/world/world.ts';

const NONE: ReadonlyMap<AgentTokenName, string> = new Map();

export async function ownTokens(
  { acls, node, dataDir }: AgentPlan,
  disk: Disk,
  log: Log,
  post: Post<'agent'>,
): Promise<AgentTokens> {
  const { defaultPolicy, tokens: configured, tokenPersistence } = acls;
  const path = tokenPersistence && dataDir !== undefined ? `${dataDir}/${KEPT_TOKENS_FILE}` : null;
  const kept = path === null ? NONE : await keptIn(path, disk, log);
  for (const name of kept.keys()) {
    if (configured[name] === '') continue;
    log.warn(
      `"${name}" token present in both the configuration and persisted token store, ` +
        'using the persisted token',
    );
  }
  const keep: KeepTokens | null =
    path === null
      ? null
      : async (tokens) => disk.writeFileAtomic(path, Buffer.from(keptTokensText(tokens)));
  const tokens = new AgentTokens(node.name, defaultPolicy, keep, kept, () => {
    for (const to of receiversOf('agent', 'tokens.changed'))
      post.send(to, { type: 'tokens.changed' });
  });
  tokens.configure(configured);
  return tokens;
}

async function keptIn(path: string, disk: Disk, log: Log): Promise<typeof NONE> {
  if (!(await disk.exists(path))) return NONE;
  const kept = readKeptTokens(Buffer.from(await disk.readFile(path)).toString('utf8'));
  if (kept === null) log.warn('the file of persisted tokens cannot be read', { path });
  return kept ?? NONE;
}

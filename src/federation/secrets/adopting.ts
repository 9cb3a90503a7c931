/**
 * Works out what a node must change when a server has sent it the current secrets (`Delivery`): the
 * secrets that it keeps, its certificate and its tokens. Every step can be repeated, so a node that
 * crashes between two steps completes them with the next delivery.
 */

import type { AgentTokens } from '../../acl/agent-tokens.ts';
import type { ACLToken } from '../../model/acl/acl.ts';
import type { Making } from '../../wire/tls/pki/certificate.ts';
import { parseSigningKey } from '../../wire/tls/pki/keys.ts';
import type { Log } from '../../world/log/log.ts';
import type { TlsIdentity } from '../../world/world.ts';
import { signAgent } from '../joining/authority.ts';
import type { ManagedNode, NodeRecord } from '../joining/node-folder.ts';
import { passesOf } from '../members/pass-uris.ts';
import type { Delivery, KeptSecrets } from './delivery.ts';
import { isManaged } from './managed-tokens.ts';
import { merged } from './shared-secrets.ts';
import { isIssuedBy, succeeds } from './succession.ts';

/**
 * Returns what to change in the node's `secrets.json` after a server has sent the current secrets.
 * Older versions, from a server that lags, never replace newer ones.
 */
export function secretsAfter(kept: KeptSecrets, delivery: Delivery): Partial<KeptSecrets> {
  const offered = delivery.authority;
  const isNewer = kept.authority === undefined || succeeds(offered, kept.authority.certPem);
  return {
    facts: merged(kept.facts, delivery.facts),
    ...(isNewer && offered && { authority: offered }),
    ...(delivery.stamp !== '' && { servers: delivery.servers }),
  };
}

/**
 * Returns the node's new certificate, or `undefined` if the `present` one is from the current CA. A
 * server signs its own, and a client agent takes the one that the leader has sent with its secrets.
 */
export function certificateAfter(
  { record, secrets: { authority } }: ManagedNode,
  present: TlsIdentity,
  { signed }: Delivery,
  making: Making,
): string | undefined {
  if (record.role === 'client') {
    return signed && !isIssuedBy(present.certPem, signed.authorityPem) ? signed.certPem : undefined;
  }
  if (authority === undefined || isIssuedBy(present.certPem, authority.certPem)) return undefined;
  const { spki } = parseSigningKey(present.keyPem);
  const subject = { ...record, spki, passes: passesOf(present.certPem) };
  return signAgent(subject, record.certificateLifeMs, authority, making);
}

export interface TokenDeps {
  readonly node: ManagedNode;
  readonly tokens: AgentTokens;
  readonly log: Log;
  /** Resolves with `null` if the servers know no token with this secret. */
  readonly readToken: (secret: string) => Promise<ACLToken | null>;
  /** Saves changes to the node's record. Like `storeToken`, it resolves once they are on disk. */
  readonly storeRecord: (changes: Partial<NodeRecord>) => Promise<unknown>;
  readonly storeToken: (
    file: `${'gateway' | 'management'}Token`,
    secret: string,
  ) => Promise<unknown>;
}

/** Replaces the tokens that the agent uses, and those that it keeps in files. */
export async function adoptTokens(deps: TokenDeps, { tokens }: Delivery): Promise<void> {
  const { node, log } = deps;
  for (const name of ['agent', 'replication'] as const) {
    const [secret, inUse] = [tokens[name], deps.tokens.secret(name)];
    if (secret === undefined) continue;
    const field = `${name}Token` as const;
    if (secret !== inUse && (inUse === node.record[field] || (await mayReplace(deps, inUse)))) {
      await deps.tokens.replace(name, secret);
      log.info('a token was replaced', { token: name });
    }
    if (secret !== node.record[field]) await deps.storeRecord({ [field]: secret });
  }
  for (const name of ['gateway', 'management'] as const) {
    const [secret, file] = [tokens[name], `${name}Token` as const];
    if (secret === undefined || !(await node.files.has(file))) continue;
    const inUse = (await node.files.read(file)).trim();
    if (secret === inUse || (name === 'management' && !(await mayReplace(deps, inUse)))) continue;
    await deps.storeToken(file, secret);
    log.info('a token was replaced', { token: name, path: node.files.path(file) });
  }
}

/**
 * Whether a rotation may replace the token in use: only if `mobius start` manages it, or it no
 * longer exists. A working token that an operator has put in its place stays.
 */
async function mayReplace({ readToken }: TokenDeps, secret: string): Promise<boolean> {
  const token = secret === '' ? null : await readToken(secret);
  return token === null || isManaged(token);
}

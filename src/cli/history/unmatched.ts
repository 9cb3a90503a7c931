/** Warnings for an erasure whose name matches nothing in the history, so that the secret stays there. */

import { printable } from '../../base/text/printable.ts';
import type { ReplyOf } from '../../wire/http/api.ts';
import type { AgentApi } from '../agent-api.ts';
import { look } from '../look.ts';

interface Erased {
  readonly dc: string | undefined;
  readonly prefix: string | undefined;
  readonly kind?: string;
  readonly name?: string;
}

/** A line for standard error if `prefix` is written as a pattern; otherwise empty. */
export function patternWarning(prefix: string): string {
  return prefix.includes('*')
    ? 'Warning: a prefix is no pattern, so this concerns only keys with a * in their name. Leave out the *.\n'
    : '';
}

/** A line for standard error if the history has no change of what was erased; otherwise empty. */
export async function unmatchedWarning(api: AgentApi, erased: Erased): Promise<string> {
  const { kind = 'key', name, prefix } = erased;
  // This read only finds the name of the agent's datacenter. With an ID, it asks no other one.
  const dc = erased.dc || (await historyOf(api, { id: '1' }))?.Local;
  // The history lists an entry of intentions by its single intentions.
  if (!dc || (kind === 'config' && name?.startsWith('service-intentions/'))) return '';
  const page = await historyOf(api, { dc, kind, name, prefix, all: true });
  if (page === undefined || page.Entries?.length || page.Next) return '';
  if (page.Datacenters?.some((source) => source.Error)) return '';
  const advice =
    patternWarning(prefix ?? '') ||
    'Check the name. The keys of a folder need -prefix, and those of another datacenter -datacenter.\n';
  return `Warning: the history of ${printable(dc)} has no change of that, so no value is erased.\n${advice}`;
}

async function historyOf(api: AgentApi, query: Record<string, string | boolean | undefined>) {
  const seen = await look<ReplyOf<'GET /v1/history'>>(api, '/v1/history', {
    query: { ...query, limit: '1' },
  });
  return 'found' in seen ? seen.found : undefined;
}

/**
 * Deletes the intention of a caller in a peer or an untrusted site. The routes for intentions know
 * only local callers, so this changes the config entry of the destination.
 */

import type { AgentApi } from './agent-api.ts';
import { changeConfigEntry } from './config-entry-change.ts';

export interface PeerCaller {
  readonly Name: string;
  readonly Peer: string;
}

interface Entry {
  readonly Sources?: readonly Partial<PeerCaller>[];
}

/** Reads `CALLER@PEER`, as `expose` takes it, and `peer:PEER/CALLER`, as listings print it. */
export function peerCallerIn(text: string): PeerCaller | undefined {
  const forms = [/^peer:(?<Peer>[^/]+)\/(?<Name>.+)$/, /^(?<Name>.+)@(?<Peer>[^@]+)$/];
  const { Name, Peer } = forms.map((form) => form.exec(text)).find(Boolean)?.groups ?? {};
  return Name && Peer ? { Name, Peer } : undefined;
}

/** Resolves to `false` if there is no such intention. */
export function deletePeerIntention(
  api: AgentApi,
  caller: PeerCaller,
  destination: string,
): Promise<boolean> {
  const named = { kind: 'service-intentions', name: destination };
  return changeConfigEntry<Entry>(api, named, (stored) => {
    const before = stored?.Sources ?? [];
    const Sources = before.filter(({ Name, Peer }) => Name !== caller.Name || Peer !== caller.Peer);
    if (Sources.length === before.length) return 'keep';
    // An entry must have a source.
    return Sources.length === 0 ? 'delete' : { ...stored, Sources };
  });
}

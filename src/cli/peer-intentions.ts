/**
 * Deletes the intention of a caller in a peer or an untrusted site. The routes for intentions know
 * only local callers, so this changes the config entry of the destination.
 */

import { type AgentApi, unlessMissing } from './agent-api.ts';

/** Others may change the entry between its read and its write. */
const ATTEMPTS_MAX = 10;

export interface PeerCaller {
  readonly Name: string;
  readonly Peer: string;
}

interface Entry {
  readonly Sources?: readonly Partial<PeerCaller>[];
  readonly ModifyIndex?: number;
}

/** Reads `CALLER@PEER`, as `expose` takes it, and `peer:PEER/CALLER`, as listings print it. */
export function peerCallerIn(text: string): PeerCaller | undefined {
  const forms = [/^peer:(?<Peer>[^/]+)\/(?<Name>.+)$/, /^(?<Name>.+)@(?<Peer>[^@]+)$/];
  const { Name, Peer } = forms.map((form) => form.exec(text)).find(Boolean)?.groups ?? {};
  return Name && Peer ? { Name, Peer } : undefined;
}

/** Resolves to `false` if there is no such intention. */
export async function deletePeerIntention(
  api: AgentApi,
  caller: PeerCaller,
  destination: string,
): Promise<boolean> {
  const named = { kind: 'service-intentions', name: destination };
  for (let left = ATTEMPTS_MAX; left > 0; left--) {
    const stored = await unlessMissing(() => api.read('GET /v1/config/{kind}/{name}', named));
    if (stored === undefined) return false;
    const { Sources: before = [], ModifyIndex: cas } = stored as Entry;
    const Sources = before.filter(({ Name, Peer }) => Name !== caller.Name || Peer !== caller.Peer);
    if (Sources.length === before.length) return false;
    // An entry must have a source.
    const isDone =
      Sources.length === 0
        ? await api.read('DELETE /v1/config/{kind}/{name}', { ...named, cas })
        : await api.read('PUT /v1/config', { cas }, JSON.stringify({ ...stored, Sources }));
    if (isDone === true) return true;
  }
  throw new Error(`others keep changing the intentions of ${destination}: try again`);
}

/**
 * What becomes of a field that mobius does not know, if it has a value. A request is refused, since
 * the field might narrow what is asked or allowed. The exceptions are listed here. Records that come
 * by Raft, by replication or from a snapshot cannot be refused, and keep such fields.
 */

import { detached } from '../base/text/detached.ts';
import type { Log } from '../world/log/log.ts';

/** Records that only describe something in the catalog. They are stored with all their fields. */
const DESCRIPTIONS: ReadonlySet<string> = new Set([
  'Node',
  'NodeService',
  'ServiceConnect',
  'ConnectProxyConfig',
  'Upstream',
  'ServicePort',
  'Locality',
  'ExposeConfig',
  'ExposePath',
  'HealthCheck',
  'HealthCheckDefinition',
  'FederationState',
  'CheckServiceNode',
]);

/** Fields that agents of Consul send in ordinary use. None of them restricts anything. */
const USUAL: ReadonlySet<string> = new Set([
  // Hints in reads: the answer without them is the same, or has more of what the caller may see.
  'MergeCentralConfig',
  'WithSamenessGroups',
  'IncludeSameness',
]);

/** `name` is `Record.Field`, or only the field for a struct without a name. */
export function isRefusedInRequests(name: string): boolean {
  if (USUAL.has(name)) return false;
  const [owner = '', field] = name.split('.', 2);
  // A row of a peer would be stored as one of this cluster.
  return field === undefined || field === 'PeerName' || !DESCRIPTIONS.has(owner);
}

/** Names that are logged. Any client can choose them, so there is a limit. */
const NAMES_MAX = 256;
const NAME_LENGTH_MAX = 100;

export function shownFieldName(name: string): string {
  return detached(name.slice(0, NAME_LENGTH_MAX));
}

const TEXTS = {
  kept: 'a field that mobius does not know is kept, but has no effect here',
  accepted: 'a request has a field that mobius does not know, and that has no effect here',
  ignored: 'a URL parameter has no effect on its route',
  cleaned: 'empty and "." parts were removed from a name: add ?exact to the request to keep them',
  refused: 'refused a request with a field that mobius does not know',
} as const;

/** Logs each unknown field once. `from` says where it was first seen. */
export type UnknownFieldLog = (name: string, fate: keyof typeof TEXTS, from: string) => void;

export function unknownFieldLog(log: Log): UnknownFieldLog {
  const logged = new Set<string>();
  return (name, fate, from) => {
    const field = shownFieldName(name);
    if (logged.size >= NAMES_MAX || logged.has(field)) return;
    logged.add(field);
    log[USUAL.has(field) ? 'info' : 'warn'](TEXTS[fate], { field, from });
    if (logged.size === NAMES_MAX)
      log.warn('further unknown fields are not logged', { after: NAMES_MAX });
  };
}

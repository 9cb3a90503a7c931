/** Checks whether the members of two tables have compatible protocol versions. */

import { NODE_STATE, type PushNodeState } from '../../src/wire/gossip/messages.ts';
import type { Work } from './work.ts';

const NO_VERSIONS = new Uint8Array(0);

/**
 * Returns an error unless every member speaks a version that all alive members understand. A member
 * without versions does not limit what is understood, and the version that it speaks counts as 0.
 */
export function versionsRefusal(work: Work, remote: readonly PushNodeState[]): string | null {
  const local = work.nodes.values();
  let [pmin, pmax, dmin, dmax] = [0, 255, 0, 255];
  const narrow = (versions: Uint8Array): void => {
    if (versions.length === 0) return;
    pmin = Math.max(pmin, versions[0] ?? 0);
    pmax = Math.min(pmax, versions[1] ?? 0);
    dmin = Math.max(dmin, versions[3] ?? 0);
    dmax = Math.min(dmax, versions[4] ?? 0);
  };
  for (const { State, Vsn } of remote) if (State === NODE_STATE.alive) narrow(Vsn ?? NO_VERSIONS);
  for (const { state, versions } of local) if (state === 'alive') narrow(versions);
  const refusal = (name: string, versions: Uint8Array): string | null => {
    const pcur = versions[2] ?? 0;
    const dcur = versions[5] ?? 0;
    if (pcur < pmin || pcur > pmax) {
      return `Node '${name}' protocol version (${pcur}) is incompatible: [${pmin}, ${pmax}]`;
    }
    if (dcur >= dmin && dcur <= dmax) return null;
    return `Node '${name}' delegate protocol version (${dcur}) is incompatible: [${dmin}, ${dmax}]`;
  };
  let found: string | null = null;
  for (const { Name, Vsn } of remote) found ??= refusal(Name, Vsn ?? NO_VERSIONS);
  for (const { name, versions } of local) found ??= refusal(name, versions);
  return found;
}

/** Warns of a datacenter that the failure of one server or gateway would stop or cut off. */

import { advice } from '../../base/shell/remedy.ts';
import type { AutopilotState } from '../../model/cluster/operator.ts';
import { fitted, type Setup } from '../diagnosis/start-remedies.ts';
import { fault } from '../problems/found.ts';
import type { Warning } from './warnings.ts';
import { warning, warningOf } from './warnings.ts';

export interface Spares {
  readonly setup: Setup;
  readonly isFederated: boolean;
  /** Whether untrusted sites depend on this datacenter. */
  readonly isHub?: boolean;
  /** The state of autopilot; `null` unless this server leads. */
  readonly autopilot: AutopilotState | null;
  /** Node names of the living servers. */
  readonly alive: readonly string[];
}

export function spareWarnings(spares: Spares): readonly Warning[] {
  return [...serverWarning(spares), ...gatewayWarning(spares)];
}

function serverWarning({ setup, isFederated, isHub, autopilot }: Spares): readonly Warning[] {
  if (autopilot === null || autopilot.FailureTolerance > 0) return [];
  const { datacenter, server } = setup;
  const all = Object.values(autopilot.Servers ?? {});
  // A single server on which no other place depends is a trial or a small site, and gets no warning.
  if (all.length === 1 && !isFederated && !isHub) return [];
  if (all.length < 3) {
    const servers = all.length === 1 ? 'one' : 'two';
    return [warning('spare.server', { datacenter, servers, isManaged: server?.Renews })];
  }
  const missing = all
    .filter(({ State, Health }) => State === 'non-voter' || !Health.Healthy)
    .map(({ Server }) => Server.Name || Server.Address)
    .sort();
  return [warning('spare.server', { datacenter, missing })];
}

function gatewayWarning({ setup, isFederated, autopilot, alive }: Spares): readonly Warning[] {
  const { datacenter, gateways, server } = setup;
  const hosts = (all: typeof gateways) => [...new Set(all.map(({ Node }) => Node))];
  const exposing = gateways.filter(({ ExposesServers }) => ExposesServers);
  const [only, second] = hosts(exposing.filter(({ Critical }) => !Critical));
  if (!isFederated || server === undefined || only === undefined || second !== undefined) return [];
  // The warning about the only server covers its gateway.
  if (alive.length === 1 && only === server.Node) return [];
  const down = hosts(exposing).filter((node) => node !== only);
  const found = fault('spare.gateway', { datacenter, node: only, down });
  // A new gateway needs a restart. While the server of another one is away, that can cost the majority.
  const mayRestart = server.Renews && down.length === 0;
  const free = mayRestart ? alive.filter((node) => !hosts(exposing).includes(node)) : [];
  // Each server that could run a second gateway reports this itself, because only it knows its own
  // start command.
  if (free.includes(server.Node)) {
    const { remedy } = fitted(found, setup);
    const cost = alive.length < 3 ? ` ${datacenter} has no leader during that restart.` : '';
    return [warningOf({ ...found, remedy: advice`${remedy}${cost}` })];
  }
  return autopilot === null || free.length > 0 ? [] : [warningOf(found)];
}

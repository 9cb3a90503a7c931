/** Computes the state of an alias check: the worst state of the checks behind it. */

import { deriveSelection } from '../../base/derived-maps.ts';
import { shortened } from '../../base/text/detached.ts';
import { shortName } from '../../base/text/short-name.ts';
import type { HealthCheck } from '../../model/catalog/health-check.ts';
import { NODE_MAINTENANCE_ID } from '../../model/catalog/maintenance.ts';
import type {
  AliasVerdict,
  CheckDefinition,
  LocalCheck,
  LocalService,
  LocalView,
} from './definitions.ts';

const WORSE: Readonly<Record<string, number>> = { passing: 0, warning: 1, critical: 2 };
/**
 * The longest part of an output that an alias repeats. Without a limit, aliases that follow each
 * other would grow with every change of a check.
 */
const REPEATED_LENGTH_MAX = 4_096;

/** The services and checks that an alias can refer to. `local` is null for catalog-only entries. */
interface Aliased {
  readonly node: string;
  readonly services: ReadonlyMap<string, { readonly local: LocalService | null }>;
  readonly checks: ReadonlyMap<
    string,
    { readonly local: LocalCheck | null; readonly token: string }
  >;
}

/** An alias that may follow the service of this name only if its token may read it. */
export interface ForeignAlias {
  readonly definition: CheckDefinition;
  readonly service: string;
}

interface AliasState {
  readonly status: string;
  readonly output: string;
  readonly isBlind?: LocalCheck['isBlind'];
}

/** A check of this agent, with the token that has registered it, and its place among all checks. */
interface Watched {
  readonly id: string;
  readonly check: HealthCheck;
  readonly isBlind: LocalCheck['isBlind'];
  readonly token: string;
  readonly place: number;
}

/**
 * The states of the aliases for this node and its services. An alias ignores its own state. One that
 * still waits for the verdict on its token keeps its status and output.
 */
export function aliasResults(aliased: Aliased): readonly (AliasState & { readonly id: string })[] {
  const results: (AliasState & { readonly id: string })[] = [];
  let worst: ReadonlyMap<string, readonly Watched[]> | undefined;
  for (const [id, { local, token }] of aliased.checks) {
    if (local === null) continue;
    const { check, definition, verdict } = local;
    const targetId = localTarget(definition, aliased.node);
    if (targetId === null) continue;
    const target = aliased.services.get(targetId)?.local;
    const owner = aliased.services.get(definition.serviceId)?.local;
    if (targetId !== '' && !target) {
      results.push({ id, ...missingState({ node: '', service: targetId }) });
      continue;
    }
    if (target && isForeign(definition, owner, target)) {
      if (!isAbout(verdict, target)) {
        results.push({ id, status: check.Status, output: check.Output, isBlind: true });
        continue;
      }
      if (!verdict.mayRead) {
        results.push({ id, ...refusedState(targetId) });
        continue;
      }
    }
    worst ??= worstByService(aliased);
    const [bad] = [...(worst.get('') ?? []), ...(worst.get(targetId) ?? [])]
      .filter((one) => one.id !== id)
      .sort(worstFirst);
    const isOpen = bad === undefined || mayRepeat(bad, token, owner);
    const state = isOpen ? stateBy(bad?.check) : stateWithoutOutput(bad.check);
    // What a blind alias reports is no better known to an alias behind it.
    const isBlind = state.status === 'critical' ? bad?.isBlind : undefined;
    results.push({ id, ...state, isBlind });
  }
  return results;
}

/** The ID of the service that an alias follows on `node`, or '' for that node. `null` for other checks. */
export function localTarget({ run }: CheckDefinition, node: string): string | null {
  return run.kind === 'alias' && (run.node === '' || run.node === node) ? run.service : null;
}

const selectAliases = deriveSelection(
  ({ definition }: LocalCheck) => definition.run.kind === 'alias' && definition,
);

/** The aliases that need a verdict on their token, by their IDs. */
export function foreignAliases(
  { services, checks }: LocalView,
  node: string,
): ReadonlyMap<string, ForeignAlias> {
  const found = new Map<string, ForeignAlias>();
  for (const [id, definition] of selectAliases(checks)) {
    const target = services.get(localTarget(definition, node) ?? '');
    if (target === undefined) continue;
    if (!isForeign(definition, services.get(definition.serviceId), target)) continue;
    found.set(id, { definition, service: target.service.Service });
  }
  return found;
}

/** Whether the registrations alone leave open if an alias of `owner` may follow `target`. */
function isForeign(
  { origin, token }: CheckDefinition,
  owner: LocalService | null | undefined,
  target: LocalService,
): boolean {
  if (origin === 'file') return false;
  if (target.origin === 'client' && target.token === token) return false;
  return !owner || !standsFor(owner, target.service.Service);
}

function isAbout(
  verdict: AliasVerdict | undefined,
  { service }: LocalService,
): verdict is AliasVerdict {
  return verdict?.service === null || verdict?.service === service.Service;
}

/** Whether `owner` is an instance or a proxy of the service, and so was registered with a right to it. */
function standsFor({ service: { Kind, Service, Proxy: proxy } }: LocalService, name: string) {
  return Service === name || (Kind === 'connect-proxy' && proxy.DestinationServiceName === name);
}

/** The two worst checks of each service, and under '' of the node. The first may be the alias itself. */
function worstByService({ checks }: Aliased): ReadonlyMap<string, readonly Watched[]> {
  const worst = new Map<string, readonly Watched[]>();
  let place = 0;
  for (const [id, { local, token }] of checks) {
    if (local === null) continue;
    const { check, isBlind } = local;
    const known = worst.get(check.ServiceID) ?? [];
    worst.set(
      check.ServiceID,
      [...known, { id, check, isBlind, token, place }].sort(worstFirst).slice(0, 2),
    );
    place += 1;
  }
  return worst;
}

function worstFirst(a: Watched, b: Watched): number {
  return severity(b.check) - severity(a.check) || a.place - b.place;
}

function severity({ Status }: HealthCheck): number {
  return WORSE[Status] ?? 0;
}

/**
 * Whether the alias of `owner`, registered with `token`, may repeat the name and output of a check.
 * No server checks the rights of a local alias, so it repeats only what its token has shown a right to.
 */
function mayRepeat(
  watched: Watched,
  token: string,
  owner: LocalService | null | undefined,
): boolean {
  const { ServiceID, ServiceName, Output } = watched.check;
  if (watched.token === token) return true;
  // Maintenance has a fixed name, and its reason is in the notes, which no alias repeats.
  if (watched.id === NODE_MAINTENANCE_ID && Output === '') return true;
  // An alias without a service was registered with the right to write the node.
  if (ServiceID === '') return !owner;
  return owner ? standsFor(owner, ServiceName) : false;
}

/** The state of an alias whose service, or without one its node, is not there. */
export function missingState({
  node,
  service,
}: {
  readonly node: string;
  readonly service: string;
}): AliasState {
  const output =
    service === ''
      ? `Node ${node} could not be found`
      : `Service ${service} could not be found on node ${node}`;
  return { status: 'critical', output };
}

/** The state of an alias for another node, or its `service`, from the checks that its token may read. */
export function remoteAliasResult(service: string, checks: readonly HealthCheck[]): AliasState {
  const watched = checks.filter(({ ServiceID }) => ServiceID === '' || ServiceID === service);
  const worst = watched.reduce<HealthCheck | undefined>(
    (bad, check) => (bad === undefined || severity(check) > severity(bad) ? check : bad),
    undefined,
  );
  return stateBy(worst);
}

/** The state of an alias whose worst check is `check`; `undefined` if there is none behind it. */
function stateBy(check: HealthCheck | undefined): AliasState {
  if (check === undefined) return { status: 'passing', output: 'No checks found.' };
  if (severity(check) === 0) return { status: 'passing', output: 'All checks passing.' };
  const name = JSON.stringify(shortName(check.Name));
  const output = `Aliased check ${name} failing: ${shortened(check.Output, REPEATED_LENGTH_MAX)}`;
  return { status: check.Status, output };
}

function refusedState(serviceId: string): AliasState {
  const output =
    `The token of this check may not read the service with the ID ${JSON.stringify(shortName(serviceId))}. ` +
    'Give it service:read on that service, or register the check with another token.';
  return { status: 'critical', output, isBlind: true };
}

function stateWithoutOutput(check: HealthCheck): AliasState {
  if (severity(check) === 0) return stateBy(check);
  const subject =
    check.ServiceID === '' ? 'node' : `service ${JSON.stringify(shortName(check.ServiceID))}`;
  const output =
    `A check of the ${subject} is ${check.Status}. ` +
    'Its output is not repeated here, because another token has registered it.';
  return { status: check.Status, output };
}

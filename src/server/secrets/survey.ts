/**
 * Lets the primary ask all datacenters how far they have carried out a rotation. The same call
 * gives them the primary's record of secrets, so asking also spreads the next phase.
 */

import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { trustedAuthorities } from '../../federation/joining/access.ts';
import {
  digestWithoutSites,
  secretsOfDatacenter,
  sharedSecretsDigest,
  sharedSecretsIn,
} from '../../federation/secrets/shared-secrets.ts';
import type { Readiness } from '../../model/federation/rotation.ts';
import { pause } from '../../world/pause.ts';
import { exchangeWith, serversOf } from './exchange.ts';
import { aliveIn, type SecretsCaller, takesPart } from './keeping.ts';
import { readinessOf } from './readiness.ts';

/**
 * How long the planning of a rotation waits for new nodes to be recorded as members. It is twice
 * the longest pause between two of a node's attempts to enrol.
 */
const ENROLMENT_MS = 10 * SECOND_MS;

export type Standing = { readonly name: string } & (
  | { readonly kind: 'answers'; readonly readiness: Readiness }
  /** The datacenter seems to be running, but the call to it has failed. */
  | { readonly kind: 'silent'; readonly error: string }
  /** The datacenter takes part in rotations, but is offline. */
  | { readonly kind: 'absent' }
  /**
   * The datacenter takes no part: it has servers of Consul, or servers that were set
   * up by hand.
   */
  | { readonly kind: 'other'; readonly isReachable: boolean }
);

/**
 * Asks all datacenters how far they have carried out the rotation, and returns the results sorted
 * by name. The primary checks itself last, since the answers may change its own state.
 */
export async function survey(
  deps: SecretsCaller,
  signal: AbortSignal,
): Promise<readonly Standing[]> {
  const { datacenter, store } = deps;
  const { Removed } = charterIn(store.view());
  const names = new Set([
    ...trustedAuthorities(store.view(), datacenter).keys(),
    ...aliveIn(deps.views.wan).flatMap(({ tags }) => tags['dc'] ?? []),
  ]);
  const others = [...names].filter((name) => name !== datacenter && !Removed.includes(name));
  const asked = await Promise.all(others.map((name) => ask(deps, name, signal)));
  const facts = sharedSecretsIn(store.view());
  // The sites are no step of a rotation.
  const current = [sharedSecretsDigest(facts), digestWithoutSites(facts)];
  const standings = asked.map(([standing, theirs = '']): Standing => {
    if (standing.kind !== 'answers' || current.includes(theirs)) return standing;
    const Waiting = 'it has not heard of the last step yet';
    return { ...standing, readiness: { ...standing.readiness, Waiting } };
  });
  const own: Standing = { name: datacenter, kind: 'answers', readiness: readinessOf(deps) };
  return [own, ...standings].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Like `survey`, but repeats it for some seconds while new nodes are still being recorded as
 * members.
 */
export async function settledSurvey(
  deps: SecretsCaller,
  signal: AbortSignal,
): Promise<readonly Standing[]> {
  const untilMs = deps.clock.monotonic() + ENROLMENT_MS;
  for (;;) {
    const standings = await survey(deps, signal);
    const waits = standings.some((one) => one.kind === 'answers' && one.readiness.Enrolling);
    if (!waits || deps.clock.monotonic() >= untilMs) return standings;
    await pause(deps.clock, SECOND_MS / 2);
  }
}

async function ask(
  deps: SecretsCaller,
  name: string,
  signal: AbortSignal,
): Promise<readonly [Standing, digest?: string]> {
  const servers = serversOf(deps, name);
  const isReachable = servers.length > 0 && deps.views.links.get(name)?.state !== 'down';
  const isKnown =
    servers.length > 0 ||
    secretsOfDatacenter(sharedSecretsIn(deps.store.view()), name) !== undefined;
  if (!isKnown || !servers.every(takesPart)) return [{ name, kind: 'other', isReachable }];
  if (!isReachable) return [{ name, kind: 'absent' }];
  try {
    const { Readiness: readiness, Digest } = await exchangeWith(deps, name, 'readiness', signal);
    if (readiness === null) throw new Error('its answer has no report');
    return [{ name, kind: 'answers', readiness }, Digest];
  } catch (error) {
    return [{ name, kind: 'silent', error: textOf(error) }];
  }
}

/** The names of the datacenters and nodes that have not confirmed the current phase. */
export function absentIn(standings: readonly Standing[]): readonly string[] {
  return standings.flatMap((standing) => {
    if (standing.kind === 'other') return [];
    if (standing.kind !== 'answers') return [standing.name];
    const { Absent, Pending, Waiting } = standing.readiness;
    const nodes = [...Absent, ...Pending].map((node) => `${node} of ${standing.name}`);
    return Waiting !== '' && Pending.length === 0 ? [standing.name] : nodes;
  });
}

/** What the first datacenter that is not ready is waiting for; `undefined` if all are ready. */
export function awaited(standings: readonly Standing[]): string | undefined {
  for (const standing of standings) {
    if (standing.kind === 'silent') return `${standing.name} does not answer: ${standing.error}`;
    if (standing.kind === 'answers' && standing.readiness.Waiting !== '')
      return `${standing.name}: ${standing.readiness.Waiting}`;
  }
  return undefined;
}

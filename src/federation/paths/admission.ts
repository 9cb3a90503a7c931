/**
 * The rules by which a gateway admits a tunnel whose certificate is valid, and keeps it open. The
 * chart `admission` applies them at each greeting, and again at intervals.
 */

import { mayConnect } from '../../model/federation/shape.ts';
import { datacenterOf } from '../../wire/tunnel/gateway-id.ts';
import type { AdmissionRules, Applicant, Circumstances, Remote } from './admission.types.ts';
import { judgeHost, type Ruling, withDial } from './copies.ts';
import { COPY_REFUSAL } from './rivals.ts';
import type { Topology } from './topology.ts';
import type { Objection } from './tunnel.ts';

/**
 * The most tunnels between this gateway and one datacenter. It bounds memory, since each tunnel may
 * buffer a message.
 */
const TUNNELS_MAX = 64;

export function rulesOf(id: string, { shape, sites }: Topology): AdmissionRules {
  const listed = [...sites].flatMap(([name, { startedNodes }]) =>
    startedNodes === undefined ? [] : [[name, startedNodes] as const],
  );
  return { id, shape, startedNodes: new Map(listed) };
}

/**
 * Decides whether to admit a tunnel whose other end has just sent its greeting. Returns the
 * objection, if any, and the updated record of that datacenter, which includes an admitted tunnel.
 */
export function judgeGreeting(
  rules: AdmissionRules,
  before: Remote,
  applicant: Applicant,
  now: Circumstances,
): Ruling {
  const { datacenter, tunnels } = before;
  const crowded =
    tunnels.length < TUNNELS_MAX
      ? undefined
      : `${datacenter} has ${TUNNELS_MAX} tunnels to this gateway already`;
  const general = objectionTo(rules, applicant, now) ?? crowded;
  if (general !== undefined) return { remote: before, objection: general };
  const listed = rules.startedNodes.get(datacenter);
  const { remote, objection } = mayBeCopy(rules, applicant)
    ? judgeHost(withDial(before, applicant, now.nowMs), applicant, listed, now)
    : { remote: before, objection: undefined };
  if (objection !== undefined) return { remote, objection };
  const admitted = [...tunnels, { isSilent: false, ...applicant }];
  return { remote: { ...remote, tunnels: admitted }, objection };
}

export interface Review {
  /** The updated record of the other datacenter, from which the refused tunnels are removed. */
  readonly remote: Remote;
  readonly refused: readonly { readonly tunnel: number; readonly objection: Objection }[];
}

/** Decides again about the open tunnels to one datacenter. */
export function review(rules: AdmissionRules, before: Remote, now: Circumstances): Review {
  const listed = rules.startedNodes.get(before.datacenter);
  const refused: Review['refused'][number][] = [];
  let remote = before;
  for (const open of before.tunnels) {
    let objection: Objection | undefined = objectionTo(rules, open, now);
    if (objection === undefined && mayBeCopy(rules, open)) {
      ({ remote, objection } = judgeHost(remote, open, listed, now));
    }
    if (objection === undefined) continue;
    refused.push({ tunnel: open.tunnel, objection });
    remote = withoutTunnel(remote, open.tunnel);
  }
  return { remote, refused };
}

export function withoutTunnel(remote: Remote, number: number): Remote {
  return { ...remote, tunnels: remote.tunnels.filter(({ tunnel }) => tunnel !== number) };
}

/**
 * Whether this host believes the gateway at `endpoint` when that calls it a clone of another host.
 * It believes only the primary, since any hub could otherwise cut a spoke off from all others. If
 * the federation's rules (`shape`) allow no tunnel to the primary, it believes any hub. It never
 * believes a peer that has dialed it, such as its own server.
 */
export function decidesAboutCopy(
  { id, shape }: AdmissionRules,
  endpoint: Applicant['endpoint'],
  { primary }: Circumstances,
): boolean {
  if (endpoint === undefined) return false;
  return endpoint.datacenter === primary || !mayConnect(shape, datacenterOf(id), primary);
}

/**
 * Whether the other end must be checked for being a clone of another host. Only hosts of other
 * datacenters that have dialed this gateway are.
 */
function mayBeCopy({ id }: AdmissionRules, { endpoint, peer }: Applicant): boolean {
  return endpoint === undefined && datacenterOf(peer.id) !== datacenterOf(id);
}

/**
 * Returns a reason to refuse the tunnel that does not depend on other tunnels: it leads back to
 * this gateway, the two ends may not connect, or this host is a clone.
 */
function objectionTo(
  { id, shape }: AdmissionRules,
  { peer, endpoint, greetedAsCopy }: Applicant,
  { isCopy }: Circumstances,
): string | undefined {
  const { role } = peer;
  const [own, other] = [datacenterOf(id), datacenterOf(peer.id)];
  if (peer.id === id) return 'the address leads back to the gateway that dials it';
  if (role === 'server' && other !== own) return `only servers of ${own} may ask for its ways`;
  if (other === own) return role === 'gateway' && isCopy ? COPY_REFUSAL : undefined;
  if (!mayConnect(shape, own, other)) {
    return `the shape of the federation allows no connection between ${other} and ${own}`;
  }
  // This host was found to be a clone, and said so in its greeting. If a gateway that refuses
  // clones accepts it nevertheless, that finding no longer holds.
  const isAcquitted = endpoint !== undefined && greetedAsCopy && peer.refusesCopies === true;
  return isCopy && !isAcquitted ? COPY_REFUSAL : undefined;
}

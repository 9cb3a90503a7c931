/**
 * Decides between two hosts that both open tunnels for one datacenter, and cannot both belong to
 * it.
 *
 * A certificate does not settle that. A host that was started from an image has the key of the
 * original, and one that was restored from a backup has signed a certificate for itself. Neither
 * can be told from a real restart or a real restore until the original is seen to run at the same
 * time, unless it lacks writes (`progress.ts`). Addresses prove nothing, since a NAT changes them.
 */

import { SECOND_MS } from '../../base/time.ts';
import type { HostReport } from '../../wire/tunnel/messages.ts';

/** After a restart of the hub, all gateways have dialed it again within this time. */
const TOGETHER_MS = 15 * SECOND_MS;

/** For the refused host. It may be the original, if its copy has dialed while it was off. */
export const COPY_REMEDY =
  'If this host is the copy, stop it. If it is the original, or is to replace that, stop both hosts, and start this one with -take-over';

/**
 * The error with which a host refuses connections to other datacenters, once it was found to be a
 * clone of another host.
 */
export const COPY_REFUSAL = `this host is taken for a second copy of its datacenter, and talks to no other one. ${COPY_REMEDY}`;

/** Takes the place of both texts above for a host that lacks changes, and has no rival that runs. */
export const OLD_IMAGE_REFUSAL =
  'this host has gone back in time, and talks to no other datacenter until an operator has restored it or agreed';

/** What a refused host is taken for: a second `copy` of its datacenter, or an old `image` of it. */
export type RefusedAs = 'copy' | 'image';

/** The error of a connection that this host may not make, since it is taken for a clone. */
export class HostRefusedError extends Error {
  override readonly name = 'HostRefusedError';
  readonly refusedAs: RefusedAs;

  constructor(message: string, refusedAs: RefusedAs) {
    super(message);
    this.refusedAs = refusedAs;
  }
}

/** The field that says so, if `error` or one of its causes is a `HostRefusedError`. */
export function findHostRefusal(error: unknown): { readonly refusedAs?: RefusedAs } {
  if (error instanceof HostRefusedError) return { refusedAs: error.refusedAs };
  return error instanceof Error ? findHostRefusal(error.cause) : {};
}

/**
 * One process of a gateway of another datacenter that has dialed this one, with what is needed to
 * tell it from a clone.
 */
export interface Claimant {
  /** Identifies the gateway's process, and changes with each start of it. */
  readonly run: string;
  /** The digest of the public key in the gateway's certificate. */
  readonly key: string;
  /** The node that its certificate names; '' if it names none. */
  readonly node: string;
  /**
   * What the host says about itself. Only a gateway of `mobius start` sends it.
   */
  readonly host: HostReport | undefined;
  /**
   * When this gateway process first dialed, and when it says that it started, both by the local
   * monotonic clock.
   */
  readonly firstSeenMs: number;
  readonly startedMs: number;
}

/**
 * Why two hosts cannot both belong to one datacenter. With `copies`, one is a clone: they run on
 * the same data, or on data of the same origin. With `unlisted`, one is not known as a gateway or a
 * server of that datacenter, or not yet.
 */
export type Rivalry = 'copies' | 'unlisted';

/**
 * Says why the runs `a` and `b` cannot both belong to their datacenter; `undefined` if they can.
 * `listed` has the nodes of the datacenter's registered gateways, and is given only if all of those
 * run under `start`, since gateways that were set up by hand may share one certificate.
 */
export function rivalryOf(
  a: Claimant,
  b: Claimant,
  listed: ReadonlySet<string> | undefined,
): Rivalry | undefined {
  if (a.run === b.run) return undefined;
  if (a.key !== b.key && (knows(a, b) || knows(b, a))) return undefined;
  if (a.host !== undefined && b.host !== undefined) {
    if (a.key === b.key) return 'copies';
    if (a.host.restoredAtMs === b.host.restoredAtMs) return undefined;
    // A server that has just joined a restored datacenter knows neither its members nor the time of
    // the restore yet, so it is not taken for a clone.
    return a.host.servers.length === 0 ? 'unlisted' : 'copies';
  }
  if (listed === undefined || a.node === '' || b.node === '') return undefined;
  // A second gateway that uses the certificate of a server is listed only after it has started.
  if (a.key === b.key && a.host !== b.host) return 'unlisted';
  // A host that was invited under the name of another one waits until that is expelled.
  const isInvited = a.key !== b.key && a.host?.restoredAtMs === 0;
  if (a.node === b.node) return isInvited ? 'unlisted' : 'copies';
  return listed.has(a.node) === listed.has(b.node) ? undefined : 'unlisted';
}

function knows({ host }: Claimant, other: Claimant): boolean {
  return host?.servers.includes(other.key) ?? false;
}

/**
 * Whether gateway process `a` keeps its tunnel, and its rival `b` is refused. The one that dialed
 * clearly earlier wins. If both arrived within `TOGETHER_MS`, one whose node is in `listed` (the
 * registered gateways) wins. After that their own reports of take-over, restore and start time
 * decide, so that all gateways decide alike; without reports, the earlier dial does.
 */
export function winsOverRival(
  a: Claimant,
  b: Claimant,
  listed: ReadonlySet<string> | undefined,
): boolean {
  const apartFrom = (one: number, other: number): number =>
    Math.abs(one - other) > TOGETHER_MS ? one - other : 0;
  const isUnlisted = ({ node }: Claimant): number => Number(listed?.has(node) === false);
  const ofReports = (x: HostReport, y: HostReport): number =>
    // A host that was once found to be a clone loses. If the server that found it was lost and
    // expelled, the finding no longer refuses the host by itself, but it still breaks this tie.
    Number(x.refusedBy !== undefined) - Number(y.refusedBy !== undefined) ||
    // The operator's last choice holds, also if the host that was given up boots first.
    (x.progress && y.progress ? y.progress.tookOverAtMs - x.progress.tookOverAtMs : 0) ||
    x.restoredAtMs - y.restoredAtMs ||
    apartFrom(a.startedMs, b.startedMs) ||
    x.startedAtMs - y.startedAtMs;
  const order =
    apartFrom(a.firstSeenMs, b.firstSeenMs) ||
    isUnlisted(a) - isUnlisted(b) ||
    (a.host && b.host ? ofReports(a.host, b.host) : a.firstSeenMs - b.firstSeenMs);
  return order === 0 ? a.run < b.run : order < 0;
}

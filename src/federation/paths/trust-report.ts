/**
 * Gives the gateway of `mobius start` the rules for its tunnels. It runs in a child process and has
 * no store, so its agent reports what these rules need, and again after each change. The gateway
 * answers from the latest report, and so never waits for a busy agent.
 */

import type { Expulsion } from '../../model/federation/membership.ts';
import type { HostGap, SeenHistory } from '../../wire/lineage-stamp.ts';
import type { ListenerMaterial } from '../../wire/tls/configurator.ts';
import type { HostReport } from '../../wire/tunnel/messages.ts';
import type { Clock } from '../../world/world.ts';
import { tunnelRemoval } from '../charter/removed-text.ts';
import { peerRefusal } from '../members/check.ts';
import type { SiteRules } from '../sites/tunnels/rules.ts';
import type { TunnelTrust } from './tunnel.ts';

/** What the agent's store and files say about who may have a tunnel. */
export interface KnownTrust {
  readonly material: Required<ListenerMaterial>;
  /** The other datacenters that were removed from the federation. */
  readonly removed: readonly string[];
  /** The expulsions in the store, and those that the node has only in its own record so far. */
  readonly expulsions: readonly Expulsion[];
  /** The expulsions in the store alone. */
  readonly storedExpulsions: readonly Expulsion[];
  /** The CA certificates of the service mesh, if that CA signs for client agents. */
  readonly ofMesh: readonly string[];
  /** The public keys of the client agents, in base64. Only an expulsion makes them matter. */
  readonly clientKeys: readonly string[];
  readonly host: Omit<HostReport, 'uptimeMs'>;
  readonly primary: string;
  /** The latest local epoch. A new one makes the agent report at once. */
  readonly epoch?: string | undefined;
  /** The stored stamps of the datacenters that have one server, by name. */
  readonly knownStamps?: readonly (readonly [string, SeenHistory])[];
  /** Absent unless this datacenter is an untrusted site, or the hub of one. */
  readonly sites?: SiteRules | undefined;
}

/** With a `problem`, such as a damaged record in the store, every tunnel is refused. */
export type TrustReport = KnownTrust | { readonly problem: string; readonly isCopy: boolean };

export interface ReportedTrustDeps {
  readonly clock: Clock;
  readonly latest: () => TrustReport;
  /** When the agent has started, by `clock.monotonic`. */
  readonly beganMs: number;
  /** Resolves when `latest` has the finding. */
  readonly noteCopy: (accuser: string | undefined, gap?: HostGap) => Promise<void>;
}

export function reportedTrust(deps: ReportedTrustDeps): TunnelTrust {
  const { clock, latest, beganMs, noteCopy } = deps;
  const known = (): KnownTrust | undefined => {
    const report = latest();
    return 'problem' in report ? undefined : report;
  };
  const required = (): KnownTrust => {
    const report = latest();
    if ('problem' in report) throw new Error(report.problem);
    return report;
  };
  return {
    material: async () => required().material,
    expulsions: () => known()?.storedExpulsions ?? [],
    knownStamps: () => new Map(known()?.knownStamps),
    refusal: ({ peer }, datacenter) => {
      const report = latest();
      if ('problem' in report) return report.problem;
      const { expulsions, ofMesh, clientKeys, material, removed } = report;
      const isClient = (spki: Buffer): boolean => clientKeys.includes(spki.toString('base64'));
      const facts = { expulsions, ofMesh, isClient, trusted: material.caPem };
      return peerRefusal(peer?.der, facts) ?? tunnelRemoval(removed, datacenter);
    },
    host: {
      report: () => ({ ...required().host, uptimeMs: Math.floor(clock.monotonic() - beganMs) }),
      progress: () => known()?.host.progress,
      primary: () => known()?.primary ?? '',
      isCopy: () => {
        const report = latest();
        return 'problem' in report ? report.isCopy : report.host.refusedBy !== undefined;
      },
      noteCopy,
    },
  };
}

/**
 * Reports for `federation status` when the certificates that a federation depends on expire, and
 * warns before they do.
 */

import { X509Certificate } from 'node:crypto';
import { splitCertificates } from '../../base/text/pem-certificates.ts';
import { DAY_MS } from '../../base/time.ts';
import type { CARoot } from '../../model/ca/connect-ca.ts';
import type { CertificateStatus, Finding } from '../../model/federation/federation-status.ts';
import type { TlsMaterial } from '../../wire/tls/configurator.ts';
import { timeText } from '../links/faults.ts';
import type { Fault } from '../problems/found.ts';
import { fault } from '../problems/found.ts';
import { finding, PASSING } from './findings.ts';

const WARNING_MS = 30 * DAY_MS;
const CRITICAL_MS = 7 * DAY_MS;
/** A certificate that lives less than this is warned of in the last quarter of its life. */
const LONG_LIFE_MS = 4 * WARNING_MS;

export type CertificateKind = 'server' | 'ca' | 'mesh-root' | 'mesh-intermediate';

/** The validity of one certificate. Times are Unix milliseconds. */
export interface Lifetime {
  readonly kind: CertificateKind;
  readonly subject: string;
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface Owner {
  readonly datacenter: string;
  readonly node: string;
  /** Whether the node signs its own certificate, as a server of `start` does. */
  readonly renews?: boolean;
}

/**
 * Caches the lifetimes, so that certificates are parsed once for each reload and each change of the
 * roots.
 */
const LIFETIMES = new WeakMap<TlsMaterial | CARoot, readonly Lifetime[]>();

function remembered(source: TlsMaterial | CARoot, read: () => readonly Lifetime[]) {
  const found = LIFETIMES.get(source) ?? read();
  LIFETIMES.set(source, found);
  return found;
}

/** The certificate of an agent, and of the CAs that it depends on the one that ends first. */
export function configuredLifetimes(material: TlsMaterial): readonly Lifetime[] {
  return remembered(material, () => {
    const [own, ...chain] = certificatesIn(material.identity?.certPem ?? '');
    if (own === undefined) return [];
    const top = chain.at(-1) ?? own;
    const issuers = material.caPem.flatMap(certificatesIn).filter((ca) => top.checkIssued(ca));
    const above = [...chain, ...byEnd(issuers).slice(-1)];
    const first = byEnd(above).slice(0, 1);
    return [lifetimeOf('server', own), ...first.map((ca) => lifetimeOf('ca', ca))];
  });
}

/** The active root of the mesh, and in a secondary the intermediate that signs. */
export function meshLifetimes(roots: readonly CARoot[], place: 'primary' | 'secondary') {
  const root = roots.find(({ Active }) => Active);
  if (root === undefined) return [];
  const all = remembered(root, () => [
    ...certificatesIn(root.RootCert)
      .slice(0, 1)
      .map((one) => lifetimeOf('mesh-root', one)),
    ...certificatesIn(root.IntermediateCerts?.at(-1) ?? '')
      .slice(0, 1)
      .map((one) => lifetimeOf('mesh-intermediate', one)),
  ]);
  // In the primary only the root counts. Its intermediates there are cross-signatures, which may
  // expire without harm.
  return place === 'primary' ? all.slice(0, 1) : all;
}

/** A malformed certificate is left out: the start and each reload refuse those that are used. */
function certificatesIn(pem: string): readonly X509Certificate[] {
  return splitCertificates(pem).flatMap((text) => {
    try {
      return [new X509Certificate(text)];
    } catch {
      return [];
    }
  });
}

function byEnd(all: readonly X509Certificate[]): readonly X509Certificate[] {
  return [...all].sort((a, b) => Date.parse(a.validTo) - Date.parse(b.validTo));
}

function lifetimeOf(kind: CertificateKind, certificate: X509Certificate): Lifetime {
  const subject = /^CN=(.*)$/m.exec(certificate.subject ?? '')?.[1] ?? '';
  const fromMs = Date.parse(certificate.validFrom);
  return { kind, subject, fromMs, untilMs: Date.parse(certificate.validTo) };
}

export function certificateStatus(life: Lifetime, owner: Owner, nowMs: number): CertificateStatus {
  return {
    Kind: life.kind,
    Node: owner.node,
    Subject: life.subject,
    NotBefore: timeText(life.fromMs),
    NotAfter: timeText(life.untilMs),
    Renews: life.kind === 'server' && owner.renews === true,
    ...judged(life, owner, nowMs),
  };
}

/** Why the certificate of an agent, or its CA, is not valid now. */
export function invalidity(material: TlsMaterial, owner: Owner, nowMs: number): Fault | undefined {
  const invalid = configuredLifetimes(material).find((life) => !isValid(life, nowMs));
  return invalid && faultOf(invalid, owner, nowMs);
}

function isValid({ fromMs, untilMs }: Lifetime, nowMs: number): boolean {
  return fromMs <= nowMs && nowMs <= untilMs;
}

function judged(life: Lifetime, owner: Owner, nowMs: number): Finding {
  const { fromMs, untilMs } = life;
  const since = (health: 'warning' | 'critical', atMs?: number): Finding =>
    finding(health, faultOf(life, owner, nowMs), atMs);
  if (!isValid(life, nowMs)) return since('critical', nowMs > untilMs ? untilMs : undefined);
  const share = Math.min(1, (untilMs - fromMs) / LONG_LIFE_MS);
  const [warningAtMs, criticalAtMs] = [untilMs - share * WARNING_MS, untilMs - share * CRITICAL_MS];
  if (nowMs >= criticalAtMs) return since('critical', criticalAtMs);
  return nowMs >= warningAtMs ? since('warning', warningAtMs) : PASSING;
}

function faultOf({ kind: of, fromMs, untilMs }: Lifetime, owner: Owner, nowMs: number): Fault {
  const { datacenter, node, renews } = owner;
  const fields = { datacenter, of, ...(of === 'server' && { node, renews }) };
  if (nowMs < fromMs) {
    return fault('certificate.not-yet-valid', { ...fields, time: timeText(fromMs), judge: node });
  }
  const kind = nowMs > untilMs ? 'certificate.expired' : 'certificate.expiring';
  return fault(kind, { ...fields, time: timeText(untilMs) });
}

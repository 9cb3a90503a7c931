/** Finds the faults in the certificates of servers for `federation explain`. */

import type {
  PathProbe,
  SeenCertificate,
  ServerProfile,
} from '../../model/federation/federation-explain.ts';
import { timeText } from '../links/faults.ts';
import type { Fault } from '../problems/found.ts';
import { fault } from '../problems/found.ts';
import { type Finding, failed, ok } from './findings.ts';

export function certificateText({
  Names,
  Issuer,
  ValidFromMs,
  ValidToMs,
}: SeenCertificate): string {
  const name = Names.find((one) => one.includes('.server.')) ?? Names[0] ?? 'no name';
  return `${name}, issued by "${Issuer}", valid from ${timeText(ValidFromMs)} to ${timeText(ValidToMs)}`;
}

export function ownCertificateFindings(self: ServerProfile): readonly Finding[] {
  if (self.Certificate === null) return [];
  const invalid = validityFault(self.Certificate, self.Datacenter, self);
  return [
    invalid ? failed('certificate', invalid) : ok('certificate', certificateText(self.Certificate)),
  ];
}

function nodeOf({ Names }: SeenCertificate): string | undefined {
  return Names.find((name) => name.includes('.server.'))?.split('.')[0];
}

/** The fault if a certificate has expired or is not valid yet, by the clock of `judge`. */
function validityFault(
  certificate: SeenCertificate,
  datacenter: string,
  { Datacenter: from, Node: judge, Domain: domain, Renews: renews, NowMs }: ServerProfile,
): Fault | undefined {
  const { ValidFromMs, ValidToMs } = certificate;
  const fields = { datacenter, from, to: datacenter, node: nodeOf(certificate), domain, renews };
  if (NowMs > ValidToMs) {
    return {
      ...fault('tls.expired', { ...fields, time: timeText(ValidToMs) }),
      hop: 'certificate',
    };
  }
  if (NowMs >= ValidFromMs) return undefined;
  const times = { time: timeText(ValidFromMs), now: timeText(NowMs) };
  return fault('tls.not-yet-valid', { ...fields, ...times, judge });
}

/** The fault if `self` has refused the certificate of a server of `to`, or the other way round. */
export function trustFault(probe: PathProbe, self: ServerProfile, to: string): Fault | undefined {
  const { Datacenter: from, Primary: primary, Domain: domain, Renews: renews } = self;
  const { Certificate: peer, Failure } = probe;
  const ownIssuer = self.Certificate?.Issuer || 'its CA';
  const secondary = from === primary ? to : from;
  const node = secondary === from ? self.Node : peer === null ? undefined : nodeOf(peer);
  const fields = { datacenter: secondary, from, to, node, primary, domain, renews };
  const isClosed = probe.Failed === 'call' && Failure !== 'timeout' && Failure !== 'answered';
  if (
    isClosed ||
    (probe.Failed === 'tls' && Failure === 'refused' && probe.Source !== 'WAN pool')
  ) {
    return fault('tls.refused', { ...fields, caller: self.Node, ownIssuer });
  }
  if (probe.Failed !== 'tls' || peer === null) return undefined;
  if (Failure === 'expired') return validityFault(peer, to, self);
  if (Failure === 'untrusted') {
    return fault('tls.other-ca', { ...fields, ownIssuer, issuer: peer.Issuer });
  }
  if (Failure !== 'name-mismatch') return undefined;
  const behind = { node: probe.Node, via: probe.Via, names: peer.Names };
  return fault('tls.name', { ...fields, ...behind, datacenter: to });
}

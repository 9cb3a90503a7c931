/** The certificate that servers issue to a client agent (auto-encrypt). */

import { commonName, identityUri, type MeshIdentity } from '../model/ca/identity.ts';
import { sequence, taggedBytes } from '../wire/tls/pki/der.ts';
import { addressBytes } from '../wire/tls/pki/ip-bytes.ts';
import { createKey } from '../wire/tls/pki/keys.ts';
import { dnsName } from '../wire/tls/pki/name-constraints.ts';
import { createRequest } from '../wire/tls/pki/request.ts';
import { attribute, extension, OID, periodOf, uriName } from '../wire/tls/pki/x509.ts';
import type { Random } from '../world/world.ts';

/** A placeholder: servers replace it with the cluster's trust domain. */
const UNKNOWN_HOST = 'unknown';
const LOOPBACK_NAMES = ['localhost'];
const LOOPBACK_ADDRESSES = ['127.0.0.1', '::1'];
const IP_TAG = 7;

/** A certificate is renewed at a random moment between these shares of its lifetime. */
const RENEW_FROM = 0.6;
const RENEW_TO = 0.9;
/** Below the maximum of a timer; an earlier renewal does no harm. */
const RENEW_MS_MAX = 20 * 86_400_000;

export interface AgentNames {
  readonly datacenter: string;
  readonly node: string;
  /** In addition to `localhost`. */
  readonly dnsNames: readonly string[];
  /** In addition to loopback. */
  readonly ipAddresses: readonly string[];
}

/** Creates a key and the PEM text of a certificate request for it. */
export function createAgentRequest(
  names: AgentNames,
  random: Random,
): { readonly requestPem: string; readonly keyPem: string } {
  const identity: MeshIdentity = {
    kind: 'agent',
    host: UNKNOWN_HOST,
    datacenter: names.datacenter,
    name: names.node,
  };
  const key = createKey(random);
  const subject = sequence(attribute(OID.commonName, commonName(identity)));
  const alternatives = sequence(
    ...[...LOOPBACK_NAMES, ...names.dnsNames].map(dnsName),
    ...[...LOOPBACK_ADDRESSES, ...names.ipAddresses].map((address) =>
      taggedBytes(IP_TAG, addressBytes(address)),
    ),
    uriName(identityUri(identity)),
  );
  const requestPem = createRequest(subject, key, [extension(OID.subjectAltName, alternatives)]);
  return { requestPem, keyPem: key.pem };
}

/** Milliseconds until the renewal of a certificate; 0 if it is overdue. */
export function renewInMs(certPem: string, nowMs: number, random: Random): number {
  const { fromMs: from, untilMs } = periodOf(certPem);
  const lifetimeMs = untilMs - from;
  const share = RENEW_FROM + (RENEW_TO - RENEW_FROM) * (random.uint32() / 0x1_0000_0000);
  return Math.min(Math.max(from + lifetimeMs * share - nowMs, 0), RENEW_MS_MAX);
}

/** Whether the certificate has expired. */
export function isExpired(certPem: string, nowMs: number): boolean {
  return periodOf(certPem).untilMs <= nowMs;
}

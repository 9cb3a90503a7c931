/** Issues certificates of services and agents, signed by the datacenter's authority. */

import { SECOND_MS } from '../../base/time.ts';
import {
  commonName,
  identityUri,
  type MeshIdentity,
  readIdentity,
} from '../../model/ca/identity.ts';
import { readProviderConfig } from '../../model/ca/provider-config.ts';
import { IssuedCert } from '../../model/connect-ca.ts';
import { goTimeFromUnixMs } from '../../wire/msgpack/time.ts';
import {
  contentOf,
  hexPairs,
  isTagged,
  objectIdentifier,
  sequence,
} from '../../wire/tls/pki/der.ts';
import { type ReadRequest, readRequest } from '../../wire/tls/pki/request.ts';
import {
  attribute,
  critical,
  extension,
  issue,
  KEY_USAGE,
  keyIdOf,
  keyIds,
  OID,
  type Period,
  readCa,
  uriName,
  usage,
} from '../../wire/tls/pki/x509.ts';
import { type SigningMaterial, signingMaterial } from './authority.ts';
import { serialBytes, TRUST_DOMAIN } from './certificates.ts';
import type { LeafNumbers, LeafNumbersDeps } from './leaf-numbers.ts';

/** Leaf certificates are valid from a minute ago, since clocks differ. */
const CLOCK_ALLOWANCE_MS = 60_000;
const CLIENT_AUTH_OID = '1.3.6.1.5.5.7.3.2';
const SERVER_AUTH_OID = '1.3.6.1.5.5.7.3.1';
export const DNS_NAME_TAG = 2;
/** Types of subject alternative names that are copied: DNS names and IP addresses. */
const COPIED_TAGS = [DNS_NAME_TAG, 7];

/** Consul's servers and mesh gateways use these only with peers, never in a federation. */
const PEERING_IDENTITY = /^spiffe:\/\/[^/]*\/(agent\/server|gateway\/mesh)\/dc\//;

/** What all leaves are good for. */
const PURPOSES = [
  usage([
    KEY_USAGE.digitalSignature,
    KEY_USAGE.keyEncipherment,
    KEY_USAGE.dataEncipherment,
    KEY_USAGE.keyAgreement,
  ]),
  extension(
    OID.extendedKeyUsage,
    sequence(objectIdentifier(CLIENT_AUTH_OID), objectIdentifier(SERVER_AUTH_OID)),
  ),
  critical(OID.basicConstraints, sequence()),
];

export interface LeafDeps extends LeafNumbersDeps {
  readonly numbers: LeafNumbers;
  readonly primary: boolean;
  /** Absent: `consul`. */
  readonly domain?: string | undefined;
}

/**
 * Signs a certificate request of a service or an agent. Rejects if the request is malformed, if its
 * identity belongs to another cluster or datacenter, or if there is no authority yet.
 */
export async function signLeaf(deps: LeafDeps, requestPem: string): Promise<IssuedCert> {
  const request = readRequest(requestPem);
  const material = signingMaterial(deps, deps.primary);
  const identity = ownIdentity(deps, request, material);
  refuseServerNames(request, deps.domain ?? 'consul');
  const numbered = await deps.numbers.next();
  const serial = serialBytes(numbered.serial);
  const period = periodFrom(deps.clock.now(), material);
  return issuedCert(identity, {
    SerialNumber: hexPairs(serial),
    CertPEM: issueLeaf(request, material, identity, serial, period) + material.chain.join(''),
    period,
    index: numbered.index,
  });
}

/** In whole seconds, as a certificate states it. */
function periodFrom(nowMs: number, { config }: SigningMaterial): Period {
  const fromMs = nowMs - CLOCK_ALLOWANCE_MS;
  const untilMs = fromMs + readProviderConfig(config.Config).leafLifetimeMs;
  return { fromMs: fromMs - (fromMs % SECOND_MS), untilMs: untilMs - (untilMs % SECOND_MS) };
}

/** `CertPEM` begins with the leaf. */
interface Signed extends Pick<IssuedCert, 'SerialNumber' | 'CertPEM'> {
  readonly period: Period;
  readonly index: number;
}

export function issuedCert(
  identity: MeshIdentity,
  { SerialNumber, CertPEM, period, index }: Signed,
): IssuedCert {
  const isService = identity.kind === 'service';
  const uri = identityUri(identity);
  return IssuedCert.of({
    SerialNumber,
    CertPEM,
    Service: isService ? identity.name : '',
    ServiceURI: isService ? uri : '',
    Agent: isService ? '' : identity.name,
    AgentURI: isService ? '' : uri,
    ValidAfter: goTimeFromUnixMs(period.fromMs),
    ValidBefore: goTimeFromUnixMs(period.untilMs),
    CreateIndex: index,
    ModifyIndex: index,
  });
}

/**
 * The identity to certify. Agents send their request before they know the cluster ID, so it is
 * added here. The identity of a service must belong to this cluster and datacenter.
 */
export function ownIdentity(
  { datacenter }: LeafDeps,
  { uris }: ReadRequest,
  { config }: Pick<SigningMaterial, 'config'>,
): MeshIdentity {
  const [uri, ...more] = uris;
  if (uri === undefined || more.length > 0) {
    throw new Error(`a certificate request must have exactly one URI but has ${uris.length}`);
  }
  if (PEERING_IDENTITY.test(uri)) {
    throw new Error(
      `SPIFFE ID in CSR is for cluster peering, which mobius lacks: ${uri}. ` +
        'Set peering.enabled = false on the servers of Consul',
    );
  }
  const identity = readIdentity(uri);
  if (identity === null) throw new Error('SPIFFE ID in CSR must be a service or agent ID');
  const namespace = /^spiffe:\/\/[^/]*\/ns\/([^/]+)\//.exec(uri)?.[1] ?? 'default';
  if (namespace !== 'default') {
    throw new Error(`SPIFFE ID in CSR has the namespace ${namespace}: there is only default`);
  }
  const host = `${config.ClusterID}.${TRUST_DOMAIN}`;
  if (identity.kind === 'agent') return { ...identity, host };
  if (identity.datacenter !== datacenter) {
    throw new Error(
      `SPIFFE ID in CSR from a different datacenter: ${identity.datacenter}, we are ${datacenter}`,
    );
  }
  if (identity.host.toLowerCase() !== host.toLowerCase()) {
    throw new Error(
      `SPIFFE ID in CSR from a different trust domain: ${identity.host}, we are ${host}`,
    );
  }
  return identity;
}

/** What DNS names have before the domain in the place of a datacenter. */
const LOOKUP_KINDS = ['service', 'node', 'query', 'connect', 'ingress', 'virtual'];

/** Agents trust the mesh's CA, and know a server by `server.<datacenter>.<domain>` alone. */
export function refuseServerNames({ names }: ReadRequest, domain: string): void {
  const ending = `.${domain.toLowerCase()}`;
  for (const one of names.filter((name) => isTagged(name, DNS_NAME_TAG))) {
    const name = contentOf(one).toString('latin1').toLowerCase().replace(/\.$/, '');
    if (!name.endsWith(ending)) continue;
    const [datacenter = '', role = ''] = name.slice(0, -ending.length).split('.').reverse();
    if ((role === 'server' || role.includes('*')) && !LOOKUP_KINDS.includes(datacenter)) {
      throw new Error(`the name ${name} in the CSR is reserved for servers: request another one`);
    }
  }
}

function issueLeaf(
  { spki, names }: ReadRequest,
  { signer }: SigningMaterial,
  identity: MeshIdentity,
  serial: Uint8Array,
  { fromMs, untilMs }: Period,
): string {
  const authority = readCa(signer);
  const copied = names.filter((name) => COPIED_TAGS.some((tag) => isTagged(name, tag)));
  return issue({
    serial,
    issuer: authority.subject,
    subject: sequence(attribute(OID.commonName, commonName(identity))),
    notBeforeMs: fromMs,
    notAfterMs: untilMs,
    extensions: [
      ...PURPOSES,
      ...keyIds(keyIdOf({ spki }), authority.keyId),
      extension(OID.subjectAltName, sequence(...copied, uriName(identityUri(identity)))),
    ],
    ownerSpki: spki,
    signer: authority.signer,
  });
}

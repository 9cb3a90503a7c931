/**
 * Decodes and validates the resources that a cluster peer sends. A peer is not trusted, so anything
 * that it has no right to state is refused.
 */

import { findConfirmedDomain, isOfHubsFederation } from '../../federation/sites/records.ts';
import { areMarksOfPeer } from '../../federation/withdrawals/bars.ts';
import { isHttpLike } from '../../model/discovery-chain/protocol.ts';
import {
  LINKED_META,
  type Peering,
  PROXY_SUFFIX,
  SHARED_DOMAIN_META,
  TrustBundle,
} from '../../model/peering/peering.ts';
import {
  ADDRESSES_MAX,
  addressesViolation,
  fingerprintOf,
  ROOTS_MAX,
  rootsViolation,
} from '../../model/peering/peering-token.ts';
import { uuidViolation } from '../../model/uuid.ts';
import { peeringByName, trustBundles, trustDomainIn } from '../../state/store/read/peering.ts';
import { caRoots } from '../../state/store/read/small-tables.ts';
import { nameKey } from '../../state/store/table.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { keptService } from '../../state/store/write/service.ts';
import { fieldReader } from '../../wire/protobuf.ts';
import { readStrictSubject } from '../../wire/tls/pki/strict-form.ts';
import { withoutVirtual, worstOf } from './exported.ts';
import { LIMITS } from './limits.ts';
import { type Instance, Names, readInstance } from './messages.ts';

const PORT_MAX = 65_535;
const CHECKS_MAX = 64;
const IDENTITIES_MAX = 256;
/** Envoy names the roots of all peers of a service in each handshake, which has room for 64 KiB of names. */
const ROOT_NAMES_BYTES_MAX = 4 * 1024;
/**
 * The form of a TLS server name of a peer. A proxy would reject a longer name, and with it its
 * whole configuration.
 */
const SERVER_NAME = /^(?=.{1,255}$)[!-)+-~]+\.external\.[\w.-]+$/;

/**
 * Decodes the instances of one service, each only when it is asked for. It yields `null` for a
 * field of the message that is no instance, and throws for an invalid instance.
 */
export function* readService(
  peer: string,
  name: string,
  content: Uint8Array,
  isLinked = false,
): Iterable<Instance | null> {
  requireName('service', name);
  const next = fieldReader(content, LIMITS.instances);
  for (let field = next(); field !== undefined; field = next()) {
    const { number, value } = field;
    const isInstance = number === 1 && typeof value !== 'bigint';
    const instance = isInstance ? checked(name, readInstance(value, peer)) : null;
    yield instance && isLinked ? markLinked(instance) : instance;
  }
}

/** Lets whoever reads an import know that its addresses are of another network, without the right to read peerings. */
function markLinked(instance: Instance): Instance {
  const { Node: node } = instance;
  return { ...instance, Node: { ...node, Meta: { ...node.Meta, [LINKED_META]: 'true' } } };
}

function checked(name: string, { Node: node, Service: service, Checks }: Instance): Instance {
  requireName('node', node.Node);
  requireName('instance', service.ID);
  for (const { CheckID } of Checks) requireName('check', CheckID);
  if (nameKey(service.Service) !== nameKey(name))
    throw new Error('it has an instance of another service');
  if (Checks.length > CHECKS_MAX) throw new Error(`an instance has more than ${CHECKS_MAX} checks`);
  const places = [
    service,
    ...Object.values(service.TaggedAddresses ?? {}),
    ...(service.Ports ?? []),
  ];
  if (places.some(({ Port }) => Port < 0 || Port > PORT_MAX))
    throw new Error('a port is out of range');
  requireKind(service);
  return {
    Node: uuidViolation(node.ID) === null ? node : { ...node, ID: '' },
    Service: keptService({ ...service, TaggedAddresses: withoutVirtual(service.TaggedAddresses) }),
    Checks: Checks.map((check) => ({ ...check, Status: worstOf([check]) })),
  };
}

/**
 * Throws for an unusable name. It must have no control character, because the store joins its keys
 * with one.
 */
function requireName(what: string, name: string): void {
  if (name === '' || name.length > LIMITS.nameLength || /\p{Cc}/u.test(name)) {
    throw new Error(`the name of a ${what} is empty, too long, or has a control character`);
  }
}

/**
 * Throws for a kind of service that a peer may not export: gateways, and proxies that lead to
 * another service than their name says.
 */
function requireKind({
  Kind,
  Service,
  Proxy: proxy,
  Connect: { PeerMeta },
}: Instance['Service']): void {
  const { DestinationServiceName: destination } = proxy;
  if (Kind === '' && PeerMeta === null && destination === '') return;
  if (Kind !== 'connect-proxy' || destination === '' || Service !== destination + PROXY_SUFFIX) {
    throw new Error('an instance is neither an ordinary one nor the proxy of its service');
  }
  const [names, identities] = [PeerMeta?.SNI ?? [], PeerMeta?.SpiffeID ?? []];
  const { Protocol = '' } = PeerMeta ?? {};
  const isValid =
    names.length > 0 &&
    names.every((one) => SERVER_NAME.test(one)) &&
    identities.length > 0 &&
    identities.length <= IDENTITIES_MAX &&
    identities.every((one) => /^spiffe:\/\/[!-~]{1,2000}$/.test(one)) &&
    (Protocol === '' || Protocol === 'tcp' || isHttpLike(Protocol));
  if (!isValid) throw new Error('a proxy has no valid server name, identity or protocol');
}

export function readList(content: Uint8Array): readonly string[] {
  const { Names: names } = Names.decode(content, LIMITS.services);
  for (const name of names) requireName('service', name);
  return names;
}

export function readAddresses(content: Uint8Array): readonly string[] {
  const { Names: addresses } = Names.decode(content, ADDRESSES_MAX + 1);
  const violation = addresses.length === 0 ? 'there is no address' : addressesViolation(addresses);
  if (violation !== null) throw new Error(violation);
  return addresses;
}

/** Empty for a bundle that `readBundle` would refuse for its form, which reports that. */
export function readMarks(content: Uint8Array): string {
  try {
    const { WithdrawnMarks } = TrustBundle.decode(content, 2 * ROOTS_MAX);
    return areMarksOfPeer(WithdrawnMarks) ? WithdrawnMarks : '';
  } catch {
    return '';
  }
}

export function readBundle(PeerName: string, content: Uint8Array): TrustBundle {
  const { TrustDomain, RootPEMs, WithdrawnMarks } = TrustBundle.decode(content, 2 * ROOTS_MAX);
  if (!/^(?=.{1,253}$)[a-z0-9-]+(\.[a-z0-9-]+)*$/.test(TrustDomain)) {
    throw new Error('its trust domain is no name in lower case');
  }
  const violation = RootPEMs.length === 0 ? 'there is no root' : rootsViolation(RootPEMs);
  if (violation !== null) throw new Error(violation);
  requireUsableRoots(RootPEMs);
  if (!areMarksOfPeer(WithdrawnMarks))
    throw new Error('its withdrawn marks are malformed, or too many');
  return TrustBundle.of({ PeerName, TrustDomain, RootPEMs, WithdrawnMarks });
}

/** Throws for roots with which Envoy would fail the other callers of an exported service. */
function requireUsableRoots(pems: readonly string[]): void {
  let bytes = 0;
  for (const [at, pem] of pems.entries()) {
    const subject = readStrictSubject(pem);
    if (subject === undefined) throw new Error(`root ${at + 1} does not have the form of RFC 5280`);
    bytes += subject.length;
  }
  if (bytes > ROOT_NAMES_BYTES_MAX)
    throw new Error(`the names of its roots have more than ${ROOT_NAMES_BYTES_MAX} bytes`);
}

/**
 * Why the roots of a peer are refused; `null` if they are accepted. A peer names its trust domain
 * itself, and its intentions apply to all services of that domain, so it must not claim a domain
 * that is in use. Roots are public, so having them proves nothing. Datacenters of one federation do
 * share a domain: an operator must allow that, and even then only the first peer with that domain
 * can add a root.
 */
export function bundleViolation(
  reader: StoreReader,
  { Name, PeerServerName, Meta }: Peering,
  { TrustDomain: domain, RootPEMs }: TrustBundle,
  stream: 'first after a token' | 'later',
): string | null {
  const all = trustBundles(reader).result;
  const before = all.find(({ PeerName }) => PeerName === Name);
  const isNamed = stream !== 'later' || PeerServerName.endsWith(`.peering.${domain}`);
  if (before !== undefined && before.TrustDomain !== domain && !isNamed) {
    return `its trust domain has changed to ${domain}, which takes a new token`;
  }
  const confirmed = findConfirmedDomain(reader, { Name, Meta }) ?? domain;
  if (before === undefined && confirmed !== domain) {
    return `its hub has not confirmed the trust domain ${domain}`;
  }
  const [holder] = all
    .filter(({ TrustDomain }) => TrustDomain === domain)
    .sort((a, b) => a.CreateIndex - b.CreateIndex);
  const isOwn = domain === trustDomainIn(reader);
  if (!isOwn && (holder === undefined || holder.PeerName === Name)) return null;
  // A site trusts all datacenters of its hub's federation, and any of them may bring a new root first.
  const peers = [Name, holder?.PeerName ?? ''].map((name) => peeringByName(reader, name));
  if (!isOwn && peers.every(isOfHubsFederation)) return null;
  const roots = isOwn ? caRoots(reader).result.map(({ RootCert }) => RootCert) : holder?.RootPEMs;
  const known = new Set((roots ?? []).map(fingerprintOf));
  const owner = isOwn ? 'this cluster' : `the peer ${holder?.PeerName}`;
  if (!RootPEMs.every((pem) => known.has(fingerprintOf(pem)))) {
    return `it claims the trust domain of ${owner} with other roots`;
  }
  if (before?.TrustDomain === domain || Meta?.[SHARED_DOMAIN_META] === domain) return null;
  return `it claims the trust domain of ${owner}, without ${SHARED_DOMAIN_META}=${domain}`;
}

/** Mesh identities as URIs: those of services and those of agents (auto-encrypt). */

import { claimedUris } from '../../wire/tls/pki/request.ts';

export interface MeshIdentity {
  /** Only peers check the last two, which have no name. */
  readonly kind: 'service' | 'agent' | 'gateway' | 'server';
  /** Trust domain, `<cluster id>.consul`. */
  readonly host: string;
  readonly datacenter: string;
  /** Name of the service or of the node. */
  readonly name: string;
}

const SERVICE = /^spiffe:\/\/([^/]*)\/ns\/([^/]+)\/dc\/([^/]+)\/svc\/([^/]+)$/;
const AGENT = /^spiffe:\/\/([^/]*)\/agent\/client\/dc\/([^/]+)\/id\/([^/]+)$/;
const FOR_PEERS = /^spiffe:\/\/([^/]*)\/(agent\/server|gateway\/mesh)\/dc\/([\w-]+)$/;

/** Parses a URI; `null` if it does not identify a service or an agent. */
export function readIdentity(uri: string): MeshIdentity | null {
  const service = SERVICE.exec(uri);
  const agent = AGENT.exec(uri);
  const [host, datacenter, name] =
    service !== null
      ? [service[1], service[3], service[4]]
      : agent !== null
        ? [agent[1], agent[2], agent[3]]
        : [];
  if (host === undefined || datacenter === undefined || name === undefined) return null;
  const kind = service === null ? 'agent' : 'service';
  const texts = [datacenter, name].map(unescaped);
  const [plainDatacenter, plainName] = texts;
  if (plainDatacenter === undefined || plainName === undefined) return null;
  if (plainDatacenter === null || plainName === null) return null;
  return { kind, host, datacenter: plainDatacenter, name: plainName };
}

/** As `readIdentity`, with the identities of mesh gateways and of servers. */
export function readAnyIdentity(uri: string): MeshIdentity | null {
  const [, host, role, datacenter] = FOR_PEERS.exec(uri) ?? [];
  if (host === undefined || datacenter === undefined) return readIdentity(uri);
  const kind = role === 'gateway/mesh' ? 'gateway' : 'server';
  return { kind, host, datacenter, name: '' };
}

export function identityUri({ kind, host, datacenter, name }: MeshIdentity): string {
  const [dc, id] = [encodeURIComponent(datacenter), encodeURIComponent(name)];
  if (kind === 'gateway') return gatewayUri(host, datacenter);
  if (kind === 'server') return `spiffe://${host}/agent/server/dc/${dc}`;
  return kind === 'service'
    ? `spiffe://${host}/ns/default/dc/${dc}/svc/${id}`
    : `spiffe://${host}/agent/client/dc/${dc}/id/${id}`;
}

/** All mesh gateways of a datacenter have this identity. Only calls from peers show it. */
export function gatewayUri(host: string, datacenter: string): string {
  return `spiffe://${host}/gateway/mesh/dc/${encodeURIComponent(datacenter)}`;
}

const COMMON_NAME_MAX = 64;
const CLUSTER_CHARACTERS = 8;

/** The common name of a certificate: only characters that DNS allows, at most 64 of them. */
export function commonName({ kind, host, name }: MeshIdentity): string {
  const middle = kind === 'service' ? 'svc.default' : 'agnt';
  const ending = `.${middle}.${host.slice(0, CLUSTER_CHARACTERS)}.consul`;
  const plain = (name || kind).toLowerCase().replace(/[^a-z0-9]/g, '');
  return plain.slice(0, COMMON_NAME_MAX - ending.length) + ending;
}

function unescaped(text: string): string | null {
  try {
    return decodeURIComponent(text);
  } catch {
    // The URI has a malformed escape; the caller reports the error.
    return null;
  }
}

/**
 * The identity in a request; `null` for one that `signLeaf` rejects. Only `signLeaf` verifies the
 * signature.
 */
export function requestedIdentity(requestPem: string): MeshIdentity | null {
  try {
    const [uri, ...more] = claimedUris(requestPem);
    return uri === undefined || more.length > 0 ? null : readAnyIdentity(uri);
  } catch {
    // `signLeaf` parses the request too, and reports the error.
    return null;
  }
}

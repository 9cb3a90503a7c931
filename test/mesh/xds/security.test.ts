/** Goal: the holes that Consul has mended in the configuration of Envoys are not ours. */

import { describe, expect, it } from 'vitest';
import { encodeResource } from '../../../src/mesh/xds/codec.ts';
import { CLUSTER_TYPE, LISTENER_TYPE } from '../../../src/mesh/xds/envoy.ts';
import { HTTP_FILTER_TYPE } from '../../../src/mesh/xds/sidecar/http.ts';
import { sidecarResources } from '../../../src/mesh/xds/sidecar/resources.ts';
import type { SidecarState } from '../../../src/mesh/xds/sidecar/state.ts';
import { MeshEntry } from '../../../src/model/config-entry/mesh.ts';
import { Intention } from '../../../src/model/intention/intention.ts';
import type { MsgpackAny } from '../../../src/wire/msgpack/reader.ts';
import { any, decode, encode } from '../../../src/wire/msgpack/schema.ts';
import { resourceJson } from '../../support/mesh/proto-json.ts';
import { chain, sidecar, upstream } from './sidecar-state.ts';

type Fields = Readonly<Record<string, MsgpackAny>>;

/** The resources as Envoy decodes them. */
function sent(parts: Partial<SidecarState>) {
  const { listeners, clusters } = sidecarResources({
    datacenter: 'dc1',
    trustDomain: 'td.consul',
    certificate: { chainPem: 'chain', keyPem: 'key', rootsPem: 'roots' },
    proxy: sidecar({ config: { protocol: 'http' } }),
    intentions: [],
    intentionsDefault: 'deny',
    upstreams: [],
    ...parts,
  });
  const json = (type: string) => (one: object) => resourceJson(type, encodeResource(type, one));
  const [inbound, ...outbound] = listeners.map(json(LISTENER_TYPE));
  return { inbound, outbound, clusters: clusters.map(json(CLUSTER_TYPE)) };
}

/** All values of a field, at any depth. */
function all(value: unknown, field: string): readonly unknown[] {
  if (value === null || typeof value !== 'object') return [];
  return Object.entries(value).flatMap(([key, one]) => (key === field ? [one] : all(one, field)));
}

/** As a server of any version sends it. */
const fromWeb = (fields: Fields): Intention =>
  decode(
    Intention,
    encode(any, { SourceName: 'web', SourceType: 'consul', Precedence: 9, ...fields }),
  );
const meshWith = (fields: Fields): MeshEntry => decode(MeshEntry, encode(any, fields));
const normalizing = (RequestNormalization: Fields): MeshEntry =>
  meshWith({ HTTP: { Incoming: { RequestNormalization } } });
const rulesFor = (intentionsDefault: 'allow' | 'deny', ...intentions: Intention[]) =>
  all(sent({ intentions, intentionsDefault }).inbound, 'rules')[0];

const ADDRESS = { socket_address: { address: '0.0.0.0', port_value: 21_000 } };
const ownChain = (settings: object = {}) => ({
  filters: [{ name: 'http', typed_config: { '@type': HTTP_FILTER_TYPE, ...settings } }],
});
const withOwn = (listener: object): Partial<SidecarState> => {
  const own = JSON.stringify({ name: 'mine', address: ADDRESS, ...listener });
  return { proxy: sidecar({ config: { protocol: 'http', envoy_public_listener_json: own } }) };
};

describe('CVE-2024-10005: paths are normalized before intentions are checked', () => {
  it.each(['http', 'http2', 'grpc'])('by default, for %s', (protocol) => {
    const api = upstream('api', { chain: chain('api', { protocol }) });
    const { inbound, outbound } = sent({
      proxy: sidecar({ config: { protocol } }),
      upstreams: [api],
    });
    expect(all(inbound, 'normalizePath')).toEqual([true]);
    expect(all(inbound, 'mergeSlashes')).toEqual([]);
    expect(all(outbound, 'normalizePath')).toEqual([]);
  });

  it('with merged and without escaped slashes where a path is denied', () => {
    const slashes = (Action: string, more: Partial<SidecarState> = {}) => {
      const intentions = [fromWeb({ Permissions: [{ Action, HTTP: { PathPrefix: '/admin' } }] })];
      const { inbound } = sent({ intentions, ...more });
      return [...all(inbound, 'mergeSlashes'), ...all(inbound, 'pathWithEscapedSlashesAction')];
    };
    expect(slashes('deny')).toEqual([true, 'REJECT_REQUEST']);
    expect(slashes('deny', withOwn({ filter_chains: [ownChain()] }))).toEqual(slashes('deny'));
    expect(slashes('allow')).toEqual([]);
    const mesh = normalizing({ PathWithEscapedSlashesAction: 'KEEP_UNCHANGED' });
    expect(slashes('deny', { mesh })).toEqual([true, 'KEEP_UNCHANGED']);
  });

  it('as the mesh entry says', () => {
    const mesh = normalizing({
      InsecureDisablePathNormalization: true,
      MergeSlashes: true,
      PathWithEscapedSlashesAction: 'UNESCAPE_AND_FORWARD',
      HeadersWithUnderscoresAction: 'DROP_HEADER',
    });
    const { inbound } = sent({ mesh });
    expect(all(inbound, 'normalizePath')).toEqual([]);
    expect(all(inbound, 'mergeSlashes')).toEqual([true]);
    expect(all(inbound, 'pathWithEscapedSlashesAction')).toEqual(['UNESCAPE_AND_FORWARD']);
    expect(all(inbound, 'headersWithUnderscoresAction')).toEqual(['DROP_HEADER']);
  });

  it('with the strictest action in place of an unknown one', () => {
    const { inbound } = sent({ mesh: normalizing({ PathWithEscapedSlashesAction: 'LATER' }) });
    expect(all(inbound, 'pathWithEscapedSlashesAction')).toEqual(['REJECT_REQUEST']);
  });
});

describe('CVE-2026-15970: a listener that the user wrote', () => {
  it('normalizes paths in each chain, and keeps its other settings', () => {
    const own = { normalize_path: false, common_http_protocol_options: { max_headers_count: 7 } };
    const mesh = normalizing({ HeadersWithUnderscoresAction: 'REJECT_REQUEST' });
    const { inbound } = sent({ ...withOwn({ filter_chains: [ownChain(own), ownChain()] }), mesh });
    expect(all(inbound, 'normalizePath')).toEqual([true, true]);
    expect(all(inbound, 'commonHttpProtocolOptions')[0]).toEqual({
      maxHeadersCount: 7,
      headersWithUnderscoresAction: 'REJECT_REQUEST',
    });
  });

  it('has TLS, intentions and normalization in its default chain too', () => {
    const { inbound } = sent(withOwn({ default_filter_chain: ownChain() }));
    const [fallback] = all(inbound, 'defaultFilterChain');
    expect(all(fallback, 'requireClientCertificate')).toEqual([true]);
    expect(all(fallback, 'name')).toContain('envoy.filters.http.rbac');
    expect(all(fallback, 'normalizePath')).toEqual([true]);
  });
});

it('CVE-2024-10006: header rules can match a part of a value, in any case', () => {
  const Header = [
    { Name: 'a', Contains: 'admin' },
    ...['Exact', 'Prefix', 'Suffix', 'Contains'].map((how) => ({
      Name: 'b',
      [how]: 'x',
      IgnoreCase: true,
    })),
  ];
  const rules = rulesFor('deny', fromWeb({ Permissions: [{ Action: 'allow', HTTP: { Header } }] }));
  expect(all(rules, 'stringMatch')).toEqual([
    { contains: 'admin' },
    ...['exact', 'prefix', 'suffix', 'contains'].map((how) => ({ [how]: 'x', ignoreCase: true })),
  ]);
});

it('CVE-2021-36213: a single permission that denies allows nothing under a default of deny', () => {
  const denying = fromWeb({ Permissions: [{ Action: 'deny', HTTP: { PathPrefix: '/admin' } }] });
  // The action ALLOW, which is the zero of its type, and no policy.
  expect(all(rulesFor('deny', denying), 'permissions')).toEqual([]);
  expect(rulesFor('deny', denying)).toEqual(rulesFor('deny'));
});

describe('CVE-2021-32574: the identity of an upstream is verified', () => {
  const identities = (one: SidecarState['upstreams'][number]) =>
    all(all(sent({ upstreams: [one] }).clusters, 'matchTypedSubjectAltNames'), 'exact');
  const query = { id: 'q', kind: 'prepared query', query: 'q', datacenter: 'dc1' } as const;
  const empty = {
    ...query,
    bind: { address: '', port: 1 },
    config: {},
    instances: [],
    services: [],
  };

  it('for a service, and for the services of a prepared query', () => {
    const api = ['spiffe://td.consul/ns/default/dc/dc1/svc/api'];
    expect(identities(upstream('api', { chain: chain('api') }))).toEqual(api);
    expect(identities({ ...empty, services: [{ datacenter: 'dc1', name: 'api' }] })).toEqual(api);
  });

  it('also while a prepared query has no result', () => {
    expect(identities(empty)).toEqual(['spiffe://nobody.invalid']);
  });
});

it('GH-12601: the mesh entry sets the versions and ciphers of TLS in each direction', () => {
  const Outgoing = {
    TLSMaxVersion: 'TLSv1_2',
    CipherSuites: ['TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384'],
  };
  const mesh = meshWith({ TLS: { Incoming: { TLSMinVersion: 'TLSv1_3' }, Outgoing } });
  const { inbound, clusters } = sent({
    mesh,
    upstreams: [upstream('api', { chain: chain('api') })],
  });
  expect(all(inbound, 'tlsMinimumProtocolVersion')).toEqual(['TLSv1_3']);
  expect(all(clusters, 'tlsParams')).toEqual([
    { tlsMaximumProtocolVersion: 'TLSv1_2', cipherSuites: ['ECDHE-ECDSA-AES256-GCM-SHA384'] },
  ]);
});

it("GH-12878: the mesh entry can keep callers' certificates from the service", () => {
  expect(all(sent({}).inbound, 'forwardClientCertDetails')).toEqual(['APPEND_FORWARD']);
  const mesh = meshWith({ HTTP: { SanitizeXForwardedClientCert: true } });
  expect(all(sent({ mesh }).inbound, 'forwardClientCertDetails')).toEqual([]);
});

describe.each(['allow', 'deny'] as const)(
  'what is unknown never allows more (default %s)',
  (usual) => {
    const JWT = { Providers: [{ Name: 'okta' }] };
    const allowing = (HTTP: Fields, more: Fields = {}) => ({ Action: 'allow', HTTP, ...more });
    const denied = rulesFor(usual, fromWeb({ Action: 'deny' }));
    const deniedByRequest = rulesFor(usual, fromWeb({ Permissions: [{ Action: 'deny' }] }));

    it.each<Fields>([
      { Action: 'allow', JWT },
      { Action: 'allow', SourceSamenessGroup: 'group' },
      { Action: 'allow', SourcePartition: 'other' },
      { Action: 'allow', SourceType: 'external' },
      { Action: 'audit' },
    ])('an intention denies: %j', (fields) => {
      expect(rulesFor(usual, fromWeb(fields))).toEqual(denied);
    });

    it.each<Fields>([
      allowing({ PathPrefix: '/' }, { JWT }),
      allowing({ PathPrefix: '/', Query: 'a=1' }),
      allowing({ Header: [{ Name: 'a', Between: [1, 2] }] }),
      allowing({ Header: [{ Name: 'a' }] }),
      { Action: 'audit', HTTP: { PathPrefix: '/' } },
    ])('a permission denies, and so do those after it: %j', (unknown) => {
      const Permissions = [unknown, allowing({ PathPrefix: '/' })];
      expect(rulesFor(usual, fromWeb({ Permissions }))).toEqual(deniedByRequest);
    });

    it('permissions before an unknown one keep their effect', () => {
      const open = allowing({ PathPrefix: '/open' });
      expect(rulesFor(usual, fromWeb({ Permissions: [open, allowing({}, { JWT })] }))).toEqual(
        rulesFor(usual, fromWeb({ Permissions: [open, { Action: 'deny' }] })),
      );
    });

    it("a peer's service is not the local one of that name", () => {
      const peer = fromWeb({ Action: 'allow', SourcePeer: 'east' });
      expect(rulesFor(usual, peer)).toEqual(rulesFor(usual));
      expect(rulesFor(usual, peer, fromWeb({ Action: 'deny' }))).toEqual(denied);
    });

    it('empty fields of later versions change nothing', () => {
      const empty = { JWT: null, SourceSamenessGroup: '', SourcePartition: 'default' };
      expect(rulesFor(usual, fromWeb({ Action: 'allow', ...empty }))).toEqual(
        rulesFor(usual, fromWeb({ Action: 'allow' })),
      );
    });
  },
);

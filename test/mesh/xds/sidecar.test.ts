/** Resources of Consul 1.16 for the Envoys of two services, compared with ours. */

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { encodeResource } from '../../../src/mesh/xds/codec.ts';
import { CLUSTER_TYPE, ENDPOINT_TYPE, LISTENER_TYPE } from '../../../src/mesh/xds/envoy.ts';
import { sidecarResources } from '../../../src/mesh/xds/sidecar/resources.ts';
import type { SidecarProxy, SidecarState } from '../../../src/mesh/xds/sidecar/state.ts';
import { AccessLogs } from '../../../src/model/config-entry/access-logs.ts';
import { gateway, instance } from '../../support/federation/instances.ts';
import { strictSlashesOf } from '../../support/mesh/gateway-resources.ts';
import { resourceJson } from '../../support/mesh/proto-json.ts';
import { asConsul } from './as-consul.ts';
import { chain, intention, sidecar, upstream } from './sidecar-state.ts';

type Json = Readonly<Record<string, unknown>>;
type Recorded = Readonly<Record<Kind, readonly Json[]>>;

const TYPES = {
  clusters: CLUSTER_TYPE,
  endpoints: ENDPOINT_TYPE,
  listeners: LISTENER_TYPE,
} as const;
type Kind = keyof typeof TYPES;

const TRUST_DOMAIN = '61962aee-4e39-0b6d-47eb-fcbdf82e0cc2.consul';

const recorded = JSON.parse(
  readFileSync(new URL('../../vectors/xds/sidecars.json', import.meta.url), 'utf8'),
) as Readonly<Record<string, Recorded>>;

/** The certificates in the recording, which are equal in all resources of a case. */
function certificateOf({ listeners }: Recorded): SidecarState['certificate'] {
  const text = JSON.stringify(listeners);
  const pem = (after: string): string => {
    const [, found = '""'] = new RegExp(`"${after}":\\{"inlineString":("[^"]*")`).exec(text) ?? [];
    return JSON.parse(found) as string;
  };
  return {
    chainPem: pem('certificateChain'),
    keyPem: '<private key>',
    rootsPem: pem('trustedCa'),
  };
}

/** `web` in dc1, which calls `api` in dc2. */
function web(
  protocol: string,
  mode: 'local' | 'remote',
  hash = '',
  settings: Partial<SidecarProxy> = {},
): Partial<SidecarState> {
  const gateways = {
    local: ['dc1', gateway({ port: 8443, address: '127.67.1.9' })],
    remote: ['dc2', gateway({ port: 8443, address: '127.67.2.9' })],
  } as const;
  const [datacenter, way] = gateways[mode];
  return {
    proxy: sidecar({
      address: '127.67.1.5',
      port: 21_000,
      localServiceAddress: '127.67.1.5',
      ...settings,
    }),
    upstreams: [
      upstream('api?dc=dc2', {
        bind: { address: '127.67.1.5', port: 9191 },
        chain: chain('api', { datacenter: 'dc2', protocol, mode, hash, trustDomain: TRUST_DOMAIN }),
        instances: new Map([['api.default.dc2', [instance('api', { port: 21_000 })]]]),
        gateways: new Map([[datacenter, [way]]]),
      }),
    ],
  };
}

/** `api` in dc2. */
function api(protocol: string): Partial<SidecarState> {
  const address = '127.67.2.5';
  const config = { protocol };
  const proxy = sidecar({ address, port: 21_000, localServiceAddress: address, config });
  return { datacenter: 'dc2', proxy };
}

const requests = [
  { Action: 'allow', path: '/ok', Methods: ['GET'] },
  { Action: 'deny', path: '/', Methods: null },
];

const STATES: Readonly<Record<string, Partial<SidecarState>>> = {
  web: web('tcp', 'local'),
  'web, api speaks http': web('http', 'local'),
  'web, gateways of the other datacenter': web('http', 'remote', 'dd412229', {
    accessLogs: { ...AccessLogs.zero(), Enabled: true },
  }),
  'api denied to web': { ...api('tcp'), intentions: [intention('web', 'deny')] },
  'api over http, some requests allowed': {
    ...api('http'),
    intentions: [intention('*', 'deny', { precedence: 8 }), intention('web', '', { requests })],
  },
};

/** Ours uses newer fields in place of deprecated ones, and leaves out Envoy's defaults. */
function inNewerFields(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inNewerFields);
  if (value === null || typeof value !== 'object') return value;
  const entries = Object.entries(value).flatMap(([key, one]): [string, unknown][] => {
    if (key === 'googleRe2') return [];
    // The recorded version did not normalize the paths of incoming requests.
    if (key === 'routeConfig' && (one as Json)['name'] === 'public_listener') {
      return [
        [key, inNewerFields(one)],
        ['normalizePath', true],
        ...Object.entries(strictSlashesOf(value as Json)),
      ];
    }
    if (key === 'safeRegexMatch') return [['stringMatch', { safeRegex: inNewerFields(one) }]];
    if (key === 'matchSubjectAltNames') {
      const names = (one as readonly Json[]).map((matcher) => ({ sanType: 'URI', matcher }));
      return [['matchTypedSubjectAltNames', names]];
    }
    return [[key, inNewerFields(one)]];
  });
  return Object.fromEntries(entries);
}

const nameOf = (resource: Json): string => String(resource['name'] ?? resource['clusterName']);
const byName = (resources: readonly Json[]): readonly Json[] =>
  [...resources].sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));

describe.each(Object.keys(recorded))('%s', (name) => {
  const expected = recorded[name] as Recorded;
  const state: SidecarState = {
    datacenter: 'dc1',
    trustDomain: TRUST_DOMAIN,
    certificate: certificateOf(expected),
    proxy: sidecar({}),
    intentions: [],
    intentionsDefault: 'allow',
    upstreams: [],
    ...STATES[name],
  };
  it.each(Object.keys(TYPES) as Kind[])('gives the same %s', (kind) => {
    const resources = sidecarResources(state)[kind].map((resource) =>
      asConsul(resourceJson(TYPES[kind], encodeResource(TYPES[kind], resource))),
    );
    expect(byName(resources)).toEqual(byName(expected[kind]).map(inNewerFields));
  });
});

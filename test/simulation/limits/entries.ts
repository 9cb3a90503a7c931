/** The subjects for the kinds of config entries. */

import { createPublicKey } from 'node:crypto';
import {
  ConfigEntryRequest,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import { ENTRY_RECORDS } from '../../../src/model/config-entry/kinds.ts';
import { inputOf } from '../../../src/model/json/record-input.ts';
import type { RecordCodec } from '../../../src/model/record.ts';
import { CONFIG_ENTRY_APPLY } from '../../../src/rpc/methods/config-entry.ts';
import { REQUEST_LIMITS } from '../../../src/wire/msgpack/limits.ts';
import { decode, encode } from '../../../src/wire/msgpack/schema.ts';
import { type Answered, ROOT } from '../../support/acl/acl-agent.ts';
import { testCertificate } from '../../support/protocols/tls-files.ts';
import type { Json, SampleObject } from './cases.ts';
import type { Names, Server } from './server.ts';
import { answered, pathOf, readUnlimited, type Subject } from './subject.ts';

const { certPem, keyPem } = testCertificate('web');

export const KEYS = {
  privatePem: keyPem,
  publicPem: createPublicKey(keyPem).export({ format: 'pem', type: 'spki' }).toString(),
};

const route = (HTTP: SampleObject): SampleObject => ({ Routes: () => ({ Match: { HTTP } }) });
const ways = ['Exact', 'Prefix', 'Suffix', 'Regex'];
const permitting = (more: SampleObject): SampleObject => ({
  Sources: () => ({ Name: 'caller', Permissions: () => ({ Action: 'allow', ...more }) }),
});
const remote = (more: SampleObject): SampleObject => ({
  JSONWebKeySet: { Remote: { URI: 'https://keys.test/', ...more } },
});
const LOCAL_KEYS = { JSONWebKeySet: { Local: { Filename: '/keys' } } };
const PARENTS: SampleObject = { Parents: (at) => ({ Name: `gateway-${at}` }) };
const SERVICES: SampleObject = { Services: (at) => ({ Name: at === 0 ? 'web' : `s${at}` }) };
const EXPOSE: SampleObject = {
  Expose: { Paths: (at) => ({ Path: `/${at}`, ListenerPort: 20_000 + at, LocalPathPort: 80 }) },
};
const SUITES = { CipherSuites: () => 'TLS_RSA_WITH_AES_128_GCM_SHA256' };
const TLS = { Enabled: true, SDS: { ClusterName: 'sds', CertResource: 'web' }, ...SUITES };

/** Without `Kind`, and without `Name` if that is `web`. */
const SAMPLES: Readonly<Record<string, readonly SampleObject[]>> = {
  'service-defaults': [
    { Name: 'own', Protocol: 'http', ...EXPOSE },
    { Name: 'own', UpstreamConfig: { Overrides: (at) => ({ Name: `up-${at}` }) } },
    { Name: 'own', Destination: { Addresses: (at) => `a${at}.test`, Port: 80 } },
  ],
  'proxy-defaults': [
    { Name: 'global', ...EXPOSE },
    { Name: 'global', AccessLogs: { Type: 'file', Path: '/log' } },
  ],
  'service-router': [
    { Routes: () => ({}) },
    ...ways.map((way) => route({ Header: (at) => ({ Name: `h${at}`, [way]: 'a' }) })),
    ...ways
      .map((way) => route({ QueryParam: (at) => ({ Name: `q${at}`, [way]: 'a' }) }))
      .filter((_, at) => at % 3 === 0),
    route({ Methods: () => 'GET', PathExact: '/' }),
    {
      Routes: () => ({ Match: { HTTP: { PathPrefix: '/' } }, Destination: { PrefixRewrite: '/' } }),
    },
  ],
  'service-splitter': [
    { Splits: (at) => ({ Weight: at === 0 ? 100 : 0, Service: at === 0 ? 'web' : `s${at}` }) },
  ],
  'service-resolver': [
    { Subsets: { one: { Filter: 'Service.Port == 80' } } },
    { Redirect: { Service: 'other' } },
    { Failover: { '*': { Datacenters: (at) => `dc-${at}` } } },
    { Failover: { '*': { Targets: (at) => ({ Datacenter: `dc-${at}` }) } } },
    {
      LoadBalancer: {
        Policy: 'maglev',
        HashPolicies: () => ({ Field: 'cookie', FieldValue: 'a' }),
      },
    },
  ],
  'ingress-gateway': [
    { TLS, Listeners: (at) => ({ Port: 1 + at, Protocol: 'http', ...SERVICES }) },
    {
      Listeners: () => ({
        Port: 1,
        Protocol: 'http',
        Services: () => ({ Name: 'web', Hosts: (at) => `h${at}.test` }),
      }),
    },
  ],
  'terminating-gateway': [
    { Services: (at) => ({ Name: `s${at}`, CAFile: '/a', CertFile: '/c', KeyFile: '/k' }) },
  ],
  'service-intentions': [
    { Sources: (at) => ({ Name: `s${at}`, Action: 'allow' }) },
    permitting({ HTTP: { Methods: () => 'GET', PathExact: '/' } }),
    ...[...ways, 'Contains'].map((way) =>
      permitting({ HTTP: { Header: (at) => ({ Name: `h${at}`, [way]: 'a' }) } }),
    ),
    permitting({
      HTTP: { PathPrefix: '/' },
      JWT: {
        Providers: () => ({ Name: 'base', VerifyClaims: () => ({ Path: () => 'a', Value: 'b' }) }),
      },
    }),
  ],
  'exported-services': [
    {
      Name: 'default',
      Services: (at) => ({ Name: `s${at}`, Consumers: (place) => ({ Peer: `p${place}` }) }),
    },
  ],
  mesh: [{ TLS: { Incoming: SUITES } }],
  'api-gateway': [
    { Listeners: (at) => ({ Name: `l${at}`, Port: 1 + at, Protocol: 'http' }) },
    {
      Listeners: () => ({
        Name: 'l',
        Port: 1,
        Protocol: 'http',
        TLS: { Certificates: (at) => ({ Name: `c${at}` }), ...SUITES },
      }),
    },
  ],
  'http-route': [
    { ...PARENTS, Hostnames: (at) => `h${at}.test`, Rules: () => ({}) },
    {
      ...PARENTS,
      Rules: () => ({ ...SERVICES, Matches: () => ({ Path: { Match: 'prefix', Value: '/' } }) }),
    },
    ...['Headers', 'Query'].map(
      (part): SampleObject => ({
        ...PARENTS,
        Rules: () => ({
          Matches: () => ({ [part]: (at) => ({ Match: 'exact', Name: `n${at}`, Value: 'a' }) }),
        }),
      }),
    ),
  ],
  'tcp-route': [{ ...PARENTS, ...SERVICES }],
  'inline-certificate': [{ Certificate: certPem, PrivateKey: keyPem }],
  'file-system-certificate': [{ Certificate: '/cert', PrivateKey: '/key' }],
  'jwt-provider': [
    {
      ...LOCAL_KEYS,
      Locations: (at) => ({ Header: { Name: `h${at}` } }),
      Forwarding: { HeaderName: 'h' },
    },
    ...['QueryParam', 'Cookie'].map((place) => ({
      ...LOCAL_KEYS,
      Locations: () => ({ [place]: { Name: 'a' } }),
    })),
    remote({}),
  ],
};

/** Sends the entry to the server as an agent of Consul does. */
function applied(server: Server, value: Json, Kind: string): Promise<Answered> {
  const record = ENTRY_RECORDS.get(Kind) as Pick<
    RecordCodec<object>,
    'zero'
  > as RecordCodec<object>;
  const entry = readUnlimited(inputOf(record), value);
  const Entry = configEntryRow(encode(record, entry), Kind);
  const sent = encode(ConfigEntryRequest, {
    Kind,
    Datacenter: '',
    Op: 'upsert',
    Token: ROOT,
    Entry,
  });
  const received = () => decode(ConfigEntryRequest, sent, 0, REQUEST_LIMITS);
  server.writtenBytes += Entry.body.length;
  const call = async () => server.context.rpc.call(CONFIG_ENTRY_APPLY, received());
  return answered(server.step('ConfigEntry.Apply', call));
}

/** The settings for all proxies are merged into those of the sidecar of `web`. */
export function entryNames(kind: string, name: string): Names {
  const other = name === 'global' ? 'web' : name;
  return { '{kind}': kind, '{kind}/{name}': `${kind}/${name}`, '{id}': 'web-sidecar-proxy', other };
}

export const ENTRY_SUBJECTS: readonly Subject[] = Object.entries(SAMPLES).map(([Kind, samples]) => {
  const nameOf = ({ Name = Kind }: Json) => (Kind === 'proxy-defaults' ? 'global' : String(Name));
  return {
    record: Kind,
    // The kind selects the record. The agent replaces what a caller sends in the others.
    fields: Kind === 'proxy-defaults' ? /^(?!Kind$|Name$)/ : /^(?!Kind$|Status\.|.*LegacyID)/,
    samples: samples.map((sample) => ({
      Kind,
      ...(Kind !== 'mesh' && { Name: 'web' }),
      ...sample,
    })),
    write: (server, value, way) =>
      way === 'limited' ? server.write('PUT /v1/config', value) : applied(server, value, Kind),
    names: (value) => entryNames(Kind, nameOf(value)),
    removal: (value) => [`DELETE /v1/config/${Kind}/${pathOf(nameOf(value))}`],
  };
});

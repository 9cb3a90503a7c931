/** Goal: checks of a service whose proxy exposes them use the proxy, each with its own port. */

import { expect, it } from 'vitest';
import { checkRegistrationInput } from '../../../src/agent/local/bodies.ts';
import { checkDefinition } from '../../../src/agent/local/check-rules.ts';
import type { CheckDefinition } from '../../../src/agent/local/definitions.ts';
import { checkPaths } from '../../../src/agent/local/exposed-checks.ts';
import {
  emptyLocalState,
  type LocalState,
  localView,
  withCheck,
  withExposedChecks,
  withoutCheck,
  withService,
} from '../../../src/agent/local/state.ts';
import { ConnectProxyConfig, NodeService } from '../../../src/model/catalog/catalog.ts';

const PORTS = { min: 21_500, max: 21_502 };
const OF_WEB = { DestinationServiceName: 'web', DestinationServiceID: 'web' };

function check(id: string, asked: object): CheckDefinition {
  const described = { ...checkRegistrationInput.zero(), ...asked };
  return checkDefinition(described, {
    id,
    name: id,
    serviceId: 'web',
    token: '',
    origin: 'client',
  });
}

const HTTP = check('http', { HTTP: 'http://127.0.0.9:9090/health?deep=1' });
const GRPC = check('grpc', { GRPC: '127.0.0.9:9091/web' });
const DIRECT = [
  check('https', { HTTP: 'https://127.0.0.9:9090/health' }),
  check('tcp', { TCP: '127.0.0.9:9090' }),
];

/** The proxy itself uses the first port of the range for a path of its own. */
function state(Checks: boolean, ...checks: readonly CheckDefinition[]): LocalState {
  const Path = { ListenerPort: 21_500, LocalPathPort: 9090, Path: '/metrics' };
  const Expose = { Checks, Paths: [{ ...Path, Protocol: '', ParsedFromCheck: false }] };
  const proxy = { ...ConnectProxyConfig.zero(), ...OF_WEB, Expose };
  const rows = [
    NodeService.of({ ID: 'web', Service: 'web', Port: 9090 }),
    NodeService.of({ Kind: 'connect-proxy', ID: 'proxy', Address: '127.0.0.5', Proxy: proxy }),
  ];
  return rows.reduce(
    (so, service) =>
      withService(
        so,
        { service, token: '', origin: 'client' },
        service.ID === 'web' ? checks : [],
        'replace',
      ),
    emptyLocalState('n1'),
  );
}

const runs = ({ exposed }: LocalState) =>
  Object.fromEntries(Array.from(exposed, ([id, { run }]) => [id, 'url' in run ? run.url : run]));

it('redirects HTTP and gRPC checks to unused ports', () => {
  const exposed = withExposedChecks(state(true, HTTP, GRPC, ...DIRECT), PORTS);
  expect(runs(exposed)).toEqual({
    http: 'http://127.0.0.5:21501/health?deep=1',
    grpc: { ...GRPC.run, address: '127.0.0.5:21502/web' },
  });
  const common = { ParsedFromCheck: true };
  expect(checkPaths(localView(exposed), 'proxy')).toEqual([
    { ...common, Path: '/health', LocalPathPort: 9090, ListenerPort: 21_501, Protocol: 'http' },
    {
      ...common,
      Path: '/grpc.health.v1.Health/Check',
      LocalPathPort: 9091,
      ListenerPort: 21_502,
      Protocol: 'http2',
    },
  ]);
  expect(checkPaths(localView(exposed), 'other')).toEqual([]);
});

it('keeps the port of a check when others are added and removed', () => {
  const both = withExposedChecks(state(true, HTTP, GRPC), PORTS);
  expect(withExposedChecks(both, PORTS)).toBe(both);
  const one = withExposedChecks(withoutCheck(both, 'http'), PORTS);
  expect([...one.exposed.values()]).toEqual([both.exposed.get('grpc')]);
});

it('checks the service directly when the proxy exposes nothing, or no port is free', () => {
  expect(runs(withExposedChecks(state(false, HTTP), PORTS))).toEqual({});
  expect(runs(withExposedChecks(state(true, HTTP), null))).toEqual({});
  expect(runs(withExposedChecks(state(true, HTTP), { min: 21_500, max: 21_500 }))).toEqual({});
});

it.each<[string, string, Partial<ConnectProxyConfig>]>([
  ['a proxy of another service', 'connect-proxy', { ...OF_WEB, DestinationServiceName: 'job' }],
  ['a service that is no proxy', '', OF_WEB],
  ['a proxy that names no instance', 'connect-proxy', { DestinationServiceName: 'job' }],
  ['a gateway', 'mesh-gateway', {}],
])('%s gets neither the checks of a service nor those of the node', (_, Kind, destination) => {
  const Expose = { Checks: true, Paths: null };
  const proxy = { ...ConnectProxyConfig.zero(), ...destination, Expose };
  const service = NodeService.of({ Kind, ID: 'job', Service: 'job', Proxy: proxy });
  const beside = (Checks: boolean) => {
    const before = withCheck(state(Checks, HTTP), { ...HTTP, id: 'of-node', serviceId: '' });
    const after = withService(before, { service, token: '', origin: 'client' }, [], 'keep');
    return withExposedChecks(after, PORTS);
  };
  expect(runs(beside(false))).toEqual({});
  expect(runs(beside(true))).toEqual({ http: 'http://127.0.0.5:21501/health?deep=1' });
  expect(checkPaths(localView(beside(true)), 'job')).toEqual([]);
});

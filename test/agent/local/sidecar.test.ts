/** Goal: a sidecar that is registered with its service is the same as in Consul. */

import { expect, it } from 'vitest';
import { serviceRegistrationInput } from '../../../src/agent/local/bodies.ts';
import type { Registration } from '../../../src/agent/local/definitions.ts';
import { registeredService } from '../../../src/agent/local/registration.ts';
import {
  emptyLocalState,
  type LocalState,
  localView,
  portForSidecar,
  withoutService,
  withRegistration,
} from '../../../src/agent/local/state.ts';
import { decodeJson } from '../../../src/model/json/input.ts';

const PORTS = { min: 21_000, max: 21_002 };

function refusals(body: object): readonly string[] {
  const read = registeredService(decodeJson(serviceRegistrationInput, JSON.stringify(body)), 't');
  return read.ok ? [] : read.texts;
}

function described(body: object): Registration {
  const read = registeredService(decodeJson(serviceRegistrationInput, JSON.stringify(body)), 't');
  if (!read.ok) throw new Error(read.texts.join());
  return read;
}

function after(bodies: readonly object[], before = emptyLocalState('n1')): LocalState {
  return bodies.reduce<LocalState>(
    (state, body) => withRegistration(state, described(body), 'keep', PORTS),
    before,
  );
}

function rowOf(state: LocalState, id: string) {
  return localView(state).services.get(id);
}

const web = { Name: 'web', Port: 80, Connect: { SidecarService: {} } };

it('uses the values of its service for all missing fields', () => {
  const full = { ...web, ID: 'web1', Tags: ['a'], Meta: { k: 'v' }, Address: '10.0.0.7' };
  const state = after([full]);
  expect(rowOf(state, 'web1-sidecar-proxy')).toMatchObject({
    token: 't',
    service: {
      Kind: 'connect-proxy',
      Service: 'web-sidecar-proxy',
      Tags: ['a'],
      Meta: { k: 'v' },
      Address: '10.0.0.7',
      TaggedAddresses: { lan_ipv4: { Address: '10.0.0.7', Port: 21_000 } },
      Port: 21_000,
      Weights: { Passing: 1, Warning: 1 },
      Proxy: {
        DestinationServiceName: 'web',
        DestinationServiceID: 'web1',
        LocalServiceAddress: '127.0.0.1',
        LocalServicePort: 80,
      },
    },
  });
  const checks = [...localView(state).checks.values()].map(({ definition }) => definition);
  expect(checks).toMatchObject([
    {
      id: 'service:web1-sidecar-proxy:1',
      name: 'Connect Sidecar Listening',
      run: { kind: 'tcp', address: '10.0.0.7:21000', intervalMs: 10_000 },
    },
    {
      id: 'service:web1-sidecar-proxy:2',
      name: 'Connect Sidecar Aliasing web1',
      run: { kind: 'alias', service: 'web1' },
    },
  ]);
});

it('keeps the fields of the sidecar definition', () => {
  const SidecarService = {
    Port: 9_999,
    Tags: ['own'],
    Token: 'own',
    Check: { TTL: '10s' },
    Proxy: { LocalServicePort: 81 },
  };
  const state = after([{ ...web, Connect: { SidecarService } }]);
  expect(rowOf(state, 'web-sidecar-proxy')).toMatchObject({
    token: 'own',
    service: { Port: 9_999, Tags: ['own'], Proxy: { LocalServicePort: 81 } },
  });
  expect([...localView(state).checks.keys()]).toEqual(['service:web-sidecar-proxy']);
});

it('gives each sidecar the lowest free port, and the same one after a new registration', () => {
  const named = (Name: string) => ({ ...web, Name });
  const state = after([{ Name: 'taken', Port: 21_001 }, named('a'), named('b'), named('a')]);
  const ports = ['a', 'b'].map((name) => rowOf(state, `${name}-sidecar-proxy`)?.service.Port);
  expect(ports).toEqual([21_000, 21_002]);
  expect(portForSidecar(state, described(named('c')), PORTS)).toMatchObject({
    message:
      'no port provided for sidecar_service and none left in the configured range [21000, 21002]',
  });
  expect(portForSidecar(state, described(named('c')), null)).toMatchObject({
    message: 'no port provided for sidecar_service and auto-assignment disabled in config',
  });
});

it('removes the sidecar with its service, but no other service with the same ID', () => {
  const gone = withoutService(after([web]), 'web');
  expect([...localView(gone).services.keys(), ...localView(gone).checks.keys()]).toEqual([]);
  const own = after([{ Name: 'web' }, { Name: 'web-sidecar-proxy' }]);
  expect([...localView(withoutService(own, 'web')).services.keys()]).toEqual(['web-sidecar-proxy']);
});

it('rejects an invalid sidecar', () => {
  const sidecar = (SidecarService: object) => ({ ...web, Connect: { SidecarService } });
  expect(refusals(sidecar({ ID: 'own', Connect: { SidecarService: {} } }))).toEqual([
    'A SidecarService cannot specify an ID as this is managed by the agent',
    'A SidecarService cannot have a nested SidecarService',
  ]);
  expect(refusals(sidecar({ Check: { HTTP: 'http://x' } }))).toEqual([
    'Invalid check in sidecar_service: Interval must be > 0 for Script, HTTP, or TCP checks',
  ]);
  expect(refusals(sidecar({ Meta: { 'consul-x': '1' } }))).toEqual([
    "Invalid SidecarService: Couldn't load metadata pair ('consul-x', '1'): " +
      "Key prefix 'consul-' is reserved for internal use",
  ]);
  expect(refusals({ ...sidecar({}), Kind: 'mesh-gateway' })).toEqual([
    'A mesh-gateway cannot have a sidecar service defined',
  ]);
});

import { expect, it } from 'vitest';
import { type SidecarCandidate, sidecarOf } from '../../src/cli/sidecar.ts';

const sidecar = (ID: string, DestinationServiceID: string): SidecarCandidate => ({
  Kind: 'connect-proxy',
  ID,
  Proxy: { DestinationServiceID },
});

it('finds the sidecar of a service whatever the case of its ID', () => {
  const services = [{ ID: 'Web' }, sidecar('Web-sidecar-proxy', 'Web'), sidecar('other', 'api')];
  expect(sidecarOf('web', services)).toBe('Web-sidecar-proxy');
  expect(sidecarOf('Web', services)).toBe('Web-sidecar-proxy');
  expect(() => sidecarOf('db', services)).toThrow('No sidecar proxy registered for db');
  expect(() => sidecarOf('db', [])).toThrow('With ACLs, give a token');
});

it('refuses to choose between several sidecars', () => {
  const services = [sidecar('first', 'web'), sidecar('second', 'web')];
  expect(() => sidecarOf('web', services)).toThrow('following IDs: first, second');
});

/** The kinds of config entries that can be written, each with a small valid example. */

import type { Fields } from './entry-text.ts';

export interface Kind {
  readonly purpose: string;
  readonly example: Fields;
}

export const KINDS: Readonly<Record<string, Kind>> = {
  'service-defaults': {
    purpose: 'The protocol and the gateway mode of one service.',
    example: { Name: 'web', Protocol: 'http' },
  },
  'proxy-defaults': {
    purpose: 'Settings of all proxies.',
    example: { Name: 'global', MeshGateway: { Mode: 'local' } },
  },
  'service-resolver': {
    purpose: 'Subsets of a service, redirects, and failover to other datacenters.',
    example: { Name: 'web', ConnectTimeout: '5s', Failover: { '*': { Datacenters: ['dc2'] } } },
  },
  'service-router': {
    purpose: 'Sends HTTP requests to other services by path, header or method.',
    example: {
      Name: 'web',
      Routes: [
        { Match: { HTTP: { PathPrefix: '/admin' } }, Destination: { RequestTimeout: '5s' } },
      ],
    },
  },
  'service-splitter': {
    purpose: 'Divides HTTP requests between services or subsets by weight.',
    example: { Name: 'web', Splits: [{ Weight: 100, Service: 'web' }] },
  },
  'service-intentions': {
    purpose: 'All intentions to one service.',
    example: { Name: 'db', Sources: [{ Name: 'web', Action: 'allow' }] },
  },
  'ingress-gateway': {
    purpose: 'Ports on which clients outside the mesh reach its services.',
    example: {
      Name: 'ingress',
      Listeners: [{ Port: 8080, Protocol: 'tcp', Services: [{ Name: 'db' }] }],
    },
  },
  'terminating-gateway': {
    purpose: 'Services outside the mesh that its services reach through a gateway.',
    example: { Name: 'terminating', Services: [{ Name: 'billing' }] },
  },
  mesh: {
    purpose: 'Settings of the whole mesh.',
    example: { TransparentProxy: { MeshDestinationsOnly: true } },
  },
};

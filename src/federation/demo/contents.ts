/** What the demo writes into its federation, so that there is something to see. */

import type { Endpoint } from '../../world/world.ts';
import { demoHost, HOSTS } from './addresses.ts';
import { type DemoPlan, demoServiceName } from './plan.ts';

/** A `PUT` to an agent. */
export interface DemoWrite {
  readonly path: string;
  readonly body: object;
}

/** Besides the service that calls another datacenter. Some are only in the first one, or not there. */
const SERVICES = [
  { Name: 'web', ID: 'web-1', Tags: ['v2'], where: 'all' },
  { Name: 'web', ID: 'web-2', Tags: ['v2', 'canary'], where: 'all' },
  { Name: 'api', ID: 'api', Tags: ['v1'], where: 'all' },
  { Name: 'billing', ID: 'billing', Tags: ['primary'], where: 'first' },
  { Name: 'search', ID: 'search', Tags: [], where: 'others' },
];

/** Where the demo itself answers for all services of a datacenter. */
export function servicesAt({ settings, datacenters }: DemoPlan, dc: string): Endpoint {
  return demoHost(settings.network, datacenters.indexOf(dc) + 1, HOSTS.services).at('services');
}

/** For the first server of a datacenter, in order. */
export function demoWrites(plan: DemoPlan, dc: string): readonly DemoWrite[] {
  const { address: Address, port: Port } = servicesAt(plan, dc);
  const register = (service: object): DemoWrite => {
    const Check = { Name: 'HTTP', HTTP: `http://${Address}:${Port}/`, Interval: '10s' };
    const body = { ...service, Address, Port, Check: { ...Check, Status: 'passing' } };
    return { path: '/v1/agent/service/register', body };
  };
  const sidecar = plan.sidecars.find((one) => one.dc === dc);
  const Connect = sidecar && { SidecarService: sidecar.registration };
  const place = dc === plan.datacenters[0] ? 'first' : 'others';
  const here = SERVICES.filter(({ where }) => where === 'all' || where === place);
  return [
    register({ Name: demoServiceName(dc), Connect }),
    ...here.map(({ Name, ID, Tags }) => register({ Name, ID, Tags })),
    { path: '/v1/kv/web/settings', body: { greeting: `Hello from ${dc}`, pageSize: 20 } },
    { path: '/v1/kv/api/limits', body: { requestsPerSecond: 100 } },
    ...(sidecar === undefined ? [] : [intention(dc, sidecar.upstream.dc)]),
  ];
}

function intention(from: string, to: string): DemoWrite {
  const names = `source=${demoServiceName(from)}&destination=${demoServiceName(to)}`;
  const body = { Action: 'allow', Description: 'Deny it, and the call of the demo fails.' };
  return { path: `/v1/connect/intentions/exact?${names}`, body };
}

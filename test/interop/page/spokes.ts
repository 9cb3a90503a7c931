// The map of a hub with fifty spokes, one of which is cut off. The page gets that status from the test.

import type { Federation } from '../../../src/api/page/app/views/federation/status.ts';
import { sentRemedy } from '../../../src/base/shell/remedy.ts';

export function fiftySpokes(): Federation {
  const names = ['hub', ...Array.from({ length: 50 }, (_, at) => `shop-${at + 1}`)];
  const Cause = 'shop-7 only dials out, and has no tunnel to hub.';
  const Fault = {
    ID: 'way.none',
    Hop: 'route',
    Datacenter: 'shop-7',
    Cause,
    ...sentRemedy(['Start it.']),
  };
  const lost = { Health: 'critical', Fault } as const;
  const link = (from: string, To: string) => {
    const base = { To, Node: from, Health: 'passing', State: 'up', RoundTripMs: null } as const;
    if (To === 'shop-7') return { ...base, ...lost, State: 'down', Way: 'none' };
    if ([from, To].includes('hub')) return { ...base, Way: 'tunnel', RoundTripMs: 23 };
    return { ...base, Way: 'relayed', Relays: ['hub'] };
  };
  const Datacenters = names.map((Name) => {
    const gateway = { ID: 'g', Node: Name, Address: '', WANAddress: 'hub.example.com:443' };
    return {
      Name,
      Report: Name === 'shop-7' ? ('missing' as const) : ('current' as const),
      Leader: Name,
      Servers: [{ Node: Name, Status: 'alive' }],
      Gateways: [{ ...gateway, Health: 'passing' as const, DialsOut: Name !== 'hub' }],
      Links: names.filter((to) => to !== Name).map((to) => link(Name, to)),
      Copies: [],
      Certificates: [],
      Findings: Name === 'shop-7' ? [lost] : [],
    };
  });
  return {
    Healthy: false,
    Summary: Cause,
    Datacenter: 'hub',
    Primary: 'hub',
    Findings: [lost],
    Datacenters,
  };
}

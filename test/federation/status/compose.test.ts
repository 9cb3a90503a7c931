/** How the reports of several servers become one status, and in which order faults are shown. */

import { expect, it } from 'vitest';
import { silenceFault } from '../../../src/federation/links/faults.ts';
import { datacenterStatus } from '../../../src/federation/status/compose.ts';
import { finding, PASSING, worstFirst } from '../../../src/federation/status/findings.ts';
import type { StatusSources } from '../../../src/federation/status/server-report.ts';
import { LinkStatus, ServerReport } from '../../../src/model/federation/federation-status.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const FAULT = silenceFault({ from: 'east', to: 'west' });

function linksOfServers(...states: readonly ('up' | 'down')[]): readonly LinkStatus[] {
  const sources = {
    datacenter: 'east',
    clock: new ManualClock(),
    servers: () => [],
    leader: () => 's0',
  } as unknown as StatusSources;
  const parts = states.map((State, at) => {
    const Node = `s${at}`;
    const judged = State === 'up' ? PASSING : finding('critical', FAULT);
    const Links = [LinkStatus.of({ To: 'west', State, Node, ...judged })];
    return [Node, { status: ServerReport.of({ Node, Links }), index: 1 }] as const;
  });
  return datacenterStatus(sources, new Map(parts)).Links;
}

it('a link that is down on one server shows as degraded, with the name of that server', () => {
  expect(linksOfServers('up', 'down', 'up')).toMatchObject([
    { State: 'degraded', Health: 'warning', Node: 's1' },
  ]);
});

it('a link that is down on all servers is critical', () => {
  expect(linksOfServers('down', 'down')).toMatchObject([{ State: 'down', Health: 'critical' }]);
});

it('the worst fault comes first, and each cause once', () => {
  const warning = finding('warning', silenceFault({ from: 'east', to: 'north' }));
  const critical = finding('critical', FAULT);
  expect(worstFirst([warning, PASSING, critical, finding('warning', FAULT)])).toEqual([
    critical,
    warning,
  ]);
});

/** The report of the ports of `reach` that do not listen. Only its agent knows that of a port. */

import { shortName } from '../../base/text/short-name.ts';
import { SECOND_MS } from '../../base/time.ts';
import { ADDRESS_GONE, type OwnSidecar, placeOf } from '../../model/catalog/own-sidecar.ts';
import type { ClosedPort } from '../../model/federation/overview.ts';
import type { ReportRules } from './node-reports.ts';

export const PORT_REPORTS: ReportRules<ClosedPort> = {
  everyMs: 10 * SECOND_MS,
  keptMs: 35 * SECOND_MS,
  nodesMax: 1_000,
  itemsMax: 32,
  cut: ({ Source, Service, Place, Port, IsTaken, LacksAddress }) => ({
    ...{ Source: shortName(Source), Service: shortName(Service), Place: shortName(Place) },
    ...{ Port: shortName(Port), IsTaken, LacksAddress },
  }),
};

export interface PortOfNode extends ClosedPort {
  readonly node: string;
}

export function closedPortOf(sidecar: OwnSidecar): ClosedPort {
  const { As: Source, Service, Datacenter: Place, State } = sidecar;
  return {
    Source,
    Service,
    Place,
    Port: placeOf(sidecar),
    IsTaken: State === 'port in use',
    LacksAddress: State === ADDRESS_GONE,
  };
}

/**
 * The methods of `src/rpc/methods/lines.ts`. A line is counted at its near end: that of a site by its hub,
 * and that of a spoke by the datacenters that it dials. So no site and no spoke is asked. Each of them
 * shows only its own line: a site by its own counts, and a spoke by those of the others.
 */

import { LINE_GAUGES, SHARED_ADDRESS } from '../../federation/lines/counts.ts';
import {
  addCountedLines,
  createLineDescriber,
  describeGap,
  readCountedLines,
} from '../../federation/lines/sums.ts';
import { SITE_TUNNELS_META, takesTunnels } from '../../federation/paths/marks.ts';
import { onlyDialsOut, placesIn } from '../../federation/sites/places.ts';
import { hubIn, sitesIn } from '../../federation/sites/records.ts';
import type { DCSpecificRequest } from '../../model/blocks.ts';
import type { CountedLines, CountedLinesRequest, PlaceLine } from '../../model/federation/line.ts';
import { type ServedMethod, serve } from '../../rpc/method.ts';
import { LINE_LIST, LINE_OF_DATACENTER, LINE_OF_SERVER } from '../../rpc/methods/lines.ts';
import { federationState } from '../../state/store/read/small-tables.ts';
import { servicesTable } from '../../state/store/tables.ts';
import type { Metrics } from '../../world/metrics/metrics.ts';
import { type Asking, askServers, DATACENTER_LIMIT_MS } from './asking.ts';

export function lineEndpoints(asking: Asking, metrics: Metrics): readonly ServedMethod[] {
  return [
    serve(LINE_OF_SERVER, ({ Place }) => {
      const all = readCountedLines(
        asking.status.node,
        metrics.readGauges(Object.values(LINE_GAUGES)),
      );
      if (Place === '') return all;
      return {
        ...all,
        Bytes: all.Bytes.filter((one) => [Place, SHARED_ADDRESS].includes(one.Place)),
      };
    }),
    serve(LINE_OF_DATACENTER, (request) => countHere(asking, request)),
    serve(LINE_LIST, (request) => listLines(asking, request)),
  ];
}

/** Asks every server, since each has a gateway, and any may have led. */
async function countHere(asking: Asking, request: CountedLinesRequest): Promise<CountedLines> {
  const answers = await askServers(asking, LINE_OF_SERVER, request);
  const parts = answers.map(([node, one]) =>
    'reply' in one ? one.reply : describeGap(`The counts of ${node} are missing: ${one.error}.`),
  );
  const silent = answers.flatMap(([node, one]) => ('error' in one ? node : []));
  const { Counters } = addCountedLines(parts);
  const uncounted = asking.store
    .view()
    .lookup(servicesTable.by.kind, 'mesh-gateway')
    .filter(({ node, service }) => takesTunnels(service) && !silent.includes(node))
    .flatMap(({ node, service }) => {
      if (service.Meta?.[SITE_TUNNELS_META] === undefined)
        return `The gateway on ${node} is no part of a server, so only its own metrics have its counts.`;
      const isCounted = Counters.some((one) => one.Node === node && one.Process === 'gateway');
      return isCounted
        ? []
        : `The counts of the gateway on ${node} are missing: it does not report.`;
    });
  return addCountedLines([...parts, ...uncounted.map(describeGap)]);
}

async function countIn(asking: Asking, request: CountedLinesRequest): Promise<CountedLines> {
  const { datacenter, status, rpc, ask } = asking;
  const { Datacenter } = request;
  if (Datacenter === datacenter) return countHere(asking, request);
  const state = status.links().get(Datacenter)?.state ?? 'up';
  const outcome =
    state === 'down' || state === 'apart'
      ? { error: `${datacenter} does not reach it` }
      : await ask(`lines of ${Datacenter}`, DATACENTER_LIMIT_MS, (signal) =>
          rpc.call(LINE_OF_DATACENTER, request, signal),
        );
  if ('reply' in outcome) return outcome.reply;
  return describeGap(`The counts of ${Datacenter} are missing: ${outcome.error}.`);
}

async function listLines(
  asking: Asking,
  request: DCSpecificRequest,
): Promise<readonly PlaceLine[]> {
  const { store, datacenter, status, clock } = asking;
  const view = store.view();
  const [{ Token }, ownHub] = [request, hubIn(view)?.name];
  if (ownHub !== undefined) {
    const counted = await countHere(asking, { Datacenter: datacenter, Place: ownHub, Token });
    return [{ ...createLineDescriber(counted, clock.now())(ownHub, 'site'), Name: datacenter }];
  }
  const isSpoke = onlyDialsOut(view, datacenter);
  const federated = [...status.links().keys()].sort().map((name) => ({ name }));
  const places = placesIn(view, datacenter, federated);
  const namesOf = (kind: string) => places.flatMap((one) => (one.kind === kind ? one.name : []));
  const hasTunnels = (name: string): boolean =>
    (federationState(view, name).result?.MeshGateways ?? []).some(({ Service }) =>
      takesTunnels(Service),
    );
  const [sites, spokes] = isSpoke ? [[], [datacenter]] : [sitesIn(view), namesOf('spoke')];
  const hubs = new Set(sites.map(({ hub }) => hub));
  const open = [...(isSpoke ? [] : [datacenter]), ...namesOf('datacenter').filter(hasTunnels)];
  const dialed = spokes.length > 0 ? open : [];
  const counts = await Promise.all(
    [...new Set([...hubs, ...dialed])].map(async (name) => ({
      name,
      counted: await countIn(asking, { Datacenter: name, Place: isSpoke ? datacenter : '', Token }),
    })),
  );
  const describerOf = (names: readonly string[]) => {
    const own = counts.flatMap(({ name, counted }) => (names.includes(name) ? counted : []));
    return createLineDescriber(addCountedLines(own), clock.now());
  };
  const describeSpoke = describerOf(dialed);
  return [
    ...[...hubs].flatMap((hub) => {
      const describe = describerOf([hub]);
      return sites.flatMap((site) => (site.hub === hub ? describe(site.name, 'site') : []));
    }),
    ...spokes.map((name) => describeSpoke(name, 'spoke')),
  ];
}

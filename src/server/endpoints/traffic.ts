/**
 * `Traffic.…` on the leader. Reports have totals and are repeated, so nothing is stored: a new leader
 * has them all within half a minute.
 */

import { FairShare } from '../../base/fair-share.ts';
import { SECOND_MS } from '../../base/time.ts';
import { WorkQueue } from '../../base/work-queue.ts';
import type { RecentRefusals } from '../../federation/overview/refusals.ts';
import { type Calls, REPORTED_CALLS_MAX, type TrafficReport } from '../../model/catalog/traffic.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import {
  TRAFFIC_ALL,
  TRAFFIC_BY_PROXY,
  TRAFFIC_OF_SERVICE,
  TRAFFIC_REPORT,
} from '../../rpc/methods/traffic.ts';
import { servicesTable } from '../../state/store/tables.ts';
import { sortedTexts } from '../../world/sorted-texts.ts';
import { inTurns, type Steps } from '../../world/turns.ts';
import { declaredCalls } from './declared-calls.ts';
import type { ReadDeps } from './deps.ts';

/** Three times the longest pause between two reports of a proxy. */
const KEPT_MS = 90 * SECOND_MS;
/** Beyond this, the service with the most rows loses its oldest reports. */
const ROWS_MAX = 50_000;
const TEXT_MAX = 300;
/** Each so many characters in a report count as a further row, so that the limit bounds the memory. */
const TEXT_OF_A_ROW = 200;

interface Kept {
  readonly service: string;
  readonly node: string;
  readonly id: string;
  readonly atMs: number;
  readonly calls: readonly Calls[];
}

interface TrafficDeps extends ReadDeps {
  /** Absent: nothing notes when calls were refused. */
  readonly refusals?: RecentRefusals;
}

export function trafficEndpoints(deps: TrafficDeps): readonly ServedMethod[] {
  /** The oldest first. */
  const reports = new Map<string, Kept>();
  const rows = new FairShare<string>(ROWS_MAX);
  const forget = (service: string, key: string): void => {
    rows.remove(service, key);
    reports.delete(key);
  };
  const expire = (): void => {
    for (const [key, { service, atMs }] of reports) {
      if (deps.clock.monotonic() - atMs < KEPT_MS) return;
      forget(service, key);
    }
  };
  const current = (): readonly Kept[] => {
    expire();
    return [...reports.values()];
  };
  // A sum can take megabytes, so one is made at a time. That of all calls needs no right, so all callers
  // that wait for it share the next one.
  const summing = new WorkQueue();
  let nextOfAll: Promise<readonly Calls[]> | undefined;
  const sumAll = async (): Promise<readonly Calls[]> => {
    nextOfAll = undefined;
    const counted = await inTurns(sums(current()), deps.clock);
    const declared = await inTurns(declaredCalls(deps.store.view(), deps.datacenter), deps.clock);
    return counted.concat(declared);
  };
  return [
    serve(TRAFFIC_REPORT, ({ Node, Report }) => {
      const calls = checked(deps, Node, Report);
      const { Service: service, ID } = Report;
      const key = JSON.stringify([Node, service, ID]);
      deps.refusals?.note(reports.get(key)?.calls, calls);
      forget(service, key);
      expire();
      if (calls.length === 0) return true;
      reports.set(key, { service, node: Node, id: ID, atMs: deps.clock.monotonic(), calls });
      for (const evicted of rows.add(service, key, sizeOf(key, calls))) reports.delete(evicted);
      return true;
    }),
    serve(TRAFFIC_BY_PROXY, ({ SeriesMax }) => {
      expire();
      // In a fixed order, so that the same rows are left out each time.
      const all = [...reports.keys()].sort().flatMap((key) => {
        const { node: Node, service, id, calls } = reports.get(key) as Kept;
        return calls.map((Calls) => ({ Node, Proxy: `${service}:${id}`, Calls }));
      });
      const rank = ({ Calls }: (typeof all)[number]): number => Number(Calls.Refused === 0);
      return all.sort((a, b) => rank(a) - rank(b)).slice(0, SeriesMax);
    }),
    serve(TRAFFIC_OF_SERVICE, ({ Service }, { signal }) =>
      summing.run(() => inTurns(sums(current(), Service), deps.clock, signal)),
    ),
    serve(TRAFFIC_ALL, () => {
      nextOfAll ??= summing.run(sumAll);
      return nextOfAll;
    }),
  ];
}

function sizeOf(key: string, calls: readonly Calls[]): number {
  // The parts of the key are kept twice.
  let size = Math.floor((2 * key.length) / TEXT_OF_A_ROW);
  for (const { Source, SourceDatacenter, Destination, DestinationDatacenter, Reason } of calls) {
    const places = SourceDatacenter.length + DestinationDatacenter.length;
    const length = Source.length + Destination.length + places + Reason.length;
    size += 1 + Math.floor(length / TEXT_OF_A_ROW);
  }
  return size;
}

/** A sidecar reports only its own end of a call, and a gateway must be registered as one. */
function checked(deps: ReadDeps, node: string, report: TrafficReport): readonly Calls[] {
  const { Service, ID, Calls: calls } = report;
  const texts = [node, Service, ID, ...calls.flatMap((one) => Object.values(one))];
  if (calls.length > REPORTED_CALLS_MAX || texts.some((text) => `${text}`.length > TEXT_MAX)) {
    throw new RpcError(`a report has at most ${REPORTED_CALLS_MAX} rows, with short texts`);
  }
  const isGateway =
    calls.some(({ SeenBy }) => SeenBy === 'gateway') &&
    deps.store
      .view()
      .lookup(servicesTable.by.kind, 'mesh-gateway')
      .some(({ service }) => service.Service === Service);
  return calls.flatMap((one) => {
    const here = deps.datacenter;
    if (one.SeenBy === 'caller') return { ...one, Source: Service, SourceDatacenter: here };
    if (one.SeenBy === 'service')
      return { ...one, Destination: Service, DestinationDatacenter: here };
    return one.SeenBy === 'gateway' && isGateway
      ? { ...one, Source: '', SourceDatacenter: '' }
      : [];
  });
}

/** The calls from and to `service`; without it, all calls. */
function* sums(reports: readonly Kept[], service?: string): Steps<readonly Calls[]> {
  const all = new Map<string, Calls>();
  for (const { calls } of reports) {
    for (const one of calls) {
      if (service !== undefined && one.Source !== service && one.Destination !== service) continue;
      const { SeenBy, Source, SourceDatacenter, Destination, DestinationDatacenter } = one;
      const key = [SeenBy, Source, SourceDatacenter, Destination, DestinationDatacenter].join('\n');
      const known = all.get(key);
      all.set(key, known === undefined ? one : added(known, one));
    }
    yield;
  }
  return (yield* sortedTexts(all.keys())).map((key) => all.get(key) as Calls);
}

function added(older: Calls, newer: Calls): Calls {
  return {
    ...newer,
    Connections: older.Connections + newer.Connections,
    Open: older.Open + newer.Open,
    Refused: older.Refused + newer.Refused,
    BytesSent: older.BytesSent + newer.BytesSent,
    BytesReceived: older.BytesReceived + newer.BytesReceived,
    Reason: newer.Reason || older.Reason,
  };
}

/** What is watched in a large catalog, and the change that concerns it. */

import { LARGE_SERVICE, type LargeCatalog, nodeName, TAGS } from './large.ts';

export interface Row {
  readonly name: string;
  /** One for each watcher, with a query. */
  readonly paths: readonly string[];
  /** Watchers that one change wakes. */
  readonly woken: number;
  /** Changes in one sample. */
  readonly changes: number;
  /** An operation of a transaction; `at` is different for each. */
  change(at: number): object;
  /** Whether a DNS query follows each change. */
  readonly dns?: true;
  /** Whether the answers are so small that `bare.cjs` can stand in for a server. */
  readonly bare?: true;
}

const times = <T>(length: number, make: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => make(at));

/** Five watchers for each of up to 100 services. */
export function smallServicesRow(catalog: LargeCatalog): Row {
  const services = Math.min(100, catalog.smallServices);
  const pathOf = (at: number) =>
    `/v1/health/service/${catalog.serviceAt(catalog.placeOfSmall(at % services))}?`;
  return {
    name: `${services} small services by ${5 * services} watchers`,
    paths: times(5 * services, pathOf),
    woken: 5,
    changes: 2 * services,
    change: (at) => catalog.setCheck(catalog.placeOfSmall(at % services), at),
  };
}

export function catalogRows(catalog: LargeCatalog): readonly Row[] {
  const large = `/v1/health/service/${LARGE_SERVICE}?`;
  const nodes = Math.min(500, catalog.nodes);
  const check = (at: number) => catalog.setCheck({ node: at % 20, slot: 0 }, at);
  const row = (name: string, paths: readonly string[], changes: number, change = check): Row => ({
    name,
    paths,
    woken: paths.length,
    changes,
    change,
  });
  const filter = (at: number) => encodeURIComponent(`Node.Node == "${nodeName(at)}"`);
  const small = (at: number) => catalog.placeOfSmall(at % catalog.smallServices);
  return [
    { ...row('nothing', [], 200), bare: true },
    smallServicesRow(catalog),
    {
      name: `${nodes} nodes by one watcher each`,
      paths: times(nodes, (at) => `/v1/health/node/${nodeName(at)}?`),
      woken: 1,
      bare: true,
      changes: 200,
      change: (at) => catalog.setCheck({ node: at % nodes, slot: 1 }, at),
    },
    {
      ...row(
        'the large service by 20 filters',
        times(20, (at) => `${large}filter=${filter(at)}`),
        20,
      ),
      bare: true,
    },
    row(
      `… by ${TAGS} tags`,
      times(TAGS, (at) => `${large}tag=tag-${at}`),
      5,
    ),
    row(
      '… whole, by 5 watchers',
      times(5, () => large),
      2,
    ),
    { ...row('… one DNS query after the change', [], 10), dns: true },
    row('catalog/services', ['/v1/catalog/services?'], 5, (at) =>
      catalog.setInstance(small(at), at),
    ),
    {
      ...row('health/state/critical', ['/v1/health/state/critical?'], 20, (at) =>
        catalog.setCheck({ node: 0, slot: 9 }, at, 'critical'),
      ),
      bare: true,
    },
    row('health/state/any', ['/v1/health/state/any?'], 2),
    row('internal/ui/services', ['/v1/internal/ui/services?'], 2),
  ];
}

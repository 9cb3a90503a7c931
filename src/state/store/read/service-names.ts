/** The names of all services, each with the tags of its instances. */

import { type ServiceNode, serviceNode } from '../../../model/catalog/catalog.ts';
import { finishTest } from '../../../model/filter/unfinished.ts';
import type { Steps } from '../../../world/turns.ts';
import type { Indexed } from '../blocking-query.ts';
import { maxIndex, serviceRowName } from '../index-rows.ts';
import { type Aggregate, aggregated } from '../list-changes.ts';
import { foundByNode, type PartedList } from '../parts.ts';
import type { Selection } from '../selection.ts';
import { compoundKey, nameKey } from '../table.ts';
import {
  type NameWithTags,
  nodesTable,
  type ServiceRow,
  servicesTable,
  serviceTags,
} from '../tables.ts';
import type { StoreReader } from '../view.ts';
import { nodeByName, onNodesWith } from './catalog.ts';

/** So many instances are filtered again after a change: a list for each service would fill memory. */
export const FEW_INSTANCES_MAX = 128;
/** Estimated size of a counted tag, whose text is that of a row. */
const TAG_BYTES = 48;

type Follow = (name: string, instances: Selection<ServiceRow>) => Steps<readonly ServiceRow[]>;

interface ServiceNamesOptions {
  /** Only instances on nodes with these pairs count. */
  readonly nodeMeta?: Readonly<Record<string, string>> | null;
  /** Only instances that pass count. */
  readonly passes?: ((instance: ServiceNode) => boolean) | null;
  /** Collects the instances of a large service that count, and keeps them up to date. */
  readonly follow?: Follow;
}

/** Service names, each with its sorted tags. */
export function listServices(
  reader: StoreReader,
  options: ServiceNamesOptions = {},
): Indexed<PartedList<NameWithTags>> {
  const filtered = options.passes || Object.keys(options.nodeMeta ?? {}).length > 0;
  const list = filtered ? ofSomeInstances(reader.unwatched, options) : ofAll(reader.unwatched);
  return { index: maxIndex(reader, ...list.changesWith), result: list };
}

function ofAll(reader: StoreReader): PartedList<NameWithTags> {
  const under = (prefix: string) =>
    tagsByName(reader.rows(serviceTags, prefix), ({ value }) => value);
  return {
    by: 'service',
    changesWith: [servicesTable.name],
    nameOf: ([name]) => name,
    all: () => under(''),
    part: (key) => under(compoundKey(key, '')),
  };
}

function ofSomeInstances(
  reader: StoreReader,
  { nodeMeta, passes, follow }: ServiceNamesOptions,
): PartedList<NameWithTags> {
  const hasPairs = onNodesWith(reader, nodeMeta);
  const isWanted = (row: ServiceRow): boolean => {
    if (!hasPairs(row.node)) return false;
    if (!passes) return true;
    const node = nodeByName(reader, row.node);
    return node !== undefined && passes(serviceNode(node, row.service));
  };
  const under = (prefix: string) =>
    tagsByName(reader.rows(servicesTable.by.name, prefix), (row) =>
      isWanted(row) ? [row.service.Service, row.service.Tags ?? []] : undefined,
    );
  return {
    by: 'service',
    changesWith: [servicesTable.name, nodesTable.name],
    nameOf: ([name]) => name,
    all: () => under(''),
    part(key) {
      const name = largeService(reader, key);
      if (name === undefined || follow === undefined) return under(compoundKey(key, ''));
      const all = foundByNode(reader, servicesTable.by.name, nameKey(name), [serviceRowName(name)]);
      return countedTags(name, follow(name, all.filter(isWanted)));
    },
  };
}

/** The name of a part with many instances, if all of them spell it alike. */
function largeService(reader: StoreReader, key: string): string | undefined {
  let name: string | undefined;
  let instances = 0;
  for (const { value, rows } of reader.rows(serviceTags, compoundKey(key, ''))) {
    name ??= value[0];
    if (value[0] !== name) return undefined;
    instances += rows;
  }
  return instances > FEW_INSTANCES_MAX ? name : undefined;
}

class TagCounts implements Aggregate<ServiceRow> {
  readonly counts = new Map<string, number>();

  get bytes(): number {
    return this.counts.size * TAG_BYTES;
  }

  add({ service }: ServiceRow): void {
    for (const tag of service.Tags ?? []) this.counts.set(tag, (this.counts.get(tag) ?? 0) + 1);
  }

  remove({ service }: ServiceRow): void {
    for (const tag of service.Tags ?? []) {
      const left = (this.counts.get(tag) ?? 0) - 1;
      if (left > 0) this.counts.set(tag, left);
      else this.counts.delete(tag);
    }
  }
}

const TAG_COUNTS = { maker: TagCounts, key: '', empty: () => new TagCounts() };

function* countedTags(
  name: string,
  found: Steps<readonly ServiceRow[]>,
): Steps<readonly NameWithTags[]> {
  const instances = yield* found;
  const { counts } = yield* aggregated(instances, TAG_COUNTS);
  return instances.length === 0 ? [] : [[name, [...counts.keys()].sort()]];
}

function* tagsByName<Row>(
  rows: Iterable<Row>,
  tagsOf: (row: Row) => NameWithTags | undefined,
): Steps<readonly NameWithTags[]> {
  const found: NameWithTags[] = [];
  const places = new Map<string, number>();
  let name: string | undefined;
  // Most instances of a service have the same tags: a set is made only when they differ.
  let tags: readonly string[] | Set<string> = [];
  const finish = (): void => {
    if (name === undefined) return;
    // Instances of names that differ only in case are mixed.
    const at = places.get(name) ?? found.length;
    const before = found[at]?.[1];
    found[at] = [name, inOrder(before === undefined ? tags : [...before, ...tags])];
    places.set(name, at);
  };
  for (const row of rows) {
    yield;
    let tagged: NameWithTags | undefined;
    try {
      tagged = tagsOf(row);
    } catch (error) {
      tagged = yield* finishTest(error, tagsOf, row);
    }
    if (tagged === undefined) continue;
    const [service, more] = tagged;
    if (service !== name) {
      finish();
      name = service;
      tags = more;
    } else if (tags instanceof Set) for (const tag of more) tags.add(tag);
    else if (!isSame(tags, more)) tags = new Set([...tags, ...more]);
  }
  finish();
  return found;
}

function isSame(some: readonly string[], others: readonly string[]): boolean {
  return some.length === others.length && some.every((one, at) => one === others[at]);
}

/** Sorts the tags without duplicates. Most lists are sorted already, and a set for each is slow. */
function inOrder(tags: readonly string[] | Set<string>): readonly string[] {
  return !(tags instanceof Set) && isAscending(tags) ? tags : [...new Set(tags)].sort();
}

function isAscending(tags: readonly string[]): boolean {
  for (let at = 1; at < tags.length; at++) {
    if ((tags[at - 1] as string) >= (tags[at] as string)) return false;
  }
  return true;
}

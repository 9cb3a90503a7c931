/** The nodes and services that the latest commits have changed. */

import { serviceRowName } from './index-rows.ts';
import { type PartedList, partKey } from './parts.ts';
import { catalogRowKey } from './peer-catalog.ts';
import { SEPARATOR } from './table.ts';
import {
  checksTable,
  importedChecksTable,
  importedNodesTable,
  importedServicesTable,
  indexTable,
  nodesTable,
  servicesTable,
} from './tables.ts';
import type { Touched } from './watch.ts';

/** Some thousand commits that change one check. Beyond it the older half is dropped. */
export const JOURNAL_BYTES_MAX = 2 * 1024 * 1024;
/** Sizes of an entry without its keys, and of a key without its characters. */
const ENTRY_BYTES = 160;
const KEY_BYTES = 32;

/**
 * The tables whose keys begin with the node. Those of imports begin with the peer, and then the
 * node.
 */
const LOCAL = [nodesTable, servicesTable, checksTable];
const IMPORTED = [importedNodesTable, importedServicesTable, importedChecksTable];

interface Entry {
  /** Number of the view that the commit has published. */
  readonly view: number;
  readonly nodes: readonly string[];
  /** Keys of the index rows that it wrote. */
  readonly indexRows: readonly string[];
  readonly bytes: number;
}

export class Journal {
  #entries: Entry[] = [];
  #bytes = 0;
  #since: number;

  /** `since`: number of the current view. */
  constructor(since: number) {
    this.#since = since;
  }

  /** The journal has all changes after the view with this number. */
  get since(): number {
    return this.#since;
  }

  add(view: number, touched: Touched): void {
    const nodes = new Set<string>();
    let bytes = ENTRY_BYTES;
    const note = (key: string, from: number): void => {
      const { size } = nodes;
      // A part of a text keeps all of it in memory.
      if (nodes.add(partKey(key.slice(from))).size > size) bytes += KEY_BYTES + key.length;
    };
    for (const { slot } of LOCAL) for (const key of touched[slot] ?? []) note(key, 0);
    for (const { slot } of IMPORTED) {
      for (const key of touched[slot] ?? []) note(key, key.indexOf(SEPARATOR) + 1);
    }
    if (nodes.size === 0) return;
    const indexRows = [...new Set(touched[indexTable.slot])];
    for (const key of indexRows) bytes += KEY_BYTES + key.length;
    this.#entries.push({ view, nodes: [...nodes], indexRows, bytes });
    this.#bytes += bytes;
    if (this.#bytes > JOURNAL_BYTES_MAX) this.#shorten();
  }

  /**
   * The keys of the parts of a list that may differ between two views. `from` must not be before
   * `since`. `peer` is empty for a list of this cluster.
   */
  changedParts(
    { by, changesWith }: Pick<PartedList<unknown>, 'by' | 'changesWith'>,
    peer: string,
    { from, to }: { readonly from: number; readonly to: number },
  ): Set<string> {
    const watched = changesWith.map((name) => catalogRowKey(peer, name));
    const servicePrefix = catalogRowKey(peer, serviceRowName(''));
    const parts = new Set<string>();
    for (let at = this.#entries.length - 1; at >= 0; at--) {
      const { view, nodes, indexRows } = this.#entries[at] as Entry;
      if (view <= from) break;
      if (view > to || !hasAny(indexRows, watched)) continue;
      for (const key of by === 'node' ? nodes : servicesIn(indexRows, servicePrefix))
        parts.add(key);
    }
    return parts;
  }

  #shorten(): void {
    let dropped = 0;
    for (const { view, bytes } of this.#entries) {
      if (this.#bytes <= JOURNAL_BYTES_MAX / 2) break;
      this.#bytes -= bytes;
      this.#since = view;
      dropped += 1;
    }
    this.#entries = this.#entries.slice(dropped);
  }
}

function hasAny(keys: readonly string[], wanted: readonly string[]): boolean {
  for (const key of wanted) if (keys.includes(key)) return true;
  return false;
}

/** Each write of an instance or of its node also writes the index row of its service. */
function servicesIn(indexRows: readonly string[], prefix: string): readonly string[] {
  const rows = indexRows.filter((key) => key.startsWith(prefix));
  return rows.map((key) => partKey(key.slice(prefix.length)));
}

/** Joins the recordings that `mobius inspect` has opened into what its page shows. */

import type { Entry } from '../../agent/recording/format.ts';
import type { ArchivedNode } from '../../agent/recording/manifest.ts';
import { onOneClock } from '../../api/inspector/recorded/clocks.ts';
import type { Flight, FlightNode } from '../../api/inspector/recorded/flight.ts';
import { thinned } from '../../api/inspector/recorded/thinned.ts';
import { MOBIUS_COMMIT, MOBIUS_VERSION } from '../../base/version.ts';
import { withPresentStates } from '../../migrations/api/recordings.ts';
import type { Opened, StoredFile } from './opened.ts';
import { entriesOfFile } from './ring-text.ts';

/** From the moment of interest outward: so many entries are shown as they are, and so many in all. */
const ENTRIES_MAX = { whole: 150_000, all: 450_000 } as const;

interface Source {
  readonly name: string;
  node: ArchivedNode;
  readonly files: Map<string, StoredFile>;
  /** Of the files that are shown. */
  readonly entries: Map<StoredFile, readonly Entry[]>;
  unreadable: number;
}

/** `atMs` is the moment of interest; `undefined` for the end. */
export function flightOf(
  opened: readonly Opened[],
  atMs: number | undefined,
): Omit<Flight, 'charts' | 'routes'> {
  const sources = sourcesOf(opened);
  const leftOut = readNearest(sources, atMs ?? Number.MAX_SAFE_INTEGER);
  const nodes = sources.map(flightNode);
  const history = opened
    .flatMap(({ manifest }) => manifest.History)
    .map(({ AtMs, Datacenter: datacenter, Text: text }) => {
      return { at: AtMs - aheadIn(nodes, datacenter), datacenter, text };
    });
  const notes = [
    ...opened.flatMap(({ manifest }) => manifest.Missing.map((text) => `Missing: ${text}`)),
    ...sources.flatMap(notesOn),
    ...(opened.length > 1
      ? ['The clocks of the hosts that have collected the files are not compared.']
      : []),
    ...leftOut,
  ];
  const distinct = new Map(history.map((line) => [JSON.stringify(line), line]));
  return {
    nodes: nodes.filter(({ entries }) => entries.length > 0),
    history: [...distinct.values()].sort((a, b) => a.at - b.at),
    notes,
    openAt: atMs ?? null,
  };
}

/** A node that is in several archives gets the files of all, and of each file the longest copy. */
function sourcesOf(opened: readonly Opened[]): readonly Source[] {
  const sources = new Map<string, Source>();
  for (const { manifest, files } of opened) {
    for (const node of manifest.Nodes) {
      const name = [node.Node, node.Datacenter].filter((part) => part !== '').join('.');
      const empty: Source = { name, node, files: new Map(), entries: new Map(), unreadable: 0 };
      const source = sources.get(name) ?? empty;
      sources.set(name, source);
      if (source.node.Clock === null) source.node = node;
      for (const file of files.get(node.Directory) ?? []) {
        const key = `${file.number} ${file.beginMs}`;
        const known = source.files.get(key);
        const lengthOf = ({ content }: StoredFile): number => entriesOfFile(content).bytes;
        if (known === undefined || lengthOf(known) < lengthOf(file)) source.files.set(key, file);
      }
    }
  }
  return [...sources.values()];
}

function filesOf({ files }: Source): readonly StoredFile[] {
  return [...files.values()].sort((a, b) => a.number - b.number);
}

/** Each node gets at least its nearest file. Returns notes on what was left out. */
function readNearest(sources: readonly Source[], atMs: number): readonly string[] {
  const all = sources.flatMap((source) =>
    filesOf(source).map((file, at, files) => {
      const shownMs = atMs + (source.node.Clock?.AheadMs ?? 0);
      const endMs = files[at + 1]?.beginMs ?? Infinity;
      return { source, file, distance: Math.max(0, file.beginMs - shownMs, shownMs - endMs) };
    }),
  );
  let count = 0;
  let isThinned = false;
  for (const { source, file } of all.sort((a, b) => a.distance - b.distance)) {
    const isFirst = source.entries.size === 0;
    if (count > ENTRIES_MAX.all && !isFirst) continue;
    const read = entriesOfFile(file.content);
    const entries = count > ENTRIES_MAX.whole && !isFirst ? thinned(read.entries) : read.entries;
    isThinned ||= entries !== read.entries;
    count += entries.length;
    source.entries.set(file, entries);
    source.unreadable += read.unreadable;
  }
  const isCut = sources.some(({ files, entries }) => files.size > entries.size);
  return [
    ...(isThinned
      ? [
          'Far from the first moment shown, brief routine steps are left out. Choose another moment with -at.',
        ]
      : []),
    ...(isCut ? ['The recording is too long to show at once. Choose another part with -at.'] : []),
  ];
}

function flightNode(source: Source): FlightNode {
  const { Clock, Datacenter: datacenter } = source.node;
  const entries = filesOf(source).flatMap((file) => source.entries.get(file) ?? []);
  // A difference within the error of its measurement is no evidence, and would only disturb the order.
  const isOff = Clock !== null && Math.abs(Clock.AheadMs) > Clock.ErrorMs;
  const clock = Clock && { aheadMs: isOff ? Clock.AheadMs : 0, errorMs: Clock.ErrorMs };
  return {
    name: source.name,
    datacenter,
    clock,
    entries: onOneClock(withPresentStates(entries), clock?.aheadMs ?? 0),
  };
}

/** The history has the times of a datacenter's leader, which is not known. The median stands for it. */
function aheadIn(nodes: readonly FlightNode[], datacenter: string): number {
  const known = nodes
    .flatMap((node) => (node.datacenter === datacenter && node.clock ? [node.clock.aheadMs] : []))
    .sort((a, b) => a - b);
  return known[Math.floor(known.length / 2)] ?? 0;
}

function notesOn({ name, node: { Release, Commit }, unreadable }: Source): readonly string[] {
  const isOther =
    Release !== MOBIUS_VERSION || (Commit && MOBIUS_COMMIT && Commit !== MOBIUS_COMMIT);
  const release = `${Release} ${Commit}`.trim();
  return [
    ...(isOther ? [`${name} ran release ${release}, whose charts may differ from these.`] : []),
    ...(unreadable > 0 ? [`Damaged lines or files of ${name} are left out: ${unreadable}.`] : []),
  ];
}

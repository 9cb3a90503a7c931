import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { FOLDERS } from './folders.ts';
import { importsOf, type Source, sourcesIn } from './sources.ts';

interface Rule {
  /** Files that the rule applies to. */
  readonly files: RegExp;
  readonly except?: RegExp;
  /** What they may not import. */
  readonly refused: RegExp;
  readonly kinds: readonly ('type' | 'value')[];
  readonly why: string;
}

const sources = new Map(sourcesIn('src', 'actors', 'machines').map((s) => [s.path, s]));

/** Programs assemble all parts, so that they may import everything. */
const PROGRAMS = /^src\/(main\.ts|cli\/)/;

const RULES: readonly Rule[] = [
  {
    files: /^machines\//,
    refused: /^actors\//,
    kinds: ['type'],
    why: 'machines do not know who binds them',
  },
  {
    files: /^src\//,
    except: PROGRAMS,
    refused: /^(machines|actors)\//,
    kinds: ['value', 'type'],
    why: 'what actors stand on knows neither actors nor machines: it gets what it needs',
  },
  {
    files: /^(src|actors|machines)\//,
    except: /^src\/(main\.ts|cli\/|world\/)/,
    refused: /^src\/world\/(node|simulated)\//,
    kinds: ['value', 'type'],
    why: 'a world is handed in; only programs choose one',
  },
  {
    files: /^(src|actors)\//,
    except: PROGRAMS,
    refused: /^src\/(main\.ts|cli\/)/,
    kinds: ['value', 'type'],
    why: 'nothing imports a program',
  },
  {
    files: /^src\/api\//,
    refused: /^src\/server\//,
    kinds: ['value', 'type'],
    why: 'client agents serve the API too, so it reaches servers only by RPC',
  },
  {
    files: /^(src|actors|machines)\//,
    refused: /^test\//,
    kinds: ['value', 'type'],
    why: 'tests are not part of the program',
  },
];

/** Known exceptions, each with its reason: `importer → imported`. */
const EXCEPTIONS: ReadonlyMap<string, string> = new Map([
  [
    'src/wire/http/client.ts → src/world/node/named-agent.ts',
    "this client uses Node's own HTTP agent and no world, and must dial names as a world does",
  ],
]);

it('imports run one way', () => {
  const broken: string[] = [];
  for (const source of sources.values()) {
    for (const { target, kind } of importsOf(source)) {
      const edge = `${source.path} → ${target}`;
      const rule = RULES.find(
        (r) =>
          r.files.test(source.path) &&
          !r.except?.test(source.path) &&
          r.kinds.includes(kind) &&
          r.refused.test(target),
      );
      if (rule && !EXCEPTIONS.has(edge)) broken.push(`${edge} (${kind}): ${rule.why}`);
    }
  }
  expect(broken).toEqual([]);
});

const ORDER = FOLDERS.map(([name]) => name);

/** A migration counts as part of the folder whose data it migrates. */
function folderInSrc(path: string): string | undefined {
  return /^src\/(?:migrations\/)?([^/]+)\//.exec(path)?.[1];
}

function importsUpward(source: Source): readonly string[] {
  const rankOf = (path: string): number => ORDER.indexOf(folderInSrc(path) ?? '');
  if (folderInSrc(source.path) === undefined) return [];
  return importsOf(source)
    .filter(({ target }) => rankOf(target) > rankOf(source.path))
    .map(({ target }) => `${source.path} → ${target}`);
}

it('src has the folders of the table, and no others', () => {
  const found = new Set([...sources.keys()].flatMap((path) => folderInSrc(path) ?? []));
  expect([...found].sort()).toEqual([...ORDER].sort());
  expect(ORDER.length).toBeLessThanOrEqual(15);
});

it('a folder of src imports only from the folders before it', () => {
  expect([...sources.values()].flatMap(importsUpward)).toEqual([]);
});

it('an import upward is found, also one of a type', () => {
  const text = "import type { View } from '../state/store/view.ts';";
  expect(importsUpward({ path: 'src/model/new.ts', text })).toHaveLength(1);
  expect(importsUpward({ path: 'src/acl/new.ts', text })).toEqual([]);
});

it('the architecture page shows the table of folders', () => {
  const page = readFileSync(
    new URL('../../docs/internals/architecture.md', import.meta.url),
    'utf8',
  );
  expect(page).toContain(FOLDERS.map(([name, holds]) => `| \`${name}\` | ${holds} |`).join('\n'));
});

/** Modules of Node and packages without side effects. */
const COMPUTES =
  /^(node:(crypto|buffer|path|util|assert|zlib)|xstate|xstate\/.*|sorted-btree|re2js|ipaddr\.js|msgpackr|zod\/mini)$/;

/** Imports of a machine, direct or indirect, that do more than compute, with the path to them. */
function impureReach(path: string): string[] {
  const found: string[] = [];
  const seen = new Set<string>();
  const visit = (at: string, trail: string): void => {
    if (seen.has(at)) return;
    seen.add(at);
    const source = sources.get(at);
    if (!source) return;
    for (const { target, kind, names } of importsOf(source)) {
      const onlyAddresses =
        target === 'node:net' && /^\{ (isIP(v[46])?|BlockList|, )+ \}$/.test(names);
      if (kind === 'type' || onlyAddresses) continue;
      if (sources.has(target)) visit(target, `${trail} → ${target}`);
      else if (!COMPUTES.test(target)) found.push(`${trail} → ${target}`);
    }
  };
  visit(path, path);
  return found;
}

it('machines import only code that computes, directly and indirectly', () => {
  const machines = [...sources.keys()].filter((path) => path.startsWith('machines/'));
  expect(machines.flatMap(impureReach)).toEqual([]);
});

it('files do not import each other in a circle, not even for types', () => {
  expect(circles(importsBetween((path) => path))).toEqual([]);
});

it('folders do not import each other in a circle, not even for types', () => {
  // `src/state/store` is a folder, all of `machines` is one, and so is all of `actors`.
  const folderOf = (path: string): string =>
    folderInSrc(path) ?? /^(src\/)?[^/]+/.exec(path)?.[0] ?? path;
  expect(circles(importsBetween(folderOf))).toEqual([]);
});

type Places = ReadonlyMap<string, ReadonlySet<string>>;

/** For each place, the other places that its files import. */
function importsBetween(placeOf: (path: string) => string): Places {
  const places = new Map<string, Set<string>>();
  for (const source of sources.values()) {
    const place = placeOf(source.path);
    const imported = places.get(place) ?? new Set();
    places.set(place, imported);
    for (const { target } of importsOf(source)) {
      if (sources.has(target) && placeOf(target) !== place) imported.add(placeOf(target));
    }
  }
  return places;
}

function circles(places: Places): readonly string[] {
  const done = new Set<string>();
  const found: string[] = [];
  const visit = (place: string, trail: readonly string[]): void => {
    if (trail.includes(place)) {
      found.push([...trail.slice(trail.indexOf(place)), place].join(' → '));
      return;
    }
    if (done.has(place)) return;
    for (const target of places.get(place) ?? []) visit(target, [...trail, place]);
    done.add(place);
  };
  for (const place of places.keys()) visit(place, []);
  return found;
}

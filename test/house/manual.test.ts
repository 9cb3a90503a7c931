/** Goal: the manual names no page, heading, command, flag, key or route that does not exist. */

import { existsSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { expect, it } from 'vitest';
import { CONFIG_KEYS } from '../../src/config/keys.ts';
import { parseSource } from '../../src/config/sources.ts';
import { METRICS } from '../../src/world/metrics/catalog.ts';
import { metricName } from '../../src/world/metrics/prometheus.ts';
import { filesBelow } from '../support/files.ts';
import { type Source, sourcesIn } from './sources.ts';

const COMMANDS_PAGE = 'docs/reference/commands.md';
const OPERATIONS_PAGE = 'docs/reference/http-operations.md';
const FENCED = /^ *```.*\n([\s\S]*?)^ *```$/gm;

/** Names in the manual that the program does not spell out: those of other programs, and derived ones. */
const OTHER_NAMES = [
  'alias_service',
  'ca_config.cluster_id',
  'consul_federation_link_up',
  'default_filter_chain',
  'enable_tag_override',
  'grpc_use_tls',
  'honor_labels',
  'local_service_address',
  'pg_hba.conf',
  'private_key',
  'proxy_pass',
  'raw_exec',
  'relabel_configs',
  'target_dc',
  'target_service',
  'validate_clusters',
  'work_dir',
];

const read = (path: string): Source => ({ path, text: readFileSync(path, 'utf8') });

function pagesIn(...folders: readonly string[]): readonly Source[] {
  return folders.flatMap((folder) =>
    filesBelow(folder)
      .filter((name) => name.endsWith('.md') && !name.includes('node_modules'))
      .map((name) => read(posix.join(folder, name))),
  );
}

const manual = [read('README.md'), read('CONTRIBUTING.md'), ...pagesIn('docs')];
const program = sourcesIn('src', 'actors', 'machines');

function linksOf({ path, text }: Source): readonly { target: string; anchor: string }[] {
  const prose = text.replace(FENCED, '');
  return [...prose.matchAll(/\]\((?!\w+:)([^)#\s]*)(?:#([^)]*))?\)/g)].map(
    ([, file = '', anchor = '']) => ({
      target: file === '' ? path : posix.join(posix.dirname(path), file),
      anchor,
    }),
  );
}

/** As GitHub makes them from headings. */
function anchorsOf({ text }: Source): readonly string[] {
  return [...text.replace(FENCED, '').matchAll(/^#+ (.*)/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

function spansOf({ text }: Source): readonly string[] {
  const spans = [...text.replace(FENCED, '').matchAll(/`([^`]+)`/g)];
  return spans.map(([, span = '']) => span.replace(/\s+/g, ' '));
}

function codeLinesOf({ text }: Source): readonly string[] {
  return [...text.matchAll(FENCED)].flatMap(([, code = '']) =>
    code.replaceAll('\\\n', ' ').split('\n'),
  );
}

/** The flags of each command. `help.test.ts` checks that their page is current. */
function commandsOf({ text }: Source): ReadonlyMap<string, readonly string[]> {
  const [connection = '', ...sections] = text.split(/^## /m).slice(1);
  const flagsIn = (section: string): string[] => [
    ...(section.match(/(?<=^\| `)-[\w-]+/gm) ?? []),
    ...(section
      .match(/^(\[Common flags|As in \[).*/gm)
      ?.join()
      .match(/(?<=`)-[\w-]+/g) ?? []),
    ...(section.includes('Output of `-format=json`: ') ? ['-format', '-json'] : []),
  ];
  return new Map(
    sections.map((section) => [
      section.slice(0, section.indexOf('\n')),
      flagsIn(section.includes('#flags-of-the-connection') ? section + connection : section),
    ]),
  );
}

const commands = commandsOf(read(COMMANDS_PAGE));

/** What is wrong with the words after `mobius`. */
function faultsOfCall(call: string): readonly string[] {
  const words = call
    .replace(/'[^']*'|"[^"]*"/g, 'TEXT')
    .replace(/ (--|[|#&]+)( .*)?$/, '')
    .split(/ +/);
  if (!/^[a-z]/.test(words[0] ?? '') || words[0] === 'help') return [];
  const name = [3, 2, 1]
    .map((count) => words.slice(0, count).join(' '))
    .find((one) => commands.has(one));
  if (name === undefined) {
    const isGroup = [...commands.keys()].some((one) => one.startsWith(`${words.join(' ')} `));
    return isGroup ? [] : [`no command "${call}"`];
  }
  return words
    .flatMap((word) => /^-[a-z][\w-]*/.exec(word) ?? [])
    .filter((flag) => !['-h', '-help', ...(commands.get(name) ?? [])].includes(flag))
    .map((flag) => `${name} has no ${flag}`);
}

function faultsIn(pages: readonly Source[], find: (page: Source) => readonly string[]): string[] {
  return pages.flatMap((page) => find(page).map((fault) => `${page.path}: ${fault}`));
}

/** That page names what only Consul has. */
const ownPages = manual.filter(({ path }) => !path.endsWith('differences-from-consul.md'));

it('every link leads to a file, and to a heading in it', () => {
  const pages = [...manual, ...pagesIn('test', 'src', 'machines')];
  const anchors = new Map(pages.map((page) => [page.path, ['', ...anchorsOf(page)]]));
  const dead = (page: Source) =>
    linksOf(page)
      .filter(
        ({ target, anchor }) =>
          !existsSync(target) || !(anchors.get(target) ?? ['']).includes(anchor),
      )
      .map(({ target, anchor }) => `${target}#${anchor}`);
  expect(faultsIn(pages, dead)).toEqual([]);
});

it('the index lists every page', () => {
  const listed = ['docs/README.md', ...linksOf(read('docs/README.md')).map(({ target }) => target)];
  const pages = pagesIn('docs').map(({ path }) => path);
  expect(pages.filter((path) => !listed.includes(path))).toEqual([]);
});

it('every page that the program names exists', () => {
  const dead = ({ text }: Source) =>
    (text.match(/\bdocs\/[\w/-]+\.md/g) ?? []).filter((path) => !existsSync(path));
  expect(faultsIn(program, dead)).toEqual([]);
});

it('every command exists, and has the flags that it is given', () => {
  expect(faultsOfCall('kv put -recurse x')).toEqual(['kv put has no -recurse']);
  expect(faultsOfCall('federation dance')).toEqual(['no command "federation dance"']);
  const faults = (page: Source) => {
    const short = spansOf(page).filter((span) => commands.has(span.split(' -')[0] ?? ''));
    const whole = [...spansOf(page), ...codeLinesOf(page)].flatMap(
      (line) => /(?:^ *|[$|] +)mobius (.*)/.exec(line)?.[1] ?? [],
    );
    return [...short, ...whole].flatMap(faultsOfCall);
  };
  expect(faultsIn(ownPages, faults)).toEqual([]);
});

it('every flag that stands alone is one of some command', () => {
  const flags = new Set(['-h', ...[...commands.values()].flat()]);
  const unknown = (page: Source) =>
    spansOf(page)
      .flatMap((span) => /^-[a-z][\w-]*(?=$|[= ])/.exec(span) ?? [])
      .filter((flag) => !flags.has(flag));
  expect(faultsIn(ownPages, unknown)).toEqual([]);
});

it('every name that looks like a key is one, or is another name that the program has', () => {
  const keys = [...CONFIG_KEYS.keys()].map((key) => `.${key}.`);
  const metrics = Object.values(METRICS).flatMap((all) =>
    all.map(([name]) => metricName(`consul.${name}`)),
  );
  const sections = new Set(keys.map((key) => key.split('.')[1]));
  const isKnown = (name: string): boolean =>
    keys.some((key) => key.includes(`.${name}.`)) ||
    OTHER_NAMES.includes(name) ||
    metrics.includes(name) ||
    program.some(({ text }) => text.includes(name));
  const unknown = (page: Source) =>
    spansOf(page)
      .flatMap((span) => /^[a-z][a-z\d]*(?:[._][a-z\d]+)+(?=$| = )/.exec(span) ?? [])
      .filter((name) => name.includes('_') || sections.has(name.split('.')[0]))
      .filter((name) => !isKnown(name));
  expect(faultsIn(manual, unknown)).toEqual([]);
});

it('every route exists, and has the method that it is given', () => {
  // `openapi.test.ts` checks that this page is current.
  const operations = [...read(OPERATIONS_PAGE).text.matchAll(/^\| `(\w+) (\/v1\/[^`]+)`/gm)].map(
    ([, method, path = '']) => ({
      method,
      path,
      pattern: new RegExp(`^${path.replace(/\{\w+\}/g, '.*')}$`),
    }),
  );
  /** A path that ends with a slash stands for those below it. */
  const exists = (method: string | undefined, path: string): boolean =>
    operations
      .filter((one) => method === undefined || one.method === method)
      .some((one) => one.pattern.test(path) || (path.endsWith('/') && one.path.startsWith(path)));
  const unknown = (page: Source) =>
    [...spansOf(page), ...codeLinesOf(page)]
      .flatMap((line) => [...line.matchAll(/(?:(GET|PUT|POST|DELETE) \S*?)?(\/v1\/[\w./{}-]*)/g)])
      .filter(([, method, path = '']) => !exists(method, path.replace(/ROUTE$/, '')))
      .map(([route]) => route);
  expect(faultsIn(ownPages, unknown)).toEqual([]);
});

it("every example of an agent's file has only known keys, with values of their types", () => {
  const faults = ({ path, text }: Source) =>
    [...text.matchAll(/^ *```hcl\n([\s\S]*?)^ *```$/gm)]
      .map(([, code = '']) => code)
      // Config entries and policies are HCL too.
      .filter((code) => !/^(Kind +=|\w+ "[^"]*" +\{)/m.test(code))
      .flatMap((code) => parseSource(path, code, 'hcl').issues)
      .map((issue) => JSON.stringify(issue));
  expect(faultsIn(manual, faults)).toEqual([]);
});

it('every environment variable is one that the program or its tests name', () => {
  const variablesOf = ({ text }: Source): readonly string[] =>
    text
      .replaceAll("awsVariable(world, '", 'AWS_')
      .match(/\b(CONSUL|MOBIUS|VAULT|AWS)_[A-Z\d_]+/g) ?? [];
  const known = new Set([...program, ...sourcesIn('test')].flatMap(variablesOf));
  const unknown = (page: Source) => variablesOf(page).filter((name) => !known.has(name));
  expect(faultsIn(manual, unknown)).toEqual([]);
});

it('every tested example shows what was printed, not a pattern or a count', () => {
  const faults = ({ text }: Source) =>
    [...text.matchAll(/^```console\n([\s\S]*?)^```$/gm)]
      .flatMap(([, session = '']) => session.split('\n'))
      .filter((line) => /…|\bgrep -c\b/.test(line));
  expect(faultsIn(manual, faults)).toEqual([]);
});

/**
 * Goal: a process loads only the modules of its job. Each loaded module costs time at the start, and
 * memory for as long as the process runs, and one careless import can bring hundreds with it.
 */

import { expect, it } from 'vitest';
import { importsOf, type Source, sourcesIn } from './sources.ts';

const SOURCES = new Map(sourcesIn('src', 'actors', 'machines').map((one) => [one.path, one]));
/** `src/build.mjs` defers the imports of these files, or leaves them out. */
const NOT_FOLLOWED = /\.lazy\.ts$|^actors\/processes\/same-process\.ts$/;
const ADVICE =
  'Move what is needed to a file of its own, or reach the rest through a file *.lazy.ts.';

const OF_SERVERS =
  /^src\/server\/|^src\/state\/(fsm\/(fsm|commands|restore|snapshot)|store\/store)\.ts$|^(actors|machines)\/(raft|leader|server|port|peering|sites|gateway)\//;

/** Small files among those of servers that a client agent needs too. */
const ALSO_OF_CLIENTS: Readonly<Record<string, string>> = {
  'actors/leader/periodic-duty.ts': 'it renews the token for DNS',
  'machines/leader/periodic-duty.ts': 'it renews the token for DNS',
  'actors/gateway/proxy-login.ts': 'its checks and watches use the HTTP proxy too',
  'machines/gateway/proxy-login.ts': 'its checks and watches use the HTTP proxy too',
  'actors/raft/damage.ts': '`start` recognizes this error',
  'src/server/restoring/marks.ts': '`start` refuses a directory whose restore was interrupted',
  'src/server/restoring/refusal.ts': '`start` refuses a directory whose restore was interrupted',
  'src/server/joining/records.ts': 'one actor keeps the directory of both kinds of node',
  'src/server/secrets/keeping.ts': 'one actor keeps the secrets of both kinds of node',
  'src/server/quota/limit.ts': 'it has the first value of a view',
};

const OF_AGENTS =
  /^src\/(server|api|config|rpc\/methods|state\/(fsm|rows))\/|^src\/state\/store\/tables\.ts$|^(actors|machines)\/(agent|gossip|raft|leader|server|federation|rpc)\//;

/** By the module that `child-main.ts` loads for a kind of child: what belongs to other kinds. */
const OF_OTHER_CHILDREN: Readonly<Record<string, RegExp>> = {
  'actors/processes/program-runner.ts':
    /^(actors|machines)\/(gateway|mesh)\/|^src\/(federation|mesh|model|wire)\//,
  'actors/mesh/sidecar-runner.ts':
    /^(actors|machines)\/gateway\/|^src\/(wire\/tunnel\/(session|messages|resumable|lane)|federation\/problems\/)/,
  'actors/gateway/gateway-runner.ts':
    /^src\/mesh\/(proxy|xds)\/|^actors\/mesh\/(sidecar-runner|connect-proxy)/,
  'src/cli/worker-main.ts': /^src\/(federation|mesh|model)\//,
};

/** Each file or package that is loaded with `roots`, and the file that imports it first. */
function loadedWith(roots: readonly string[], sources: ReadonlyMap<string, Source> = SOURCES) {
  const loaded = new Map(roots.map((root) => [root, '']));
  for (const path of loaded.keys()) {
    const source = NOT_FOLLOWED.test(path) ? undefined : sources.get(path);
    for (const { target, kind, names } of source ? importsOf(source) : []) {
      // An `import()` has no names.
      if (kind === 'value' && names !== '' && !loaded.has(target)) loaded.set(target, path);
    }
  }
  return loaded;
}

/** The chains of imports that lead from allowed files to refused ones. */
function strays(loaded: ReadonlyMap<string, string>, isRefused: (path: string) => boolean) {
  const chain = (path: string): string => {
    const importer = loaded.get(path);
    return importer ? `${chain(importer)} → ${path}` : path;
  };
  return [...loaded]
    .filter(([path, by]) => isRefused(path) && !isRefused(by))
    .map(([path]) => chain(path));
}

const ofAgent = loadedWith(['src/cli/commands/agent.ts', 'src/cli/commands/start.ts']);

it('a client agent loads no server', () => {
  const isRefused = (path: string) => OF_SERVERS.test(path) && !(path in ALSO_OF_CLIENTS);
  expect(strays(ofAgent, isRefused), ADVICE).toEqual([]);
  expect(Object.keys(ALSO_OF_CLIENTS).filter((path) => !ofAgent.has(path))).toEqual([]);
});

it('no agent loads the engine for regular expressions or a restore before it needs them', () => {
  const ofServer = loadedWith([...ofAgent.keys(), 'actors/assembly/server-code.ts']);
  expect(ofServer.has('src/state/fsm/fsm.ts')).toBe(true);
  const isRefused = (path: string) => ['re2js', 'actors/server/restore.ts'].includes(path);
  expect(strays(ofServer, isRefused), ADVICE).toEqual([]);
});

it('each kind of child process has a rule', () => {
  const main = SOURCES.get('src/cli/child-main.ts');
  const kinds = (main ? importsOf(main) : []).filter(({ names }) => names === '');
  expect(kinds.map(({ target }) => target).sort()).toEqual(Object.keys(OF_OTHER_CHILDREN).sort());
});

it.each(Object.entries(OF_OTHER_CHILDREN))(
  'a child with %s loads only its job',
  (root, ofOthers) => {
    const loaded = loadedWith(['src/cli/child-main.ts', root]);
    expect(
      strays(loaded, (path) => OF_AGENTS.test(path) || ofOthers.test(path)),
      ADVICE,
    ).toEqual([]);
  },
);

it('an indirect import is found, but not one that is deferred or only of types', () => {
  const sources = Object.entries({
    'a.ts':
      "import { b } from './b.ts';\nimport { c } from './c.lazy.ts';\nawait import('./x1.ts');",
    'b.ts': "import type { X } from './x2.ts';\nexport { x } from './x3.ts';",
    'c.lazy.ts': "import * as loaded from './x4.ts';",
  }).map(([path, text]) => [path, { path, text }] as const);
  const found = strays(loadedWith(['a.ts'], new Map(sources)), (path) => path.startsWith('x'));
  expect(found).toEqual(['a.ts → b.ts → x3.ts']);
});

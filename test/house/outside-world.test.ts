import { expect, it } from 'vitest';
import { codeOf, sourcesIn } from './sources.ts';

/** Code that bypasses `World`, the one door to the outside. */
const FORBIDDEN: readonly (readonly [RegExp, string])[] = [
  [/\bDate\.now\b|\bnew Date\(\s*\)|\bperformance\.now\b/, 'the time comes from world.clock'],
  [
    /\bMath\.random\b|\brandom(Bytes|UUID|FillSync)\b|\brandomInt\b.*node:crypto/,
    'chance comes from world.random',
  ],
  [/(?<![.\w])(setTimeout|setInterval|setImmediate)\(/, 'timers come from world.clock'],
  [
    /(from |(import|getBuiltinModule)\()'node:(dgram|tls|dns|http2|https)(\/\w+)?'/,
    'sockets come from world.network',
  ],
  [/^(?!import (type|\{ STATUS_CODES \})).*'node:http'/, 'sockets come from world.network'],
  [/^(?!import type).*'node:child_process'/, 'programs are started by world.programs'],
  // Functions that only parse addresses open no sockets, and types do not exist at run time.
  [
    /^import (?!type|\{ (isIP(v[46])?|BlockList|, )+ \}).*'node:net'/,
    'sockets come from world.network',
  ],
  [/from 'node:fs(\/\w+)?'/, 'files come from world.disk'],
  [/\bconsole\.(?!ts')/, 'lines are written by the log, or by the CLI through its output'],
];

/** Files with an exception, each with its reason. Keep the list short. */
const EXCEPTIONS: readonly (readonly [RegExp, string])[] = [
  [/^src\/world\/((node|simulated)\/|world\.ts)/, 'this is the door'],
  [/^src\/api\/(inspector\/page|page\/app)\//, 'this runs in a browser'],
  [
    /^src\/world\/inspector-secret\.ts$/,
    'an inspector has a real port, so no seed may give its secret',
  ],
  [
    /^src\/wire\/http\/(client|watch)\.ts$/,
    'the client side of the command line: a process of its own',
  ],
];

/** Files that may import one module of Node, and nothing else of the above. */
const OWN_MODULE: Readonly<Record<string, readonly [module: string, why: string]>> = {
  'src/api/inspector/server.ts': ['node:http', 'the WebSocket library needs a server of Node'],
  'src/cli/child-program.ts': ['node:child_process', 'the child uses the terminal'],
  'src/mesh/envoy/program.ts': ['node:child_process', 'the child uses the terminal'],
  'src/federation/demo/processes.ts': ['node:child_process', 'the demo runs whole processes'],
};

it('no code bypasses World, the one door to the outside', () => {
  const broken = sourcesIn('src', 'actors', 'machines')
    .filter(({ path }) => !EXCEPTIONS.some(([exception]) => exception.test(path)))
    .flatMap((source) =>
      codeOf(source)
        .split('\n')
        .filter((line) => !line.endsWith(` from '${OWN_MODULE[source.path]?.[0]}';`))
        .flatMap((line) =>
          FORBIDDEN.filter(([pattern]) => pattern.test(line)).map(
            ([, why]) => `${source.path}: ${line.trim()} (${why})`,
          ),
        ),
    );
  expect(broken).toEqual([]);
});

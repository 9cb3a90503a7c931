/**
 * Lets Node import TypeScript by itself, for the simulations. Vitest's own loader turns each use of
 * an imported name into the call of a getter, and tsx sets the name of every function each time it
 * is created. Both cost much in code that runs millions of times.
 */

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'esbuild';

/** Translating the sources would take most of the time of a run of one file. */
const CACHE = fileURLToPath(new URL('../../node_modules/.cache/typescript/', import.meta.url));

const TESTS = fileURLToPath(new URL('..', import.meta.url));

mkdirSync(CACHE, { recursive: true });
registerHooks({ load });

function load(url, context, loadOtherwise) {
  if (!new URL(url).pathname.endsWith('.ts')) return loadOtherwise(url, context);
  const path = fileURLToPath(url);
  const code = translate(path);
  // The entry of a program imports other programs, which would start at once.
  const isLibrary = !path.startsWith(TESTS) && !path.endsWith('main.ts');
  return { format: 'module', source: isLibrary ? hoistImports(code) : code, shortCircuit: true };
}

/**
 * Loads at once what a source would load when it is first needed. An `import()` takes real time, and
 * minutes of simulated time could pass meanwhile.
 */
function hoistImports(code) {
  const imports = [];
  const rest = code.replace(/\bimport\(("[^"]+")\)/g, (_, specifier) => {
    const name = `hoistedImport${imports.length}`;
    imports.push(`import * as ${name} from ${specifier};\n`);
    return `Promise.resolve(${name})`;
  });
  return rest + imports.join('');
}

function translate(path) {
  const source = readFileSync(path, 'utf8');
  const options = {
    loader: 'ts',
    target: 'node26',
    sourcefile: basename(path),
    sourcemap: 'inline',
    sourcesContent: false,
  };
  const key = createHash('sha256').update(JSON.stringify(options)).update(source).digest('hex');
  const cached = CACHE + key;
  if (existsSync(cached)) return readFileSync(cached, 'utf8');
  const { code } = transformSync(source, options);
  // Another worker must never read half a file.
  writeFileSync(`${cached}.${process.pid}`, code);
  renameSync(`${cached}.${process.pid}`, cached);
  return code;
}

/**
 * Builds the web page: `index.html`, one style sheet, and scripts that are split at each `import()`.
 * Names of scripts and styles contain a digest of their content, so browsers may keep them for ever.
 */

import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const APP = 'src/api/page/app';

export async function buildFiles() {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: [`${APP}/main.tsx`],
    outdir: 'assets',
    entryNames: '[name]-[hash]',
    chunkNames: '[name]-[hash]',
    write: false,
    metafile: true,
    bundle: true,
    splitting: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    legalComments: 'none',
    define: { 'process.env.NODE_ENV': '"production"' },
    logLevel: 'warning',
  });
  const { outputs } = metafile;
  const script = Object.keys(outputs).find((name) =>
    outputs[name].entryPoint?.endsWith('main.tsx'),
  );
  // It has the styles of all views, also of those that load later.
  const style = outputs[script].cssBundle;
  const needed = new Set([script]);
  for (const name of needed) {
    for (const { path, kind } of outputs[name].imports) {
      if (kind === 'import-statement') needed.add(path);
    }
  }
  const links = [
    `<link rel="stylesheet" href="${style}">`,
    ...[...needed].slice(1).map((name) => `<link rel="modulepreload" href="${name}">`),
    `<script type="module" src="${script}"></script>`,
  ];
  const template = await readFile(join(root, APP, 'index.html'), 'utf8');
  const files = [
    ...outputFiles.map(({ path, contents }) => [`assets/${basename(path)}`, contents]),
    ['assets/icon.svg', await readFile(join(root, APP, 'icon.svg'))],
  ].filter(([name]) => !name.endsWith('.css') || name === style);
  return {
    index: template.replace('<!--FILES-->', links.join('\n    ')),
    packed: Object.fromEntries(
      files.map(([name, bytes]) => [name, gzipSync(bytes, { level: 9 }).toString('base64')]),
    ),
    first: [style, ...needed],
    inputs: Object.keys(metafile.inputs),
  };
}

/**
 * An esbuild plugin that replaces `files.ts` with the built page. The files are inside a function,
 * which V8 does not compile before the first request for the page.
 */
export function webPage({ index, packed }) {
  const contents = `export function pageFiles() { return ${JSON.stringify({ index, packed })}; }`;
  return {
    name: 'web-page',
    setup(bundler) {
      const filter = /src[\\/]api[\\/]page[\\/]files\.ts$/;
      bundler.onLoad({ filter }, () => ({ contents, loader: 'js' }));
    },
  };
}

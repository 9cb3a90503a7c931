/** Builds the console's page: a single HTML file that loads no other resources. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const folder = fileURLToPath(new URL('page', import.meta.url));

/** @returns {Promise<string>} */
export async function buildPage() {
  const bundle = await build({
    entryPoints: [join(folder, 'main.ts'), join(folder, 'style.css')],
    outdir: folder,
    write: false,
    bundle: true,
    minify: true,
    format: 'iife',
    target: 'es2022',
    logLevel: 'warning',
  });
  const text = (ending) => bundle.outputFiles.find(({ path }) => path.endsWith(ending)).text;
  const page = await readFile(join(folder, 'index.html'), 'utf8');
  // Functions, since `$` signs in a replacement string would be read as references.
  return page
    .replace('/*STYLE*/', () => text('.css').trim())
    .replace('/*SCRIPT*/', () => text('.js').trim().replaceAll('</script', '<\\/script'));
}

/** An esbuild plugin that replaces `page.ts` with the built page. */
export const consolePage = {
  name: 'console-page',
  setup(bundler) {
    bundler.onLoad({ filter: /src[\\/]api[\\/]inspector[\\/]page\.ts$/ }, async () => ({
      contents: `export const CONSOLE_PAGE = ${JSON.stringify(await buildPage())};`,
      loader: 'js',
    }));
  },
};

/** Serves the web page, or the files of `ui_config.dir` in its place. */

import { posix } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { Disk } from '../../world/world.ts';
import { emptyAnswer, type HttpAnswer, type HttpRequest, textAnswer } from '../http/message.ts';
import { type Route, RouteTable } from '../http/router.ts';
import { redirectFor } from '../http/serve.ts';
import type { PageFiles } from './files.ts';
import type { PageSettings } from './settings.ts';

/** Chromium sets inline styles when typing replaces coloured text. No script may be inline. */
const CONTENT_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self' 'unsafe-inline'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'self'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join('; ');

/** Far more than the folders of any key. */
const DEPTH_MAX = 1_024;

const SAFE = { 'X-Content-Type-Options': 'nosniff', 'Referrer-Policy': 'same-origin' };

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.mjs': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.txt': 'text/plain; charset=utf-8',
  '.json': 'application/json',
  '.wasm': 'application/wasm',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.jpg': 'image/jpeg',
  '.jpeg': 'image/jpeg',
  '.gif': 'image/gif',
  '.webp': 'image/webp',
  '.ico': 'image/x-icon',
  '.woff': 'font/woff',
  '.woff2': 'font/woff2',
};

/** Answers a request for `name`, the part of the path after the page's own. */
export type PageSource = (name: string, http: HttpRequest) => HttpAnswer | Promise<HttpAnswer>;

/** The routes of `table`, the page at `path`, and a redirect from `/` to it. */
export function withPage<Context>(
  table: RouteTable<Context>,
  path: string,
  source: PageSource,
): RouteTable<Context> {
  const handler = (http: HttpRequest): HttpAnswer | Promise<HttpAnswer> => {
    if (http.path === '/' && path !== '/') return redirectFor(http, '/', path, '');
    // With the page at `/`, a wrong path of the API must still be an error.
    if (!http.path.startsWith(path) || http.path.startsWith('/v1/')) return emptyAnswer(404);
    if (http.method !== 'GET' && http.method !== 'HEAD') {
      return textAnswer(405, `method ${http.method} not allowed`, { Allow: 'GET,HEAD' });
    }
    return source(http.path.slice(path.length), http);
  };
  const own = [...new Set(['/', path])];
  return new RouteTable([
    ...table.routes.filter((route) => !own.includes(route.path)),
    ...own.map((at): Route<Context> => ({ path: at, methods: ['GET'], handler })),
  ]);
}

/** The page that is part of the program. Each address of a view gets the same HTML. */
export function builtInPage(load: () => PageFiles, settings: PageSettings): PageSource {
  let files: PageFiles | undefined;
  return (name, http) => {
    files ??= load();
    if (!name.startsWith('assets/'))
      return indexAnswer(files.index, settings, baseOf(http, settings));
    const packed = Object.hasOwn(files.packed, name) ? files.packed[name] : undefined;
    if (packed === undefined) return emptyAnswer(404);
    const body = Buffer.from(packed, 'base64');
    const headers = {
      ...SAFE,
      'Content-Type': typeOf(name),
      'Cache-Control': 'public, max-age=31536000, immutable',
      Vary: 'Accept-Encoding',
    };
    return /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/.test(http.headers['accept-encoding'] ?? '')
      ? { status: 200, headers: { ...headers, 'Content-Encoding': 'gzip' }, body }
      : { status: 200, headers, body: gunzipSync(body) };
  };
}

/** The page's path relative to the request: a proxy may serve the agent below a path of its own. */
function baseOf({ path, sentPath = path }: HttpRequest, settings: PageSettings): string {
  const depth = sentPath.split('/').length - settings.path.split('/').length;
  return '../'.repeat(Math.min(Math.max(depth, 0), DEPTH_MAX)) || './';
}

function indexAnswer(index: string, settings: PageSettings, base: string): HttpAnswer {
  const tags =
    `<base href="${base}">` +
    `<meta name="settings" content="${attribute(JSON.stringify(settings))}">`;
  const headers = {
    ...SAFE,
    'Content-Type': typeOf('index.html'),
    'Cache-Control': 'no-cache',
    'Content-Security-Policy': CONTENT_POLICY,
    'X-Frame-Options': 'DENY',
  };
  return { status: 200, headers, body: index.replace('<!--SETTINGS-->', () => tags) };
}

function attribute(text: string): string {
  return text.replace(/[&"<>]/g, (sign) => `&#${sign.charCodeAt(0)};`);
}

/** The files of a folder. As in Consul, `index.html` answers for a name that is not a file. */
export function folderPage(disk: Pick<Disk, 'readFile'>, folder: string): PageSource {
  return async (name) => {
    // Escaped slashes and dots are decoded by now.
    if (name.split(/[/\\]/).includes('..') || name.includes('\0')) return emptyAnswer(404);
    for (const file of [name, posix.join(name, 'index.html'), 'index.html']) {
      const body = await disk.readFile(posix.join(folder, file)).catch(unlessMissing);
      if (body === undefined) continue;
      const headers = { ...SAFE, 'Content-Type': typeOf(file), 'Cache-Control': 'no-cache' };
      return { status: 200, headers, body };
    }
    return textAnswer(
      404,
      'The directory of ui_config.dir has neither this file nor an index.html',
    );
  };
}

function unlessMissing(error: unknown): undefined {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  if (['ENOENT', 'EISDIR', 'ENOTDIR', 'ENAMETOOLONG'].includes(code)) return undefined;
  throw new Error(`Cannot read a file of ui_config.dir: ${code}`, { cause: error });
}

function typeOf(name: string): string {
  return TYPES[posix.extname(name).toLowerCase()] ?? 'application/octet-stream';
}

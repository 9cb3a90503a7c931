/**
 * Finds the handler for a path. A route that ends in `/` also matches everything below it, and the
 * longest match is used. A missing trailing slash is redirected, as in Go's ServeMux.
 */

import type { HttpAnswer, HttpRequest } from './message.ts';

export type Handler<Context> = (
  request: HttpRequest,
  context: Context,
) => HttpAnswer | Promise<HttpAnswer>;

export type Method = 'GET' | 'PUT' | 'POST' | 'DELETE';

export interface Route<Context> {
  /** `/v1/kv/` serves everything below it, `/v1/status/leader` only itself. */
  readonly path: string;
  /** In the order in which `Allow` names them. */
  readonly methods: readonly Method[];
  /** Set when the methods depend on the path. A refusal then omits `OPTIONS` in `Allow`. */
  readonly methodsAt?: (path: string) => readonly Method[];
  /** Set if its `POST` only reads, so that `allow_write_http_from` does not apply. */
  readonly writes?: 'nothing';
  /** By method: the URL parameters that have an effect. Absent: they are not checked. */
  readonly parameters?: ReadonlyMap<string, ReadonlySet<string>>;
  /**
   * For a route whose paths end in names that may have empty, `.` or `..` parts: whether the request
   * means such a name. Otherwise these parts are removed, as from every path.
   */
  readonly meansOddName?: (
    request: HttpRequest,
    context: Context,
    spelling: 'escaped' | 'plain',
  ) => Promise<boolean>;
  /** Rejects if the handler must not get the large body of this request. Absent: it gets each. */
  readonly admitLargeBody?: ((request: HttpRequest, context: Context) => Promise<void>) | undefined;
  readonly handler: Handler<Context>;
}

export type RouteMatch<Context> =
  | { readonly kind: 'route'; readonly route: Route<Context> }
  | { readonly kind: 'redirect'; readonly path: string }
  | { readonly kind: 'unknown' };

export class RouteTable<Context> {
  readonly #routes: ReadonlyMap<string, Route<Context>>;
  /** Paths of routes without their trailing slash. */
  readonly #unslashed: ReadonlySet<string>;
  /** Routes that end in `/`, the longest first. The key is the beginning of their paths. */
  readonly #prefixes = new Map<string, readonly Route<Context>[]>();
  /** Length of these keys: that of the shortest path. */
  readonly #beginningLength: number;

  constructor(routes: readonly Route<Context>[]) {
    this.#routes = new Map(routes.map((route) => [route.path, route]));
    if (this.#routes.size !== routes.length) throw new Error('a path has two routes');
    const prefixes = routes
      .filter((route) => route.path.endsWith('/'))
      .sort((a, b) => b.path.length - a.path.length);
    this.#unslashed = new Set(prefixes.map(({ path }) => path.slice(0, -1)));
    this.#beginningLength = Math.min(...prefixes.map(({ path }) => path.length));
    for (const route of prefixes) {
      const beginning = this.#beginningOf(route.path);
      this.#prefixes.set(beginning, [...(this.#prefixes.get(beginning) ?? []), route]);
    }
  }

  get routes(): readonly Route<Context>[] {
    return [...this.#routes.values()];
  }

  match(path: string): RouteMatch<Context> {
    const exact = this.#routes.get(path);
    if (exact !== undefined) return { kind: 'route', route: exact };
    if (this.#unslashed.has(path)) return { kind: 'redirect', path: `${path}/` };
    const routes = this.#prefixes.get(this.#beginningOf(path));
    const route = routes?.find((one) => path.startsWith(one.path));
    return route === undefined ? { kind: 'unknown' } : { kind: 'route', route };
  }

  #beginningOf(path: string): string {
    return path.slice(0, this.#beginningLength);
  }
}

/** Removes empty, `.` and `..` segments; a trailing slash stays. */
export function cleanPath(path: string): string {
  if (path === '') return '/';
  const kept: string[] = [];
  for (const segment of path.split('/')) {
    if (segment === '' || segment === '.') continue;
    if (segment === '..') kept.pop();
    else kept.push(segment);
  }
  const clean = `/${kept.join('/')}`;
  return path.endsWith('/') && clean !== '/' ? `${clean}/` : clean;
}

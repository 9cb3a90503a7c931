/**
 * The definition of a watch: which response of the API it follows, and which handler runs for each
 * change. The error texts are Consul's.
 */

import { parseGoDuration } from '../../base/go/duration.ts';
import { NS_PER_MS } from '../../base/time.ts';

/** Runs a program with the answer on its standard input. */
export interface ScriptHandler {
  readonly kind: 'script';
  readonly args: readonly string[];
}

/** Sends the answer to a server. */
export interface HttpHandler {
  readonly kind: 'http';
  readonly url: string;
  readonly method: string;
  readonly header: Readonly<Record<string, readonly string[]>>;
  readonly timeoutMs: number;
  readonly tlsSkipVerify: boolean;
}

export interface Watch {
  readonly type: string;
  /** Path and query of the API. */
  readonly target: string;
  readonly token: string;
  /** Absent when changes are only printed. */
  readonly handler?: ScriptHandler | HttpHandler;
}

/** Parameters as a configuration file or command line gives them. */
export type WatchParameters = Readonly<Record<string, unknown>>;

const HANDLER_TIMEOUT_MS = 10_000;

/** Reads parameters one by one, so that an error can name the unknown ones that are left. */
class Parameters {
  readonly #left: Map<string, unknown>;

  constructor(given: WatchParameters) {
    this.#left = new Map(Object.entries(given).filter(([, value]) => value !== null));
  }

  take(name: string): unknown {
    const value = this.#left.get(name);
    this.#left.delete(name);
    return value;
  }

  text(name: string): string {
    const value = this.take(name) ?? '';
    if (typeof value !== 'string') throw new Error(`Expecting ${name} to be a string`);
    return value;
  }

  truth(name: string): boolean {
    const value = this.take(name) ?? false;
    if (typeof value !== 'boolean') throw new Error(`Expecting ${name} to be a boolean`);
    return value;
  }

  texts(name: string): readonly string[] {
    const value = this.take(name) ?? [];
    const texts: readonly unknown[] = Array.isArray(value) ? value : [value];
    if (texts.every((text) => typeof text === 'string')) return texts;
    throw new Error(`Expecting ${name} to be a string or []string`);
  }

  end(): void {
    if (this.#left.size === 0) return;
    throw new Error(`Invalid parameters: [${[...this.#left.keys()].join(' ')}]`);
  }
}

type Query = Readonly<Record<string, string | boolean | readonly string[]>>;

interface Target {
  readonly path: string;
  readonly query?: Query;
}

const TARGETS: Readonly<Record<string, (given: Parameters) => Target>> = {
  key: (given) => ({ path: `kv/${keyPath(needed(given, 'key', 'a single key'))}` }),
  keyprefix: (given) => ({
    path: `kv/${keyPath(needed(given, 'prefix', 'a single prefix'))}`,
    query: { recurse: true },
  }),
  services: (given) => ({ path: 'catalog/services', query: filterOf(given) }),
  nodes: (given) => ({ path: 'catalog/nodes', query: filterOf(given) }),
  service: (given) => ({
    path: `health/service/${encodeURIComponent(needed(given, 'service', 'a single service'))}`,
    query: { tag: given.texts('tag'), passing: given.truth('passingonly'), ...filterOf(given) },
  }),
  checks: (given) => {
    const service = given.text('service');
    const state = given.text('state');
    if (service !== '' && state !== '') throw new Error('Cannot specify service and state');
    const query = filterOf(given);
    if (service !== '') return { path: `health/checks/${encodeURIComponent(service)}`, query };
    return { path: `health/state/${encodeURIComponent(state || 'any')}`, query };
  },
  event: (given) => ({ path: 'event/list', query: { name: given.text('name') } }),
  connect_roots: () => ({ path: 'agent/connect/ca/roots' }),
  connect_leaf: (given) => ({
    path: `agent/connect/ca/leaf/${encodeURIComponent(given.text('service'))}`,
  }),
  agent_service: (given) => ({
    path: `agent/service/${encodeURIComponent(given.text('service_id'))}`,
  }),
};

/** Throws an error that says what is wrong with the parameters. */
export function readWatch(parameters: WatchParameters): Watch {
  const given = new Parameters(parameters);
  const type = given.text('type');
  if (type === '') throw new Error('Watch type must be specified');
  const target = Object.hasOwn(TARGETS, type) ? TARGETS[type] : undefined;
  if (target === undefined) throw new Error(`Unsupported watch type: ${type}`);
  const handler = handlerOf(given);
  const { path, query } = target(given);
  const common = { dc: given.text('datacenter'), stale: given.truth('stale') };
  const token = given.text('token');
  given.end();
  return {
    type,
    target: `/v1/${path}${queryText({ ...query, ...common })}`,
    token,
    ...(handler !== undefined && { handler }),
  };
}

/** Reads a watch of a configuration file, which must have a handler. Throws as `readWatch` does. */
export function readConfiguredWatch(parameters: WatchParameters): Watch {
  const { type } = parameters;
  if (typeof type === 'string' && type.startsWith('connect_')) {
    throw new Error(`Watch type ${type} is not allowed in agent config`);
  }
  const watch = readWatch(parameters);
  if (watch.handler === undefined) throw new Error('Must define a watch handler');
  return watch;
}

/** As in Consul 1.16. */
function filterOf(given: Parameters): Query {
  return { filter: given.text('filter') };
}

function needed(given: Parameters, name: string, what: string): string {
  const text = given.text(name);
  if (text === '') throw new Error(`Must specify ${what} to watch`);
  return text;
}

function handlerOf(given: Parameters): Watch['handler'] {
  const kind = given.text('handler_type') || 'script';
  const script = given.text('handler');
  const args = given.texts('args');
  if (kind !== 'http' && kind !== 'script')
    throw new Error(`Handler type '${kind}' not recognized`);
  const several = [script !== '', args.length > 0, kind === 'http'].filter(Boolean).length > 1;
  if (several) throw new Error('Only one watch handler allowed');
  if (kind === 'http') return httpHandlerOf(given.take('http_handler_config'));
  if (args.length > 0) return { kind: 'script', args };
  return script === '' ? undefined : { kind: 'script', args: ['/bin/sh', '-c', script] };
}

function httpHandlerOf(value: unknown): HttpHandler {
  if (value === undefined) {
    throw new Error("Handler type 'http' requires 'http_handler_config' to be set");
  }
  try {
    const given = new Parameters(objectOf(value));
    const url = given.text('path');
    if (url === '') throw new Error("Requires 'path' to be set");
    if (!/^https?:\/\//i.test(url) || !URL.canParse(url)) throw new Error(`no URL: ${url}`);
    const timeout = given.text('timeout');
    const ns = timeout === '' ? HANDLER_TIMEOUT_MS * NS_PER_MS : parseGoDuration(timeout);
    if (ns === null) throw new Error(`Failed to parse timeout: ${timeout}`);
    const handler: HttpHandler = {
      kind: 'http',
      url,
      method: given.text('method') || 'POST',
      header: headerOf(given.take('header') ?? {}),
      timeoutMs: ns / NS_PER_MS,
      tlsSkipVerify: given.truth('tls_skip_verify'),
    };
    given.end();
    return handler;
  } catch (error) {
    const text = `Failed to parse 'http_handler_config': ${(error as Error).message}`;
    throw new Error(text, { cause: error });
  }
}

function headerOf(value: unknown): HttpHandler['header'] {
  const given = new Parameters(objectOf(value));
  const names = Object.keys(objectOf(value));
  return Object.fromEntries(names.map((name) => [name, given.texts(name)]));
}

/** HCL decodes a block as a list with one element. */
function objectOf(value: unknown): WatchParameters {
  const one: unknown = Array.isArray(value) && value.length === 1 ? value[0] : value;
  if (typeof one === 'object' && one !== null && !Array.isArray(one)) return one as WatchParameters;
  throw new Error('expected a map');
}

/** Escapes a key for a path; slashes are kept. */
function keyPath(key: string): string {
  return encodeURIComponent(key).replaceAll('%2F', '/');
}

function queryText(query: Query): string {
  const parts = Object.entries(query).flatMap(([name, value]) => {
    if (value === true) return [name];
    const texts = Array.isArray(value) ? value : [value];
    return texts.flatMap((text) =>
      typeof text === 'string' && text !== '' ? [`${name}=${encodeURIComponent(text)}`] : [],
    );
  });
  return parts.length === 0 ? '' : `?${parts.join('&')}`;
}

/**
 * The flags and environment variables shared by all commands that connect to an agent, and the
 * client that they configure.
 */

import { isRefusal } from '../acl/errors.ts';
import { textOf } from '../base/errors/text.ts';
import { decodeFile } from '../base/text/file.ts';
import type { FlagSpec, Flags } from '../config/flag-syntax.ts';
import {
  type OperationKey,
  placed,
  type ReplyOf,
  type ValuesOf,
  verbOf,
} from '../wire/http/api.ts';
import {
  type HttpAnswer,
  HttpClient,
  type HttpRequest,
  UnexpectedStatusError,
} from '../wire/http/client.ts';
import { codeOf } from '../world/errors.ts';
import { readCaPath } from '../world/regular-files.ts';
import type { Disk } from '../world/world.ts';
import { withDiagnosisToken } from './behind-server.ts';
import { type CommandClient, CommandError, type Run, type Terminal } from './command.ts';
import {
  type Connection,
  connectionOf,
  DEFAULT_API,
  DEFAULT_DATA_DIR,
  type Invocation,
  readText,
  truth,
} from './connection.ts';
import type { AgentReader, ApiRequest, Query } from './effect/foresight.ts';
import { sessionCode } from './laptop/session.lazy.ts';
import {
  adviceWithoutLeader,
  knownDatacenters,
  lacksPath,
  NO_AGENT,
  tokenSource,
  withoutWrapping,
} from './refusal-words.ts';
import { untrustedSites } from './untrusted-sites.ts';
import { WriteOutcome } from './write-outcome.ts';

const FORBIDDEN = 403;
/** How long an error waits for the names of the datacenters. */
const NAMES_MS = 2_000;

const PLACE_FLAGS: readonly FlagSpec[] = [
  {
    name: 'http-addr',
    kind: 'string',
    help: 'Address of the agent. Also CONSUL_HTTP_ADDR.',
    fallback: DEFAULT_API,
  },
  {
    name: 'data-dir',
    kind: 'string',
    help: 'Directory of `start`. Its agent and its management.token are used unless others are named. Without a node there: that of `service install`.',
    fallback: DEFAULT_DATA_DIR,
  },
];

/** An empty value of these overrides their variable. */
const CREDENTIAL_FLAGS: readonly FlagSpec[] = [
  {
    name: 'token',
    kind: 'string',
    help: 'ACL token to send. Also CONSUL_HTTP_TOKEN.',
    isSecret: true,
  },
  { name: 'token-file', kind: 'string', help: 'File that holds the ACL token.' },
  { name: 'ca-file', kind: 'string', help: 'CA certificate for https. Also CONSUL_CACERT.' },
  {
    name: 'ca-path',
    kind: 'string',
    help: 'Directory or file of CA certificates. Also CONSUL_CAPATH.',
  },
  { name: 'client-cert', kind: 'string', help: 'Client certificate. Also CONSUL_CLIENT_CERT.' },
  {
    name: 'client-key',
    kind: 'string',
    help: 'Key of the client certificate. Also CONSUL_CLIENT_KEY.',
  },
  {
    name: 'tls-server-name',
    kind: 'string',
    help: 'Name to verify the agent by. Also CONSUL_TLS_SERVER_NAME.',
  },
];

/** Flags of all commands that connect to an agent. */
export const AGENT_FLAGS: readonly FlagSpec[] = [
  ...PLACE_FLAGS,
  ...CREDENTIAL_FLAGS.map((flag) => ({ ...flag, mayBeEmpty: true })),
];

/** Flags of commands that read or write data of a datacenter. */
export const DATACENTER_FLAGS: readonly FlagSpec[] = [
  { name: 'datacenter', kind: 'string', help: 'Datacenter to ask; by default that of the agent.' },
  { name: 'stale', kind: 'bool', help: 'Let any server answer reads. Writes need the leader.' },
];

/** The help of `-datacenter` for the commands that take it, as Consul's do, but ask no other datacenter. */
const NO_OTHER_DATACENTER = {
  ignored: 'This command asks only the agent, and no other datacenter.',
  local: 'Only that of the agent, whose node holds the lock.',
  refused: 'Only that of the agent: each datacenter has its own peerings.',
} as const;

/** The help of `-stale` for the commands that ignore `-datacenter`. */
const NO_LEADER = 'This command reads nothing from the leader.';

/** The same flags, with a help that says what becomes of the name of another datacenter. */
export function otherDatacenters(
  fate: keyof typeof NO_OTHER_DATACENTER,
  flags: readonly FlagSpec[],
): readonly FlagSpec[] {
  const isIgnored = fate === 'ignored';
  return flags.map((flag) => {
    if (flag.name === 'datacenter') return { ...flag, help: NO_OTHER_DATACENTER[fate], isIgnored };
    return flag.name === 'stale' && isIgnored ? { ...flag, help: NO_LEADER, isIgnored } : flag;
  });
}

/** An agent's HTTP API for the commands: JSON in and out, error texts as in Consul's tools. */
export interface AgentApi extends AgentReader {
  readonly connection: Connection;
  /** The same API for another datacenter, whose requests pass the client that `wrap` returns. */
  via(datacenter: string, wrap: (client: CommandClient) => CommandClient): AgentApi;
  /** The body of the answer to a described operation. */
  send<Key extends OperationKey>(
    key: Key,
    values?: ValuesOf<Key>,
    body?: Uint8Array | string,
  ): Promise<Buffer>;
  /** As `send`, and parses the JSON. Numbers beyond 2^53 are rounded. */
  read<Key extends OperationKey>(
    key: Key,
    values?: ValuesOf<Key>,
    body?: string,
  ): Promise<ReplyOf<Key>>;
  /** This and the next three are for paths that are made at run time. */
  get(path: string, query?: Query): Promise<Buffer>;
  put(path: string, query?: Query, body?: Uint8Array | string): Promise<Buffer>;
  post(path: string, query?: Query, body?: Uint8Array | string): Promise<Buffer>;
  delete(path: string, query?: Query, body?: Uint8Array | string): Promise<Buffer>;
}

export type { ApiRequest, Query };

/** The client of a proxy or gateway. These run for long, and say at their start whom they ask. */
export async function openHttpClient(
  flags: Flags,
  terminal: Terminal,
  disk: Disk,
): Promise<HttpClient> {
  // A proxy belongs to the agent of its host, also if a person is logged in there.
  const { laptop: _, ...ofHost } = terminal;
  const connection = await connectionOf({ flags, terminal: ofHost, disk });
  if (connection.origin !== undefined) terminal.err(`${connection.origin}\n`);
  return clientOf(connection, { flags, terminal, disk });
}

/** Rejects if a named file cannot be read. */
async function clientOf(
  { url, token }: Connection,
  { flags, terminal, disk }: Invocation,
): Promise<HttpClient> {
  const environment = terminal.environment;
  const read = (path: string | undefined) => readText(disk, path);
  const caPem = await readCa(
    disk,
    flags.string('ca-file') ?? environment['CONSUL_CACERT'],
    flags.string('ca-path') ?? environment['CONSUL_CAPATH'],
  );
  const certPem = await read(flags.string('client-cert') ?? environment['CONSUL_CLIENT_CERT']);
  const keyPem = await read(flags.string('client-key') ?? environment['CONSUL_CLIENT_KEY']);
  const serverName = flags.string('tls-server-name') ?? environment['CONSUL_TLS_SERVER_NAME'];
  const auth = environment['CONSUL_HTTP_AUTH'];
  return new HttpClient({
    url,
    ...(auth ? { auth } : {}),
    ...(token === '' ? {} : { token }),
    ...(caPem === undefined ? {} : { caPem }),
    ...(certPem === undefined ? {} : { certPem }),
    ...(keyPem === undefined ? {} : { keyPem }),
    ...(serverName === undefined ? {} : { serverName }),
    verify: truth(environment, 'CONSUL_HTTP_SSL_VERIFY') ?? true,
  });
}

/** `file` has precedence over `path`, as in Consul. `undefined` if neither is named. */
export async function readCa(
  disk: Disk,
  file: string | undefined,
  path: string | undefined,
): Promise<string | undefined> {
  return (await readText(disk, file)) ?? (path ? readTree(disk, path) : undefined);
}

async function readTree(disk: Disk, path: string): Promise<string> {
  const files = await readCaPath(disk, path);
  return files.map(({ bytes }) => decodeFile(bytes)).join('\n');
}

/** Opens the API for `work`. If the agent is absent or refuses, the error says what was used. */
export async function usingAgent<T>(
  invocation: Invocation,
  work: (api: AgentApi) => Promise<T>,
): Promise<T> {
  const connection = await connectionOf(invocation);
  const { laptop, connect } = invocation.terminal;
  const client =
    laptop && connection.session
      ? sessionCode().createSessionClient(laptop, connection.session)
      : (connect?.(connection) ?? (await clientOf(connection, invocation)));
  const seen: Seen = {
    failure: false,
    isAbsent: false,
    lacksToken: false,
    denyByDefault: false,
    writes: new WriteOutcome(connection.url),
  };
  const { flags } = invocation;
  const asking = connection.diagnosisToken
    ? withDiagnosisToken(client, connection.diagnosisToken, invocation.terminal)
    : client;
  const api = apiOf(asking, connection, seen, {
    dc: flags.has('datacenter') ? flags.string('datacenter') : undefined,
    stale: flags.has('stale') ? flags.bool('stale') : undefined,
  });
  try {
    await invocation.terminal.beforeChange?.(api);
    const result = await work(api);
    if (seen.writes.hasWritten) await invocation.terminal.afterChange?.();
    return result;
  } catch (error) {
    const datacenter = invocation.flags.string('datacenter') ?? '';
    const hasNoPath = datacenter !== '' && lacksPath(error);
    if (hasNoPath && ['all', '*'].includes(datacenter)) {
      const text = 'This command asks one datacenter: only listings take -datacenter=all.';
      throw new CommandError(text, { cause: error });
    }
    const said = connection.isStarted ? withoutWrapping(textOf(error)) : textOf(error);
    const source =
      seen.lacksToken && !connection.session ? tokenSource(connection, invocation) : undefined;
    const origin = seen.failure ? connection.origin : undefined;
    const start = seen.isAbsent && !connection.session && NO_AGENT;
    const doubt = !invocation.terminal.onlyReads && seen.writes.describeDoubt();
    const names = hasNoPath && (await otherNames(api, datacenter));
    const leader = adviceWithoutLeader(said);
    const text = [said, doubt, start, leader, names, source, origin].filter(Boolean).join('\n');
    throw text === textOf(error) ? error : new CommandError(text, { cause: error });
  } finally {
    client.close();
  }
}

/** '' if a datacenter or a site has this name, or if the agent does not tell. */
async function otherNames(api: AgentApi, given: string): Promise<string> {
  const query = { dc: undefined, stale: true };
  const asked = { path: '/v1/catalog/datacenters', query, timeoutMs: NAMES_MS };
  try {
    const { body } = await api.ask({ method: 'GET', ...asked });
    const sites = await untrustedSites(api, NAMES_MS);
    const known: string[] = JSON.parse(body.toString('utf8'));
    if ('names' in sites) known.push(...sites.names.filter((name) => !known.includes(name)));
    return known.includes(given) ? '' : knownDatacenters(given, known);
  } catch {
    // The first error is the one to report.
    return '';
  }
}

/** What the exchanges with an agent have shown. */
interface Seen {
  /** The last request got no answer, or was forbidden. */
  failure: boolean;
  /** Nothing listened at the address. */
  isAbsent: boolean;
  /** The request was forbidden because of its token. */
  lacksToken: boolean;
  denyByDefault: boolean;
  readonly writes: WriteOutcome;
}

export function isForbidden(error: unknown): boolean {
  return error instanceof UnexpectedStatusError && error.status === FORBIDDEN;
}

/** Settings of the agent and a used peering token also give status 403, and no ACL token helps then. */
function blamesToken({ status, body }: HttpAnswer | UnexpectedStatusError): boolean {
  return status === FORBIDDEN && (body.length === 0 || isRefusal(body.toString()));
}

/** The parameters of every request. */
type Common = { readonly dc: string | undefined; readonly stale: boolean | undefined };

function apiOf(
  client: CommandClient,
  connection: Connection,
  seen: Seen,
  common: Common,
): AgentApi {
  const { url, token } = connection;
  /** Adds method and URL to the error of a failed request. */
  const told = async <Request extends HttpRequest, T>(
    request: Request,
    exchange: (request: Request) => Promise<T>,
  ): Promise<T> => {
    try {
      return await exchange(request);
    } catch (error) {
      seen.writes.noteFailure(request, error);
      seen.failure = !(error instanceof UnexpectedStatusError) || error.status === FORBIDDEN;
      seen.lacksToken = error instanceof UnexpectedStatusError && blamesToken(error);
      seen.isAbsent = ['ECONNREFUSED', 'ENOENT'].includes(codeOf(error) ?? '');
      if (error instanceof UnexpectedStatusError || error instanceof CommandError) throw error;
      const verb = `${request.method[0]}${request.method.slice(1).toLowerCase()}`;
      throw new Error(`${verb} "${url}${request.path}": ${dialText(error)}`, { cause: error });
    }
  };
  const ask = async ({ query = {}, ...request }: ApiRequest): Promise<HttpAnswer> => {
    const path = withQuery(request.path, { ...common, ...query });
    const answer = await told({ ...request, path }, (asked) => client.request(asked));
    seen.writes.noteAnswer({ method: request.method, path }, answer);
    seen.failure = answer.status === FORBIDDEN;
    seen.isAbsent = false;
    seen.lacksToken = blamesToken(answer);
    seen.denyByDefault = answer.headers['x-consul-default-acl-policy'] === 'deny';
    return answer;
  };
  const send = async (
    method: HttpRequest['method'],
    path: string,
    query: Query,
    body?: Uint8Array | string,
  ): Promise<Buffer> => {
    const answer = await ask({ method, path, query, ...(body === undefined ? {} : { body }) });
    if (answer.status >= 200 && answer.status <= 299) return answer.body;
    throw new UnexpectedStatusError(answer.status, answer.body.toString('utf8'));
  };
  const described = (key: OperationKey, values: object = {}, body?: Uint8Array | string) => {
    const { path, query } = placed(key, values);
    return send(verbOf(key), path, query, body);
  };
  return {
    send: described,
    read: async (key, values, body) =>
      JSON.parse((await described(key, values, body)).toString('utf8')),
    connection,
    datacenter: common.dc,
    via: (dc, wrap) => apiOf(wrap(client), connection, seen, { ...common, dc }),
    mayBeFiltered: () => seen.denyByDefault || token !== '',
    get: (path, query = {}) => send('GET', path, query),
    put: (path, query = {}, body) => send('PUT', path, query, body),
    post: (path, query = {}, body) => send('POST', path, query, body),
    delete: (path, query = {}, body) => send('DELETE', path, query, body),
    ask,
    download: (path, take, signal) =>
      told({ method: 'GET', path: withQuery(path, common), ...(signal && { signal }) }, (request) =>
        client.stream(request, take),
      ),
    upload: async (path, body, query) => {
      const request = { method: 'PUT', path: withQuery(path, { ...common, ...query }) } as const;
      return (await told(request, (asked) => client.upload(asked, body))).body;
    },
  };
}

/** The work of a command with the agent's API; resolves to the exit code, or to its change. */
export type ApiWork<Result> = (api: AgentApi, flags: Flags, terminal: Terminal) => Promise<Result>;

/** Makes a command's `run`, which opens the API before `work` and closes it afterwards. */
export function withAgentApi<Result>(disk: Disk, work: ApiWork<Result>): Run<Result> {
  return (flags, terminal) =>
    usingAgent({ flags, terminal, disk }, (api) => work(api, flags, terminal));
}

/** Runs `work` and wraps its error as `<text>: <error>`. */
export async function attempt<T>(text: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const cause = textOf(error);
    throw new CommandError(`${text}: ${cause}`, { cause: error });
  }
}

/**
 * As `attempt`, with Consul's text if the agent does not answer: there, the command requests the
 * agent's name first, and this request fails.
 */
export async function attemptWithAgent<T>(text: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const answered = error instanceof UnexpectedStatusError;
    const prefix = answered ? text : 'Error querying Consul agent';
    throw new CommandError(`${prefix}: ${textOf(error)}`, { cause: error });
  }
}

/** Runs `work`; resolves to `undefined` if the API responds with 404. */
export async function unlessMissing<T>(work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof UnexpectedStatusError && error.status === 404) return undefined;
    throw error;
  }
}

/** Adds parameters to a path that may have some already. */
function withQuery(path: string, query: Query): string {
  const parts = Object.entries(query).flatMap(([name, value]) => {
    if (value === undefined || value === false) return [];
    if (value === true) return [name];
    const values = Array.isArray(value) ? value : [value];
    return values.map((item) => `${name}=${encodeURIComponent(String(item))}`);
  });
  if (parts.length === 0) return path;
  return `${path}${path.includes('?') ? '&' : '?'}${parts.join('&')}`;
}

const DIAL_TEXTS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset by peer',
  EHOSTUNREACH: 'no route to host',
  ENOENT: 'no such file or directory',
  ETIMEDOUT: 'connection timed out',
};

/** Node's connection errors with the texts that scripts written for Consul look for. */
function dialText(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code, address, port } = error as Error & {
    code?: string;
    address?: string;
    port?: number;
  };
  const text = code === undefined ? undefined : DIAL_TEXTS[code];
  // OpenSSL's full message contains addresses and source lines.
  if (code?.startsWith('ERR_SSL_') && 'reason' in error) return `tls: ${String(error.reason)}`;
  if (text === undefined) return error.message;
  // Only the error of a dial has an address. Any other has broken an open connection.
  if (address === undefined && code === 'ECONNRESET') return `read: ${text}`;
  return `dial tcp ${address ?? ''}${port === undefined ? '' : `:${port}`}: connect: ${text}`;
}

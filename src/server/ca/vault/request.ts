/** One request to Vault's HTTP API. Its errors name the cause, and contain no secret. */

import { join } from 'node:path';
import { textOf } from '../../../base/errors/text.ts';
import { textOfFile } from '../../../base/text/file.ts';
import type { VaultAccess } from '../../../model/ca/vault-config.ts';
import { type ProbeAnswer, probeHttp } from '../../../wire/http/probe.ts';
import { openRoute, type Route } from '../../../wire/http/route.ts';
import { readSystemRoots } from '../../../wire/tls/system-roots.ts';
import type { ByteStream, Disk, TimerId } from '../../../world/world.ts';
import type { AuthorityDeps } from '../authority.ts';

/** Vault may have to make an RSA key of 4096 bits first. */
const ANSWER_MS_MAX = 60_000;
const CONNECT_MS_MAX = 5000;
const ANSWER_BYTES_MAX = 1024 * 1024;
const ERROR_CHARACTERS_MAX = 300;
/** A standby that does not forward requests names the active node. */
const TO_ACTIVE_NODE = 307;
const UNIX = 'unix://';

export type VaultDeps = Pick<AuthorityDeps, 'clock' | 'world'>;

export interface VaultRequest {
  readonly method: 'GET' | 'POST' | 'DELETE';
  /** Below `/v1/`, not escaped. */
  readonly path: string;
  readonly namespace: string;
  readonly body?: object;
}

/** Vault has answered, but not with success. */
export class VaultRefusal extends Error {
  override readonly name = 'VaultRefusal';
  readonly status: number;

  constructor(status: number, text: string) {
    super(text);
    this.status = status;
  }
}

/** Resolves to the body of the answer. `token` is empty for a login. */
export async function askVault(
  deps: VaultDeps,
  access: VaultAccess,
  token: string,
  request: VaultRequest,
): Promise<string> {
  const { address } = access;
  const path = request.path.split('/').map(encodeURIComponent).join('/');
  const url = new URL(`${address.startsWith(UNIX) ? 'http://localhost' : address}/v1/${path}`);
  let answer = await exchange(deps, access, url, token, request);
  const next = URL.canParse(answer.location ?? '') ? new URL(answer.location ?? '') : null;
  if (
    answer.status === TO_ACTIVE_NODE &&
    next &&
    [url.protocol, 'https:'].includes(next.protocol)
  ) {
    answer = await exchange(deps, { ...access, address: next.origin }, next, token, request);
  }
  const text = answer.body.toString('utf8');
  if (answer.status >= 200 && answer.status < 300) return text;
  const reason = reasonIn(text) || answer.statusText;
  throw new VaultRefusal(
    answer.status,
    /Vault is sealed/.test(reason)
      ? `Vault at ${address} is sealed, and signs nothing until "vault operator unseal" has been run`
      : `Vault at ${address} answers ${request.method} ${request.path} with ${answer.status}: ${reason}`,
  );
}

function reasonIn(body: string): string {
  let reason = body;
  try {
    const { errors } = JSON.parse(body);
    if (Array.isArray(errors)) reason = errors.join('; ');
  } catch {
    // A proxy in front of Vault answers in plain text.
  }
  const line = reason.slice(0, ERROR_CHARACTERS_MAX).replace(/\s+/g, ' ');
  return line.replace(/^\d+ errors? occurred: \* /, '').trim();
}

async function exchange(
  deps: VaultDeps,
  access: VaultAccess,
  url: URL,
  token: string,
  { method, namespace, body }: VaultRequest,
): Promise<ProbeAnswer> {
  const header = {
    Accept: ['*/*'],
    'User-Agent': ['mobius'],
    'X-Vault-Request': ['true'],
    ...(token !== '' && { 'X-Vault-Token': [token] }),
    ...(namespace !== '' && { 'X-Vault-Namespace': [namespace] }),
    ...(body !== undefined && { 'Content-Type': ['application/json'] }),
  };
  const text = body === undefined ? '' : JSON.stringify(body);
  let timer: TimerId | undefined;
  // The limit starts with the connection, since a proxy may never answer the request for a tunnel.
  const limited = (stream: ByteStream): ByteStream => {
    const late = () => stream.destroy(new Error(`no answer in ${ANSWER_MS_MAX / 1000} s`));
    timer = deps.clock.setTimeout(late, ANSWER_MS_MAX);
    return stream;
  };
  try {
    const route = await connected(deps, access, url, limited);
    const request = {
      method,
      target: route.target,
      host: url.host,
      header: { ...route.header, ...header },
      body: text,
    };
    return await probeHttp(route.stream, request, ANSWER_BYTES_MAX);
  } catch (cause) {
    throw new Error(`Vault at ${access.address} cannot be reached: ${textOf(cause)}`, { cause });
  } finally {
    if (timer !== undefined) deps.clock.clearTimeout(timer);
  }
}

/** The files are read for each connection, so that renewed ones need no reload. */
async function connected(
  { world }: VaultDeps,
  access: VaultAccess,
  url: URL,
  limited: (stream: ByteStream) => ByteStream,
): Promise<Route> {
  const { network, disk } = world;
  if (access.address.startsWith(UNIX)) {
    const stream = await network.connectUnix(access.address.slice(UNIX.length));
    return { stream: limited(stream), target: url.pathname, header: {} };
  }
  const isSecure = url.protocol === 'https:';
  const caPem = isSecure && !access.skipVerify ? await trusted(disk, access) : [];
  const identity = isSecure &&
    access.certFile !== '' && {
      certPem: await fileText(disk, access.certFile),
      keyPem: await fileText(disk, access.keyFile),
    };
  return openRoute(world, url, {
    timeoutMs: CONNECT_MS_MAX,
    dial: async (host, port) =>
      limited(await network.connectTcp({ host, port, timeoutMs: CONNECT_MS_MAX })),
    secure: (stream, host) =>
      network.tlsClient(stream, {
        caPem,
        ...(identity && { identity }),
        servername: access.serverName || host,
        verify: access.skipVerify ? 'none' : 'name',
        minVersion: 'TLSv1.2',
        handshakeTimeoutMs: CONNECT_MS_MAX,
      }),
  });
}

async function trusted(disk: Disk, { caFile, caPath }: VaultAccess): Promise<readonly string[]> {
  if (caFile !== '') return [await fileText(disk, caFile)];
  if (caPath === '') return readSystemRoots(disk);
  // Kubernetes puts folders with names such as `..data` beside the files.
  const names = (await disk.list(caPath)).filter((name) => !name.startsWith('.'));
  return Promise.all(names.map((name) => fileText(disk, join(caPath, name))));
}

export async function fileText(disk: Disk, path: string): Promise<string> {
  const read = textOfFile(await disk.readFile(path));
  if (read.ok) return read.text;
  throw new Error(`${path} is no text in UTF-8 or UTF-16`);
}

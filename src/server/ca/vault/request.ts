/** One request to Vault's HTTP API. Its errors name the cause, and contain no secret. */

import { textOf } from '../../../base/errors/text.ts';
import type { VaultAccess } from '../../../model/ca/vault-config.ts';
import { type ProbeAnswer, probeHttp } from '../../../wire/http/probe.ts';
import { openRoute, type Route } from '../../../wire/http/route.ts';
import { readSystemRoots } from '../../../wire/tls/system-roots.ts';
import type { ByteStream, TimerId, TlsIdentity } from '../../../world/world.ts';
import type { AuthorityDeps } from '../authority.ts';
import {
  authorityTexts,
  type CaWorld,
  credentialText,
  isOwnVault,
  ownCredentialText,
  ownVaultRemedy,
  refuseForeignAddress,
  socketPath,
  UNIX,
} from './host.ts';
import { readVaultVariables } from './variables.ts';

const CONNECT_MS_MAX = 5000;
const ANSWER_BYTES_MAX = 1024 * 1024;
const ERROR_CHARACTERS_MAX = 300;
/** A standby that does not forward requests names the active node. Vault's client follows these. */
const REDIRECTS = [301, 302, 307];
/** Stands for the socket of an address with `unix://`. */
const SOCKET_ORIGIN = 'http://localhost';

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
  const url = new URL(`${address.startsWith(UNIX) ? SOCKET_ORIGIN : address}/v1/${path}`);
  let answer = await exchange(deps, access, url, token, request);
  const next = redirectIn(deps.world, access, url, answer);
  if (next !== null) answer = await exchange(deps, access, next, token, request);
  const text = answer.body.toString('utf8');
  if (answer.status >= 200 && answer.status < 300) return text;
  const reason = reasonIn(text) || answer.statusText;
  throw new VaultRefusal(
    answer.status,
    /Vault is sealed/.test(reason)
      ? `Vault at ${address} is sealed, and signs nothing until "vault operator unseal" has been run`
      : `Vault at ${address} answers ${request.method} ${request.path} with ${answer.status}: ${reason}${withheld(deps.world, access)}`,
  );
}

/** Where to repeat the request, with the same method and body; `null` if nowhere. */
function redirectIn(
  world: CaWorld,
  access: VaultAccess,
  asked: URL,
  answer: ProbeAnswer,
): URL | null {
  const { status, location } = answer;
  if (!REDIRECTS.includes(status) || !location || !URL.canParse(location, asked.href)) return null;
  if (!readVaultVariables(world.vaultVariables).followsRedirects) return null;
  const next = new URL(location, asked);
  if ([asked.protocol, 'https:'].includes(next.protocol)) return next;
  throw new Error(
    `Vault at ${access.address} redirects to ${next.protocol}//${next.host}, which has no TLS: ` +
      'correct api_addr in the configuration of Vault',
  );
}

/** The end of an error, if the client certificate of the environment was not offered. */
function withheld(world: CaWorld, access: VaultAccess): string {
  const wouldUse = access.certFile === '' && access.address.startsWith('https:');
  if (!wouldUse || !world.vaultVariables?.['VAULT_CLIENT_CERT'] || isOwnVault(world, access))
    return '';
  return ` (VAULT_CLIENT_CERT is only for the Vault of VAULT_ADDR; or ${ownVaultRemedy(access)})`;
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
  { method, body, ...asked }: VaultRequest,
): Promise<ProbeAnswer> {
  const { answerMsMax, ...variables } = readVaultVariables(deps.world.vaultVariables);
  const namespace = asked.namespace || variables.namespace;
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
    const late = () => stream.destroy(new Error(`no answer in ${answerMsMax / 1000} s`));
    timer = deps.clock.setTimeout(late, answerMsMax);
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
    const reason = `${textOf(cause)}${withheld(deps.world, access)}`;
    throw new Error(`Vault at ${access.address} cannot be reached: ${reason}`, { cause });
  } finally {
    if (timer !== undefined) deps.clock.clearTimeout(timer);
  }
}

/**
 * The files are read for each connection, so that renewed ones need no reload. After a redirect,
 * the address of the settings still decides what is allowed.
 */
async function connected(
  { world }: VaultDeps,
  access: VaultAccess,
  url: URL,
  limited: (stream: ByteStream) => ByteStream,
): Promise<Route> {
  const { network } = world;
  refuseForeignAddress(world, access);
  if (access.address.startsWith(UNIX) && url.origin === SOCKET_ORIGIN) {
    const stream = await network.connectUnix(await socketPath(world, access));
    return { stream: limited(stream), target: url.pathname, header: {} };
  }
  const isSecure = url.protocol === 'https:';
  const variables = readVaultVariables(world.vaultVariables);
  const skipVerify = access.skipVerify || variables.skipVerify;
  const caPem = isSecure && !skipVerify ? await trusted(world, access) : [];
  const identity = isSecure && (await identityFor(world, access));
  return openRoute(world, url, {
    proxy: variables.proxy,
    timeoutMs: CONNECT_MS_MAX,
    dial: async (host, port) =>
      limited(await network.connectTcp({ host, port, timeoutMs: CONNECT_MS_MAX })),
    secure: (stream, host) =>
      network.tlsClient(stream, {
        caPem,
        ...(identity && { identity }),
        servername: access.serverName || variables.serverName || host,
        verify: skipVerify ? 'none' : 'name',
        minVersion: 'TLSv1.2',
        handshakeTimeoutMs: CONNECT_MS_MAX,
      }),
  });
}

/** The first that is set, in the order of Vault's client. */
async function trusted(world: CaWorld, access: VaultAccess): Promise<readonly string[]> {
  const { caFile, caPem, caPath } = readVaultVariables(world.vaultVariables);
  const path = access.caFile || access.caPath || caFile || (caPem === '' ? caPath : '');
  if (path !== '') return authorityTexts(world, path);
  return caPem === '' ? readSystemRoots(world.disk) : [caPem];
}

async function identityFor(world: CaWorld, access: VaultAccess): Promise<TlsIdentity | null> {
  if (access.certFile !== '') {
    return {
      certPem: await credentialText(world, access, 'certFile'),
      keyPem: await credentialText(world, access, 'keyFile'),
    };
  }
  const { certFile, keyFile } = readVaultVariables(world.vaultVariables);
  if (certFile === '' || !isOwnVault(world, access)) return null;
  return {
    certPem: await ownCredentialText(world, certFile),
    keyPem: await ownCredentialText(world, keyFile),
  };
}

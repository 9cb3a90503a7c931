/**
 * Reads a URL as Go's `net/url` does, for the checks and handlers that users bring from Consul. Node's
 * `URL` follows browsers instead: it removes `..` and `%2e` from paths, turns `\` into `/`, escapes
 * quotes in queries, drops a default port, and refuses an IPv6 zone and names such as `web.1`.
 */

import { domainToASCII } from 'node:url';

/** The parts of a URL that a request needs. Node's `URL` has them too. */
export type HttpUrl = Readonly<
  Pick<
    URL,
    'protocol' | 'username' | 'password' | 'host' | 'hostname' | 'port' | 'pathname' | 'search'
  >
>;

/** Scheme, authority, path and query (RFC 3986, appendix B). It matches every text. */
const PARTS = /^([a-z][a-z\d+.-]*:)?(?:\/\/([^/?#]*))?([^?#]*)(\?[^#]*)?/i;
const HOST_AND_PORT = /^(\[[^\]]+\]|[^\s:[\]\\]*)(?::(\d*))?$/;
const NOT_IN_PATH = /[^\w.~!$&'()*+,;=:@[\]%/-]+/g;
/** Go sends these as they are, which no server needs and most refuse. */
const NOT_IN_QUERY = /[^!-~]+/g;
const PASSWORD = /^(\w+:\/\/[^/:]*):[^/]*@/;
/** In a text that is no URL, all up to the last `@` may be the password. */
const MISTYPED_PASSWORD = /^((?:\w+:\/\/)?[^/:]*):.*@/s;
const PORT_MAX = 65_535;

/** With a `base`, the text is the `Location` of a redirect. Throws if it names no host. */
export function readGoUrl(text: string, base?: HttpUrl): HttpUrl {
  const [, scheme, authority, path = '', query] = PARTS.exec(text.trim()) ?? [];
  const protocol = scheme?.toLowerCase() ?? base?.protocol ?? ':';
  if (protocol !== 'http:' && protocol !== 'https:') {
    throw new Error(`unsupported protocol scheme "${protocol.slice(0, -1)}"`);
  }
  const search = escaped(query ?? '', NOT_IN_QUERY);
  const written = escaped(path, NOT_IN_PATH);
  if (authority !== undefined) {
    // The supposed host would then be the beginning of a password, which no error may quote.
    if (!hasValidPlace(authority) && text.split('@').length > authority.split('@').length)
      throw new Error('invalid host or port; in a password, write / ? # as %2F %3F %23');
    const pathname = base === undefined ? written || '/' : withoutDots(written);
    return { protocol, ...authorityOf(authority), pathname, search };
  }
  if (base === undefined || scheme !== undefined) throw new Error('http: no Host in request URL');
  if (written === '') return { ...base, search: query === undefined ? base.search : search };
  const directory = base.pathname.slice(0, base.pathname.lastIndexOf('/') + 1);
  const pathname = withoutDots(written.startsWith('/') ? written : directory + written);
  return { ...base, pathname, search };
}

/** Without the password, as Go shows it. Both it and the user may contain an `@`. */
export function shownUrl(url: string): string {
  const [, , authority] = PARTS.exec(url.trim()) ?? [];
  const isValid = authority !== undefined && hasValidPlace(authority);
  return url.trim().replace(isValid ? PASSWORD : MISTYPED_PASSWORD, '$1:***@');
}

function hasValidPlace(authority: string): boolean {
  const [, host, port = ''] =
    HOST_AND_PORT.exec(authority.slice(authority.lastIndexOf('@') + 1)) ?? [];
  return host !== undefined && Number(port) <= PORT_MAX;
}

type Header = Readonly<Record<string, readonly string[]>>;

/** The header for the user and password of a URL. As in Go, a `given` one takes its place. */
export function credentialsOf({ username, password }: HttpUrl, given: Header): Header {
  if (username === '' && password === '') return {};
  if (Object.keys(given).some((name) => name.toLowerCase() === 'authorization')) return {};
  return { Authorization: [`Basic ${unescaped(`${username}:${password}`).toString('base64')}`] };
}

/** The bytes need not be UTF-8, and a `%` that begins no escape stands for itself. */
function unescaped(text: string): Buffer {
  const pieces = text.split(/%([\da-f]{2})/i);
  return Buffer.concat(pieces.map((piece, at) => Buffer.from(piece, at % 2 ? 'hex' : 'utf8')));
}

function authorityOf(authority: string) {
  const at = authority.lastIndexOf('@');
  const [username = '', ...rest] = authority.slice(0, Math.max(at, 0)).split(':');
  const place = authority.slice(at + 1);
  if (!hasValidPlace(authority)) throw new Error(`invalid host or port ${JSON.stringify(place)}`);
  const [, written = '', port = ''] = HOST_AND_PORT.exec(place) ?? [];
  if (place === '') throw new Error('http: no Host in request URL');
  // Go dials this host for an address without one, such as `http://:8080/`.
  const name = (/[^!-~]/.test(written) && domainToASCII(written)) || written || '127.0.0.1';
  const [address, zone] = name.split('%25');
  return {
    username,
    password: rest.join(':'),
    // A zone names an interface of this host, and means nothing to the server.
    host: `${zone === undefined ? name : `${address}]`}${port && `:${port}`}`,
    hostname: zone === undefined ? name.toLowerCase() : `${address}%${zone}`,
    port,
  };
}

function escaped(text: string, unwanted: RegExp): string {
  return text.replace(unwanted, (run) =>
    Buffer.from(run).toString('hex').toUpperCase().replace(/../g, '%$&'),
  );
}

/** RFC 3986, 5.2.4. */
function withoutDots(path: string): string {
  const segments = path.split('/').slice(1);
  const kept: string[] = [];
  for (const segment of segments) {
    if (segment === '..') kept.pop();
    else if (segment !== '.') kept.push(segment);
  }
  if (['.', '..'].includes(segments.at(-1) ?? '')) kept.push('');
  return `/${kept.join('/')}`;
}

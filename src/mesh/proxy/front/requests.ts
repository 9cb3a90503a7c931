/** Decides what an HTTP request to a port of `reach -all` asks for, and writes it as its service expects it. */

import type { RequestHead } from '../../../wire/http1/head.ts';
import { type PortPages, portPageTest } from '../browser-requests.ts';
import type { AskedRequest } from './answer-reader.ts';
import {
  type CalledName,
  hasPrivateSuffix,
  nameText,
  pagesOfService,
  parseCalledName,
  type Refusal,
  refuseHost,
  withoutPort,
} from './names.ts';

const CONNECT_LINE = /^CONNECT ([!-~]{1,300}) HTTP\/1\.[01]\r\n/;
const WHOLE_URL = /^([a-z]{1,16}):\/\/([^/?]*)/i;
const WEB_ORIGIN = /^(https?:|)\/\/([^/?#]*)/i;
/** These are for the proxy, or are replaced by it. */
const DROPPED_HEADER = /^(host|proxy-connection|proxy-authorization):/i;

export type Route =
  | {
      readonly to: 'service';
      readonly name: CalledName;
      readonly head: Uint8Array;
      readonly asked: AskedRequest;
    }
  /** A page of the port itself. */
  | { readonly to: 'port' }
  | { readonly to: 'nowhere'; readonly refusal: Refusal };

/** The host to which a head asks for a tunnel; `undefined` if it is another request. */
export function readTunnelHost(text: string): string | undefined {
  const [, authority] = CONNECT_LINE.exec(text) ?? [];
  return authority && withoutPort(authority);
}

/** `text` is the head as it has arrived. Some devices depend on the spelling and order of its headers. */
export function routeRequest(request: RequestHead, text: string, pages: PortPages): Route {
  const { method, target, version } = request;
  const [origin = '', scheme = 'http', ofUrl] = WHOLE_URL.exec(target) ?? [];
  const authority = ofUrl ?? request.headers['host'] ?? '';
  const host = withoutPort(authority);
  const judge = (settings: PortPages): Route | undefined => {
    const test = portPageTest(settings);
    const reason = test({ method, headers: { ...request.headers, host: authority } }, 'claimed');
    return reason === null ? undefined : refuse('denied', `${reason}.`);
  };
  if (ofUrl === undefined && !hasPrivateSuffix(host)) return judge(pages) ?? { to: 'port' };
  const name = parseCalledName(host);
  if (name === undefined) return { to: 'nowhere', refusal: refuseHost(host) };
  if (scheme.toLowerCase() !== 'http') {
    return refuse('address', `A URL with ${scheme}: needs a tunnel, by CONNECT or SOCKS5.`);
  }
  const refused = judge(pagesOfService(name, pages));
  if (refused !== undefined) return refused;
  const rest = target.slice(origin.length);
  const path = origin === '' || rest.startsWith('/') ? rest : `/${rest}`;
  const headers = text
    .split('\r\n')
    .slice(1)
    .filter((line) => !DROPPED_HEADER.test(line));
  const lines = [`${method} ${path} HTTP/${version}`, `Host: ${authority}`, ...headers];
  const asked = {
    method,
    wantsUpgrade: request.headers['upgrade'] !== undefined,
    isLast: version === '1.0' || request.connection === 'close',
    relocate: (url: string) => (ofUrl === undefined ? relocate(url, name, authority) : url),
  };
  return { to: 'service', name, asked, head: Buffer.from(lines.join('\r\n'), 'latin1') };
}

function refuse(kind: Refusal['kind'], text: string): Route {
  return { to: 'nowhere', refusal: { kind, text } };
}

/**
 * A service redirects to its name with the port at which it listens itself. A client without a proxy setting
 * reaches it only at the `authority` that it has used.
 */
function relocate(url: string, name: CalledName, authority: string): string {
  const [origin = '', scheme = '', named = ''] = WEB_ORIGIN.exec(url) ?? [];
  const other = parseCalledName(withoutPort(named));
  const isOwn = other !== undefined && [nameText(name), name.service].includes(nameText(other));
  return isOwn ? `${scheme}//${authority}${url.slice(origin.length)}` : url;
}

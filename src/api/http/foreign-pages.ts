/**
 * Keeps web pages of other sites away from the API. A browser lets any page send requests to an
 * agent on its machine or network: directly, or under a host name of the page's own site that
 * resolves to the agent (DNS rebinding). Requests of other clients are not affected.
 */

import { ipFamily } from '../../model/ip.ts';

/** Names in lower case. */
type Headers = Readonly<Record<string, string | undefined>>;

export interface PageSettings {
  /** Host names of the agent. `*.example.com` stands for all names below it, `*` for any name. */
  readonly hosts: readonly string[];
  /** The configured value of `Access-Control-Allow-Origin`; empty if there is none. */
  readonly corsOrigin: string;
}

/** `verified`: over TLS, where the browser has compared the host name with the certificate. */
export type HostTrust = 'verified' | 'claimed';

/** Returns why a request is refused, or `null`. */
export type PageTest = (
  request: { readonly method: string; readonly headers: Headers },
  trust: HostTrust,
) => string | null;

const OWN_HOSTS = ['localhost', '*.localhost'];

export function pageTest({ hosts, corsOrigin }: PageSettings): PageTest {
  if (corsOrigin === '*') return () => null;
  const isListed = nameTest(hosts);
  const isOwn = nameTest([...OWN_HOSTS, ...hosts]);
  return ({ method, headers }, trust) => {
    if (!isFromBrowser(headers)) return null;
    const { origin } = headers;
    if (corsOrigin !== '' && origin === corsOrigin) return null;
    const host = (headers[':authority'] ?? headers['host'] ?? '').toLowerCase();
    const name = nameOf(host);
    if (trust === 'claimed' && name !== '' && ipFamily(name) === 0 && !isOwn(name)) {
      return otherHost(name);
    }
    if (origin === undefined) return isEmbedded(method, headers) ? otherSite('another site') : null;
    const from = URL.canParse(origin) ? new URL(origin).host : '';
    if (from !== '' && from === host) return null;
    // A reverse proxy may have replaced the host by the agent's address.
    if (headers['sec-fetch-site'] !== 'same-origin') return otherSite(JSON.stringify(origin));
    return isListed(nameOf(from)) ? null : otherHost(nameOf(from));
  };
}

function otherHost(name: string): string {
  return `Refused: a browser used the host name ${JSON.stringify(name)}. If this is a name of the agent, add it to http_config.allowed_hosts`;
}

function otherSite(site: string): string {
  return `Refused: the request comes from a page of ${site}. To allow that site, set Access-Control-Allow-Origin in http_config.response_headers`;
}

/**
 * A read of the page's own site over plain HTTP has neither `Origin` nor `Sec-Fetch-…`. It still
 * has `Accept-Language`, which Node's `fetch` sends too, but together with `Sec-Fetch-Mode`.
 */
function isFromBrowser(headers: Headers): boolean {
  if (headers['origin'] !== undefined || headers['sec-fetch-site'] !== undefined) return true;
  if (headers['accept-language'] !== undefined) return headers['sec-fetch-mode'] === undefined;
  const program = headers['user-agent'];
  return program?.startsWith('Mozilla/') === true && /AppleWebKit\/|Gecko\//.test(program);
}

/** Whether a page of another site loads the URL as a part of itself. Following a link is allowed. */
function isEmbedded(method: string, headers: Headers): boolean {
  const site = headers['sec-fetch-site'];
  if (site === undefined || site === 'same-origin' || site === 'none') return false;
  return method !== 'GET' || headers['sec-fetch-dest'] !== 'document';
}

/** `host[:port]` without port, brackets and final dot. */
function nameOf(host: string): string {
  return host
    .replace(/:\d*$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/\.$/, '');
}

function nameTest(patterns: readonly string[]): (name: string) => boolean {
  const all = patterns.map((pattern) => nameOf(pattern.toLowerCase()));
  return (name) =>
    all.some((one) => one === name || (/^\*(\.|$)/.test(one) && name.endsWith(one.slice(1))));
}

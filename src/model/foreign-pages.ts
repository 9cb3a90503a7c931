/**
 * Keeps web pages of other sites away from the API, the inspector and the ports of `reach`. A browser
 * lets any page send requests to a port on its machine or network: directly, or under a host name of the
 * page's own site that resolves to this host (DNS rebinding). Requests of other clients are not affected.
 */

import { ipFamily } from './ip.ts';

/** Names in lower case. */
type Headers = Readonly<Record<string, string | undefined>>;

export interface PageSettings {
  /** Host names of the agent. `*.example.com` stands for all names below it, `*` for any name. */
  readonly hosts: readonly string[];
  /** More names of the agent, which the operator has not listed. Their pages get no trust by that. */
  readonly ownHosts?: readonly string[];
  /** The configured value of `Access-Control-Allow-Origin`; empty if there is none. */
  readonly corsOrigin: string;
  /** More sites whose pages may send requests, as `https://host:port`; `*` stands for all. */
  readonly origins?: readonly string[];
  /** What an operator does to allow a site, as a clause. */
  readonly allowSite?: string;
  /** Judges the requests of all clients, for a port that no program calls under another name. */
  readonly isOnlyForBrowsers?: boolean;
  /** The pages are those of any service. With `Referrer-Policy: no-referrer`, their forms send `Origin: null`. */
  readonly mayHideOrigin?: boolean;
}

/** `verified`: over TLS, where the browser has compared the host name with the certificate. */
export type HostTrust = 'verified' | 'claimed';

/** Returns why a request is refused, or `null`. */
export type PageTest = (
  request: { readonly method: string; readonly headers: Headers },
  trust: HostTrust,
) => string | null;

const OWN_HOSTS = ['localhost', '*.localhost'];

/** Addresses that lead to this host, but for which a browser does not say which page is calling. */
const LOOPBACK_ALIAS = /^(0\.0\.0\.0$|::$|::ffff:)/;

const ALLOW_SITE = 'set Access-Control-Allow-Origin in http_config.response_headers';

export function pageTest(settings: PageSettings): PageTest {
  const { hosts, ownHosts = [], corsOrigin, origins = [], allowSite = ALLOW_SITE } = settings;
  if (corsOrigin === '*' || origins.includes('*')) return () => null;
  const otherSite = (site: string): string =>
    `Refused: the request comes from a page of ${site}. To allow that site, ${allowSite}`;
  const isListed = nameTest([...ownHosts, ...hosts]);
  const isOwn = nameTest([...OWN_HOSTS, ...ownHosts, ...hosts]);
  const isProxied = proxyTest(hosts);
  return ({ method, headers }, trust) => {
    if (!settings.isOnlyForBrowsers && !isFromBrowser(headers)) return null;
    const origin = headers['origin'] ?? embeddingSite(headers);
    if (corsOrigin !== '' && origin === corsOrigin) return null;
    // An image or a script is loaded without `Origin`.
    const sender = origin === undefined ? headers['referer'] : `${origin}/`;
    if (origins.some((one) => sender?.startsWith(`${one}/`))) return null;
    const host = (headers[':authority'] ?? headers['host'] ?? '').toLowerCase();
    const name = nameOf(host);
    const isForeign = ipFamily(name) === 0 || LOOPBACK_ALIAS.test(name);
    if (trust === 'claimed' && name !== '' && isForeign && !isOwn(name)) return otherHost(name);
    if (origin === undefined) return isEmbedded(method, headers) ? otherSite('another site') : null;
    const site = headers['sec-fetch-site'];
    if (origin === 'null' && settings.mayHideOrigin) {
      return site === 'same-origin' ? null : HIDDEN_SITE;
    }
    const page = URL.canParse(origin) ? new URL(origin) : null;
    if (page === null || page.host === '') return otherSite(JSON.stringify(origin));
    if (isHostOf(page, host)) return null;
    // A reverse proxy may have replaced the host by the agent's address, or changed its port.
    const from = nameOf(page.host);
    if (site === 'same-origin') return from === name || isListed(from) ? null : otherHost(from);
    if (site !== undefined) return otherSite(JSON.stringify(origin));
    if (isProxied(from, host, headers)) return null;
    return `${otherSite(JSON.stringify(origin))}. ${PROXY_HINT}`;
  };
}

/** Over plain HTTP, a browser sends `Sec-Fetch-Site` only to its own host. */
const HIDDEN_SITE =
  'Refused: the request comes from a page that hides its site. If that is a page of this service, open it at localhost, or under a name that ends in .localhost';

const PROXY_HINT =
  'If that is a reverse proxy before this agent, add its name to http_config.allowed_hosts instead, and let it send X-Forwarded-Host';

/** Proxies add these. A page of another site cannot, because its preflight is refused. */
export const PROXY_HEADERS = [
  'x-forwarded-host',
  'x-forwarded-for',
  'forwarded',
  'x-real-ip',
  'via',
];

/** All headers that the test reads. */
export const PAGE_HEADERS = [
  ...['host', 'origin', 'referer', 'user-agent', 'accept-language'],
  ...['sec-fetch-site', 'sec-fetch-mode', 'sec-fetch-dest', 'upgrade-insecure-requests'],
  ...PROXY_HEADERS,
];

/** Proxies may name the default port, which browsers leave out. */
function isHostOf(page: URL, host: string): boolean {
  return host === page.host || host === `${page.host}:${page.protocol === 'https:' ? 443 : 80}`;
}

/**
 * Over plain HTTP a browser does not say whether a request is for the page's own site. The test
 * tells whether a page under the name `from` is the agent's own, behind a proxy that has sent `host`.
 */
function proxyTest(hosts: readonly string[]) {
  const isListed = nameTest(hosts);
  const isNamed = nameTest(hosts.filter((host) => !host.startsWith('*')));
  const isBelowDomain = nameTest(hosts.filter((host) => host.startsWith('*.')));
  return (from: string, host: string, headers: Headers): boolean => {
    if (!isListed(from)) return false;
    const name = nameOf(host);
    if (from === name) {
      // Otherwise a page on another port of the agent's host has sent it directly.
      const hasOwnPort = /:(?!(80|443)$)\d+$/.test(host);
      return !hasOwnPort || PROXY_HEADERS.some((header) => headers[header] !== undefined);
    }
    const [forwarded] = headers['x-forwarded-host']?.toLowerCase().split(',') ?? [];
    if (forwarded !== undefined && nameOf(forwarded.trim()) === from) return true;
    // Two names below one domain are two sites.
    return isNamed(from) || (isBelowDomain(from) && !isBelowDomain(name));
  };
}

function otherHost(name: string): string {
  return `Refused: a browser used the host name ${JSON.stringify(name)}. If this is a name of the agent, add it to http_config.allowed_hosts`;
}

/**
 * A read of the page's own site over plain HTTP has neither `Origin` nor `Sec-Fetch-…`. It still
 * has `Accept-Language`, which Node's `fetch` sends too, but together with `Sec-Fetch-Mode`.
 */
export function isFromBrowser(headers: Headers): boolean {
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

/**
 * The site of the page that loads an image or a script over plain HTTP. Except to loopback, a browser then
 * sends neither `Origin` nor `Sec-Fetch-…`. A followed link has `Upgrade-Insecure-Requests`.
 */
function embeddingSite(headers: Headers): string | undefined {
  const { referer = '' } = headers;
  const isTold = headers['sec-fetch-site'] !== undefined;
  const isLink = headers['upgrade-insecure-requests'] !== undefined;
  return isTold || isLink || !URL.canParse(referer) ? undefined : new URL(referer).origin;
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

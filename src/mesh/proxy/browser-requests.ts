/**
 * Finds the requests of browsers in what a caller sends to a port of `reach`, and judges them with
 * the test that guards the API. No byte is held back: a service acts only on a complete head, so it
 * is enough to withhold the chunk that completes the head of a refused request.
 */

import {
  isFromBrowser,
  PAGE_HEADERS,
  type PageSettings,
  type PageTest,
  PROXY_HEADERS,
  pageTest,
} from '../../model/foreign-pages.ts';

export type PortPages = Pick<PageSettings, 'hosts' | 'ownHosts' | 'origins'>;

/** `other`: the caller is no browser, or its connection is no longer HTTP. */
export type Reading = 'go on' | 'other' | { readonly refusal: string };

/** Of a longer line, only the start and the end are kept. A page can make a URL of megabytes. */
const LINE_MAX = 2_048;
const VERSION = ' HTTP/1.1\r';
const LINE_FEED = 0x0a;
/** Short input: a line of at most `LINE_MAX` characters. */
const REQUEST_START = /^[\w!#$%&'*+.^`|~-]+( (\/.*)?)?$/s;
const KEPT = new Set([...PAGE_HEADERS, 'connection', 'content-length', 'upgrade']);
const ALLOW_SITE = 'add it to http_config.reach_origins';

export function portPageTest(pages: PortPages): PageTest {
  return pageTest({ ...pages, corsOrigin: '', allowSite: ALLOW_SITE, mayHideOrigin: true });
}

export class BrowserRequests {
  readonly #pages: PortPages;
  #line = '';
  /** Empty until the request line is complete. */
  #method = '';
  #headers: Record<string, string> = {};
  #bodyBytes = 0;
  #isBrowser = false;

  constructor(pages: PortPages) {
    this.#pages = pages;
  }

  /** A browser uses a connection for several pages, so each of its requests is judged. */
  read(chunk: Uint8Array): Reading {
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    let at = 0;
    for (;;) {
      const skipped = Math.min(this.#bodyBytes, bytes.length - at);
      this.#bodyBytes -= skipped;
      at += skipped;
      if (at === bytes.length) return 'go on';
      const feed = bytes.indexOf(LINE_FEED, at);
      this.#extendLine(bytes.toString('latin1', at, feed < 0 ? bytes.length : feed));
      if (this.#method === '' && !REQUEST_START.test(this.#line)) return 'other';
      if (feed < 0) return 'go on';
      at = feed + 1;
      const reading = this.#endLine();
      if (reading !== 'go on') return reading;
    }
  }

  #extendLine(text: string): void {
    const line = this.#line + text;
    this.#line =
      line.length <= LINE_MAX
        ? line
        : line.slice(0, LINE_MAX - VERSION.length) + line.slice(-VERSION.length);
  }

  #endLine(): Reading {
    const line = this.#line;
    this.#line = '';
    if (this.#method === '') {
      this.#method = line.slice(0, line.indexOf(' '));
      return line.endsWith(VERSION) ? 'go on' : 'other';
    }
    if (line === '\r') return this.#endHead();
    const colon = line.indexOf(':');
    if (colon < 0) return 'other';
    const name = line.slice(0, colon).toLowerCase();
    if (KEPT.has(name)) this.#headers[name] = line.slice(colon + 1).trim();
    return 'go on';
  }

  #endHead(): Reading {
    const [method, headers] = [this.#method, this.#headers];
    this.#method = '';
    this.#headers = {};
    this.#isBrowser ||= isFromBrowser(headers) && !isRelayed(headers);
    if (!this.#isBrowser) return 'other';
    const refusal = portPageTest(this.#pages)({ method, headers }, 'claimed');
    if (refusal !== null) return { refusal };
    // Over HTTP/1.1 a browser gives the length of each body.
    this.#bodyBytes = Math.max(0, Math.floor(Number(headers['content-length'])) || 0);
    return headers['upgrade'] === undefined ? 'go on' : 'other';
  }
}

/**
 * Whether a reverse proxy passes on the request of a browser; its operator then decides who may call.
 * A browser always sends `Connection`, and a page can change neither that nor the head of a WebSocket.
 */
function isRelayed(headers: Readonly<Record<string, string>>): boolean {
  const { connection = 'close', upgrade } = headers;
  if (connection.toLowerCase() === 'close') return true;
  return upgrade !== undefined && PROXY_HEADERS.some((name) => name in headers);
}

/** Nobody on the internet can have a name below these, so browsers may call a port by such a name. */
export const PRIVATE_DOMAINS = ['*.consul', '*.internal', '*.home.arpa'];

/** Goal: pages of other sites cannot use the API, while all other clients can. */

import { expect, it } from 'vitest';
import { type PageSettings, pageTest } from '../../src/model/foreign-pages.ts';

type Headers = Readonly<Record<string, string>>;

const AGENT = { host: '127.0.0.1:8500' };
const BROWSER = {
  'user-agent': 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140',
  'accept-language': 'en',
};
const from = (site: string, dest: string) => ({
  ...BROWSER,
  ...AGENT,
  'sec-fetch-site': site,
  'sec-fetch-dest': dest,
});
/** Browsers send no `Sec-Fetch-…` to such an address over plain HTTP. */
const LAN = { ...BROWSER, host: '10.1.0.11:8500' };
const NAMED = { host: 'consul.example:8500' };

function refusal(method: string, headers: Headers, settings: Partial<PageSettings> = {}) {
  return pageTest({ hosts: [], corsOrigin: '', ...settings })({ method, headers }, 'claimed');
}

it.each<[string, string, Headers]>([
  ['a form of another site', 'POST', { ...AGENT, origin: 'http://other.example' }],
  ['a page on another port', 'POST', { ...AGENT, origin: 'http://127.0.0.1:3000' }],
  ['a sandboxed page', 'POST', { ...AGENT, origin: 'null' }],
  ['a page that hides its site', 'POST', { ...from('same-origin', 'empty'), origin: 'null' }],
  ['a preflight', 'OPTIONS', { ...AGENT, origin: 'http://other.example' }],
  ['a frame', 'GET', from('cross-site', 'iframe')],
  ['a script tag', 'GET', from('same-site', 'script')],
  ['a write under a foreign name', 'PUT', { ...NAMED, origin: 'http://consul.example:8500' }],
  ['a read under a foreign name', 'GET', { ...NAMED, ...BROWSER }],
  ['the same with another user agent', 'GET', { ...NAMED, ...BROWSER, 'user-agent': 'curl/8' }],
  ['an image at 0.0.0.0', 'GET', { ...BROWSER, host: '0.0.0.0:9191' }],
  ['an image at a mapped loopback address', 'GET', { ...BROWSER, host: '[::ffff:7f00:1]:9191' }],
  ['an image at an address of the network', 'GET', { ...LAN, referer: 'http://other.example/' }],
  ['a name that only begins like ours', 'GET', { ...BROWSER, host: 'localhost.example' }],
])('refuses %s, and names the setting', (_, method, headers) => {
  expect(refusal(method, headers)).toMatch(/^Refused: .*http_config\./);
});

it.each<[string, string, Headers]>([
  ['curl under any name', 'PUT', { ...NAMED, 'user-agent': 'curl/8.5.0' }],
  ["Node's fetch", 'PUT', { ...NAMED, 'accept-language': '*', 'sec-fetch-mode': 'cors' }],
  ['PowerShell', 'PUT', { ...NAMED, 'user-agent': 'Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4' }],
  ['a typed address', 'GET', from('none', 'document')],
  ['a followed link', 'GET', from('cross-site', 'document')],
  [
    'a page of the agent',
    'PUT',
    { ...from('same-origin', 'empty'), origin: 'http://127.0.0.1:8500' },
  ],
  ['an image of its own page', 'GET', { ...LAN, referer: 'http://10.1.0.11:8500/ui/' }],
  [
    'a link to an address of the network',
    'GET',
    { ...LAN, referer: 'http://other.example/', 'upgrade-insecure-requests': '1' },
  ],
  ['localhost', 'GET', { ...BROWSER, host: 'LocalHost:8500' }],
  ['an IPv6 address', 'PUT', { host: '[::1]:8500', origin: 'http://[::1]:8500' }],
])('allows %s', (_, method, headers) => {
  expect(refusal(method, headers)).toBeNull();
});

it('allows the host names of the configuration, but not the sites under them', () => {
  const read = { ...NAMED, ...BROWSER };
  for (const host of ['Consul.Example', 'consul.example:8500', '*.example', '*']) {
    expect(refusal('GET', read, { hosts: [host] })).toBeNull();
    expect(
      refusal('PUT', { ...read, origin: 'http://b.example' }, { hosts: [host] }),
    ).not.toBeNull();
  }
  expect(refusal('GET', read, { hosts: ['*.consul.example', 'example'] })).not.toBeNull();
  const proxied = { ...from('same-origin', 'empty'), origin: 'https://consul.example' };
  expect(refusal('PUT', proxied, { hosts: ['consul.example'] })).toBeNull();
});

it('refuses a foreign name behind a reverse proxy, and names the setting that allows it', () => {
  const proxied = { ...from('same-origin', 'empty'), origin: 'https://consul.example' };
  expect(refusal('PUT', proxied)).toMatch(/"consul\.example".*http_config\.allowed_hosts/);
  expect(refusal('PUT', proxied, { hosts: ['other.example'] })).not.toBeNull();
});

it('allows the site that the configured CORS header allows', () => {
  const write = { ...NAMED, origin: 'https://app.example' };
  expect(refusal('PUT', write, { corsOrigin: '*' })).toBeNull();
  expect(refusal('PUT', write, { corsOrigin: 'https://app.example' })).toBeNull();
  expect(refusal('PUT', write, { corsOrigin: 'https://b.example' })).not.toBeNull();
});

it('leaves the host name to the certificate over TLS', () => {
  const test = pageTest({ hosts: [], corsOrigin: '' });
  const headers = { ':authority': 'consul.example', origin: 'https://consul.example' };
  expect(test({ method: 'PUT', headers }, 'verified')).toBeNull();
  const other = { ...headers, origin: 'https://b.example' };
  expect(test({ method: 'PUT', headers: other }, 'verified')).not.toBeNull();
});

const PROXY = { hosts: ['ops.example.com', 'backend'], ownHosts: ['*.consul'] };
const OPS = 'http://ops.example.com';

it.each<[string, Headers]>([
  ['$proxy_host', { ...AGENT, origin: OPS }],
  ['the name of an upstream', { host: 'backend', origin: OPS }],
  ['$host', { host: 'ops.example.com', origin: `${OPS}:8080` }],
  ['$http_host', { host: 'ops.example.com:8080', origin: `${OPS}:8080` }],
  ['$host:$server_port', { host: 'ops.example.com:80', origin: OPS }],
  ['the same behind a forwarded port', { host: 'ops.example.com:80', origin: `${OPS}:8080` }],
  ['$host:$proxy_port', { host: 'ops.example.com:8500', origin: OPS, 'x-real-ip': '127.0.0.2' }],
])('allows a listed name behind a proxy without TLS that sends %s', (_, headers) => {
  expect(refusal('PUT', { ...BROWSER, ...headers }, PROXY)).toBeNull();
  expect(refusal('PUT', { ...BROWSER, ...headers })).toMatch(/http_config\.allowed_hosts/);
});

it.each<[string, Headers]>([
  [
    'a name that is not listed',
    { ...AGENT, origin: 'http://b.example', 'x-forwarded-host': 'b.example' },
  ],
  ['a page of a service', { ...AGENT, origin: 'http://web.service.consul' }],
  ['another port of the listed host', { host: 'ops.example.com:8500', origin: `${OPS}:3000` }],
  ['what the browser calls another site', { ...from('cross-site', 'empty'), origin: OPS }],
  ['a foreign name that claims a proxy', { ...NAMED, 'x-forwarded-host': 'ops.example.com' }],
])('still refuses %s', (_, headers) => {
  expect(refusal('POST', { ...BROWSER, ...headers }, PROXY)).toMatch(/^Refused: /);
});

it('takes a listed domain for the proxy, but `*` only if the proxy names itself', () => {
  const write = { ...BROWSER, ...AGENT, origin: OPS };
  expect(refusal('PUT', write, { hosts: ['*.example.com'] })).toBeNull();
  expect(refusal('PUT', write, { hosts: ['*'] })).not.toBeNull();
  const named = { ...write, 'x-forwarded-host': 'ops.example.com' };
  expect(refusal('PUT', named, { hosts: ['*'] })).toBeNull();
});

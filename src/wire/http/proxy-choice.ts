/** Which proxy an HTTP request takes: the rules of Go's `net/http` for the proxy variables. */

import ipaddr from 'ipaddr.js';
import type { ProxyVariables } from '../../world/world.ts';
import type { HttpUrl } from './go-url.ts';
import { readProxyAddress } from './proxy-address.ts';

/** `undefined`: the request is sent directly. Throws if the variable names no usable proxy. */
export function proxyFor(url: HttpUrl, variables: ProxyVariables | undefined): URL | undefined {
  const secure = url.protocol === 'https:';
  const text = (secure ? variables?.https : variables?.http) ?? '';
  if (text === '' || isExempt(url, variables?.except ?? '')) return undefined;
  const proxy = readProxyAddress(text);
  if (proxy !== undefined) return proxy;
  // The value is left out, because it may contain a password.
  throw new Error(`${secure ? 'HTTPS_PROXY' : 'HTTP_PROXY'} is no URL of http or https`);
}

/** Without the brackets of an IPv6 address. */
export function hostOf(url: HttpUrl): string {
  return url.hostname.replace(/^\[|\]$/g, '');
}

export function portOf(url: HttpUrl): number {
  return Number(url.port) || (url.protocol === 'https:' ? 443 : 80);
}

type Address = ReturnType<typeof ipaddr.process>;

function addressOf(text: string): Address | undefined {
  const isAddress = ipaddr.IPv4.isValidFourPartDecimal(text) || ipaddr.IPv6.isValid(text);
  return isAddress ? ipaddr.process(text) : undefined;
}

function isExempt(url: HttpUrl, except: string): boolean {
  const host = hostOf(url);
  const address = addressOf(host);
  if (host === 'localhost' || address?.range() === 'loopback') return true;
  return except
    .split(',')
    .map((entry) => entry.trim().toLowerCase())
    .some((entry) => {
      if (entry === '*') return true;
      if (entry.includes('/')) return address !== undefined && isInNetwork(address, entry);
      const [, name = entry, port] =
        /^\[(.*)\]:(\d+)$/.exec(entry) ?? /^([^:]*):(\d+)$/.exec(entry) ?? [];
      if (name === '' || (port !== undefined && Number(port) !== portOf(url))) return false;
      if (address !== undefined) return addressOf(name)?.toString() === address.toString();
      // `example.com` stands for itself and its subdomains, `.example.com` for these alone.
      const domain = name.replace(/^\*\./, '.');
      return domain.startsWith('.') ? host.endsWith(domain) : `.${host}`.endsWith(`.${domain}`);
    });
}

function isInNetwork(address: Address, cidr: string): boolean {
  if (!ipaddr.isValidCIDR(cidr)) return false;
  const [network, bits] = ipaddr.parseCIDR(cidr);
  return network.kind() === address.kind() && address.match(network, bits);
}

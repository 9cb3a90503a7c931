/** Parses the configured addresses of the primary datacenter's mesh gateways. */

import ipaddr from 'ipaddr.js';

/** The default port with which `consul connect envoy` registers gateways. */
const GATEWAY_PORT_DEFAULT = 8443;

export type GatewayAddress =
  { readonly ok: true; readonly address: string } | { readonly ok: false; readonly text: string };

/** Whether the entry is a go-discover configuration instead of an address. */
export function isDiscovery(entry: string): boolean {
  return entry.includes('provider=');
}

/**
 * Settings of go-discover with a secret value, which may be quoted.
 * Short input: an entry of the configuration of this agent.
 */
const SECRETS = /([^\s=]*(?:key|token|secret|password)[^\s=]*)=(?:"(?:[^"\\]|\\.)*"|\S*)/gi;

/** The entry for logs and `agent/self`, where Consul hides the same settings. */
export function withoutSecrets(entry: string): string {
  return isDiscovery(entry) ? entry.replace(SECRETS, '$1=hidden') : entry;
}

/**
 * Converts an entry to `host:port`: adds the default port 8443 and the brackets of an IPv6 address.
 * Discovery entries are unchanged. Consul accepts any text, and then every dial fails.
 */
export function readGatewayAddress(entry: string): GatewayAddress {
  const text = entry.trim();
  if (text === '') return refused(entry, 'it is empty');
  if (isDiscovery(text)) return { ok: true, address: text };
  const bracketed = /^\[([^\]]*)\](?::(.*))?$/.exec(text);
  if (bracketed) {
    const [, host = '', port] = bracketed;
    if (!isIpv6(host)) return refused(entry, `"${host}" is no IPv6 address`);
    return withPort(entry, `[${host}]`, port);
  }
  if (text.includes('[') || text.includes(']')) return refused(entry, 'its brackets do not match');
  if (isIpv6(text)) return withPort(entry, `[${text}]`, undefined);
  const [host = '', port, ...rest] = text.split(':');
  if (rest.length > 0) return refused(entry, 'it has too many colons and is no IPv6 address');
  if (!/^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9.])?$/.test(host)) {
    return refused(entry, `"${host}" is neither an IP address nor a host name`);
  }
  if (/^[\d.]+$/.test(host) && !isIpv4(host)) {
    return refused(entry, `"${host}" is no IPv4 address`);
  }
  return withPort(entry, host, port);
}

function withPort(entry: string, host: string, port: string | undefined): GatewayAddress {
  if (port === undefined) return { ok: true, address: `${host}:${GATEWAY_PORT_DEFAULT}` };
  const value = Number(port);
  if (!/^\d+$/.test(port) || value < 1 || value > 65_535) {
    return refused(entry, `"${port}" is no port between 1 and 65535`);
  }
  return { ok: true, address: `${host}:${value}` };
}

function refused(entry: string, why: string): GatewayAddress {
  return { ok: false, text: `primary_gateways: "${entry}" cannot be dialed: ${why}` };
}

function isIpv4(text: string): boolean {
  return ipaddr.IPv4.isValidFourPartDecimal(text);
}

/** An IPv6 zone (`%eth0`) is rejected, since it is valid only on one host. */
function isIpv6(text: string): boolean {
  return !text.includes('%') && text.includes(':') && ipaddr.IPv6.isValid(text);
}

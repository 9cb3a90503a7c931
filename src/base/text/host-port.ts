/** The text form of an address with a port: `10.0.0.1:8300`, `[2001:db8::1]:8300`. */

/** Puts brackets around IPv6. */
export function joinHostPort(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Splits `host:port` and `[v6]:port`. Throws on anything else, with Go's error text. */
export function splitHostPort(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(':');
  const port = Number(address.slice(colon + 1));
  if (colon < 0 || !Number.isInteger(port) || port < 1 || port > 65_535) {
    throw new Error(`dial tcp: address ${address}: missing port in address`);
  }
  const host = address.slice(0, colon);
  const bare = host.startsWith('[') && host.endsWith(']') ? host.slice(1, -1) : host;
  return { host: bare, port };
}

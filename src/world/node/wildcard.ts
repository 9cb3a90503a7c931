/** `0.0.0.0` and `::` both stand for all addresses of both families, as in Go. */

import { codeOf } from '../errors.ts';

/** The errors of a host without IPv6. */
const NO_IPV6 = ['EAFNOSUPPORT', 'EPROTONOSUPPORT', 'EADDRNOTAVAIL'];

/**
 * Calls `open` with the address to bind. For a wildcard that is `::`, whose sockets also take IPv4.
 * It falls back to `0.0.0.0` without IPv6, and for `0.0.0.0` also if only the IPv6 port is in use.
 */
export async function openAt<T>(address: string, open: (bound: string) => Promise<T>): Promise<T> {
  if (address !== '0.0.0.0' && address !== '::') return open(address);
  try {
    return await open('::');
  } catch (error) {
    if (address === '::' && !NO_IPV6.includes(codeOf(error) ?? '')) throw error;
    return open('0.0.0.0');
  }
}

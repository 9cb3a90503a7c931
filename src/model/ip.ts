/** IP addresses as texts. */

import ipaddr from 'ipaddr.js';

const DIGITS_AND_DOTS = /^[\d.]+$/;

/** 4 or 6; 0 when the text is no IP address. */
export function ipFamily(text: string): 0 | 4 | 6 {
  // The library throws and catches an error for each name, which costs many times the rest.
  if (DIGITS_AND_DOTS.test(text)) return ipaddr.IPv4.isValidFourPartDecimal(text) ? 4 : 0;
  return ipaddr.IPv6.isValid(text) ? 6 : 0;
}

/** Whether an address is in 127.0.0.0/8, in any notation, or `::1`. */
export function isLoopback(address: string): boolean {
  return ipaddr.isValid(address) && ipaddr.process(address).range() === 'loopback';
}

/** Who a limit counts for. With IPv6, one host can send from a whole network of 64 bits. */
export function senderOf(address: string): string {
  if (!ipaddr.IPv6.isValid(address)) return address;
  return ipaddr.IPv6.parse(address).parts.slice(0, 4).join(':');
}

/**
 * The names, addresses and texts that Envoy takes. It refuses a whole listener or table of routes
 * for one value, and keeps the old one, with the intentions of all services in it. So the rules of
 * this directory are applied twice: to writes, and to what a proxy is about to get, which may be
 * older or come from Consul. `test/interop/mesh/envoy-values.test.ts` compares them with a real Envoy.
 *
 * A complaint continues the name of its field: `Port` + ` must be from 0 to 65535`.
 */

import { ipFamily } from '../ip.ts';

export type Complaint = string | null;

const PORT_MAX = 65_535;
/** The limit of TLS for a server name (SNI). */
const SERVER_NAME_BYTES_MAX = 255;
/** The rest of a server name: `.default.`, a datacenter of one letter, `.internal.<UUID>.consul`. */
const NAME_BYTES_MAX = SERVER_NAME_BYTES_MAX - 63;
const SHOWN_CHARACTERS_MAX = 80;

/** Half of a surrogate pair has no UTF-8, and makes the whole message unreadable. */
const NOT_ONE_LINE = /[\0\r\n\p{Cs}]/u;
const HOST_NAME = /^[\w.-]{1,254}$/;
const GROUP = /^[\da-f]{0,4}$/i;

/** The beginning of a value, in quotes. */
export function shown(text: string): string {
  const cut = text.length > SHOWN_CHARACTERS_MAX;
  return `${JSON.stringify(text.slice(0, SHOWN_CHARACTERS_MAX))}${cut ? '…' : ''}`;
}

/** Puts the name of a field before the complaint about its value. */
export function about(field: string, complaint: Complaint): Complaint {
  return complaint === null ? null : `${field}${complaint}`;
}

/** The first complaint about an item of a list, after its index. */
export function aboutEach<Item>(
  field: string,
  items: readonly Item[] | null | undefined,
  complaintOf: (item: Item) => Complaint,
): Complaint {
  for (const [at, item] of (items ?? []).entries()) {
    const complaint = complaintOf(item);
    if (complaint !== null) return `${field}[${at}]${complaint}`;
  }
  return null;
}

export function lineComplaint(text: string, bytesMax = Number.POSITIVE_INFINITY): Complaint {
  if (NOT_ONE_LINE.test(text)) return ` ${shown(text)} must be one line of text`;
  const bytes = Buffer.byteLength(text);
  return bytes > bytesMax ? ` ${shown(text)} has ${bytes} bytes; the limit is ${bytesMax}` : null;
}

/** For the name of a service or datacenter, which becomes a part of server names. */
export function nameComplaint(name: string): Complaint {
  return lineComplaint(name, NAME_BYTES_MAX);
}

/** For a server name (SNI) that a proxy sends. */
export function serverNameComplaint(name: string): Complaint {
  return lineComplaint(name, SERVER_NAME_BYTES_MAX);
}

/** For a name by which a listener selects its filter chain. There, `*` is a wildcard. */
export function wildcardComplaint(name: string): Complaint {
  return name.includes('*') ? ` ${shown(name)} must not contain "*"` : null;
}

export function portComplaint(port: number): Complaint {
  return port >= 0 && port <= PORT_MAX ? null : ` must be from 0 to ${PORT_MAX}, and is ${port}`;
}

/** Envoy reads addresses with `inet_pton`, which knows fewer notations than `ipFamily`. */
export function isPlainIp(text: string): boolean {
  const family = ipFamily(text);
  if (family !== 6) return family === 4;
  return text.split(':').every((group) => GROUP.test(group) || ipFamily(group) === 4);
}

/** For the address of an instance. */
export function hostComplaint(host: string): Complaint {
  if (HOST_NAME.test(host) || isPlainIp(host)) return null;
  return ` ${shown(host)} is neither an IP address nor a host name`;
}

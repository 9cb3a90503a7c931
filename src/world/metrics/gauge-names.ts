/** Adds the host to gauge names. Counters of several agents can be added up, gauges cannot. */

export interface GaugeNaming {
  /** Absent if names and tags must not contain it. */
  readonly hostname?: string;
  /** The prefix of all names, which the host follows in gauges: `consul`. */
  readonly prefix: string;
}

/** Converts `consul.raft.peers` to `consul.HOST.raft.peers`. */
export function withHost(name: string, { hostname, prefix }: GaugeNaming): string {
  if (hostname === undefined) return name;
  const begin = prefix === '' ? '' : `${prefix}.`;
  return `${begin}${hostname}.${name.slice(begin.length)}`;
}

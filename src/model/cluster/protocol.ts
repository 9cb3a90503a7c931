/**
 * The protocol number: one integer that says what a program of mobius can do beyond Consul. It travels
 * in the gossip tags of servers, in the handshake of a site's link, and in the greeting of a tunnel.
 *
 * What a protocol adds must be something that the one before it can ignore. Raise `OWN_PROTOCOL` when
 * a sender must know whether its peer has the addition, describe the addition here, and compare numbers
 * where it is sent. A method names its protocol in `sinceProtocol`.
 *
 * | Protocol | First release | What it adds |
 * | --- | --- | --- |
 * | 0 | | Nothing: the peer is Consul. |
 * | 1 | 1.1.0 | All that mobius had then. It sends no number, and must be told its abilities by name. |
 * | 2 | after 1.1.0 | The number itself. A site sends its details with its first report. `expose` owns its intentions. Servers keep a ledger of withdrawals, announce their position in the tag `withdrawn`, and answer `Withdrawal.Compare`, `Withdrawal.Devices`, `Callers.…`, `Calls.…`, `Internal.Callable`, `Operator.RoundTrips`, `Site.Want` and `Site.Relay`. A site reports its offers, has other datacenters as partners, and is told the trust domains of other sites. Servers send replies in the `Form` that a client agent asks for. |
 */

export const CONSUL_PROTOCOL = 0;
export const OWN_PROTOCOL = 2;

/**
 * The first release of the oldest protocol that this one works with. A place that runs an older
 * release is not refused, since it must be reached to be upgraded, but is reported as critical.
 */
export const OLDEST_RELEASE = '1.1.0';

/** Consul keeps tags that it does not know, and demands a number in those that begin with `ft_`. */
const PROTOCOL_TAG = 'ft_v';

/** The protocol of a peer that is known to be mobius, from the number that it has sent, if any. */
export function protocolOfPeer(announced: number | undefined): number {
  return announced || 1;
}

/** The protocol of a server, from its tags in either pool. */
export function protocolOfServer(tags: Readonly<Record<string, string>>): number {
  const announced = Number(tags[PROTOCOL_TAG]) || undefined;
  return announced || tags['ft_status'] === '1' ? protocolOfPeer(announced) : CONSUL_PROTOCOL;
}

/** The abilities that protocol 1 asks for by name. They are only sent, and go with that protocol. */
export const TOLD_TO_PROTOCOL_1 = {
  tags: {
    lan: ['mesh', 'peer', 'read', 'relay', 'survey', 'cmp', 'lin', 'bak', 'restart', 'status'],
    wan: ['restart', 'status'],
  },
  /** In a hub's answer to a report without details. */
  news: { WantsDetails: true, WantsSummary: true, Abilities: ['tunnels', 'quiet'] },
} as const;

/** The tags by which a server announces its protocol. */
export function protocolTags(pool: 'lan' | 'wan'): Readonly<Record<string, string>> {
  const named = TOLD_TO_PROTOCOL_1.tags[pool].map((name) => [`ft_${name}`, '1']);
  return { ...Object.fromEntries(named), [PROTOCOL_TAG]: String(OWN_PROTOCOL) };
}

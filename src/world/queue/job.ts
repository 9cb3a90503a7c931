/** Says whose work a piece in the fair queue is, and so who is charged for its time. */

/**
 * The groups share the time equally, and the callers of each group share its part. So a crowd in one
 * group, such as thousands of agents that return together, cannot crowd out another group.
 *
 * - `own`: work that no caller has asked for, such as the duties of a leader.
 * - `tokens`, `addresses`: clients with and without a token, also if a server has forwarded their call.
 * - `agents`: the calls of client agents, by token or address.
 * - `remote`: untrusted sites and peers.
 * - `proxies`: the configurations of proxies.
 */
export type CallerGroup = 'own' | 'tokens' | 'addresses' | 'agents' | 'remote' | 'proxies';

/** Counts the time of one request for `mobius top`. */
export interface JobMeter {
  /** All time that has been counted so far, also without the queue. */
  readonly countedMs: number;
  addTime(ms: number): void;
}

/** A request, or other work that may take several turns. */
export interface Job {
  readonly group: CallerGroup;
  /** Tells the callers of a group apart. It may be a secret, and must not leave the process. */
  readonly caller: string;
  readonly meter: JobMeter | undefined;
}

export const OWN_JOB: Job = { group: 'own', caller: '', meter: undefined };

/** `token` must be empty if it does not exist, or a client could invent any number of callers. */
export function createClientJob(token: string, address: string, meter?: JobMeter): Job {
  if (token === '') return { group: 'addresses', caller: address, meter };
  return { group: 'tokens', caller: token, meter };
}

/** For an untrusted site or a peer. A site is also a peer of the same name, and has one share for both. */
export function createRemoteJob(name: string): Job {
  return { group: 'remote', caller: name, meter: undefined };
}

/** For the configuration of one proxy. Without a name, for the reads and requests of all proxies. */
export function createProxyJob(proxy = ''): Job {
  return { group: 'proxies', caller: proxy, meter: undefined };
}

/**
 * One certificate for all proxies of a service on this server, although each has a token of its own.
 * Only tokens that could have it signed get it.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { callerWithToken } from '../../rpc/caller-with-token.ts';
import { keepCertificate } from './certificate.ts';
import type { WatchDeps } from './watch.ts';

type CertificateSource = NonNullable<WatchDeps['certificates']>;

/** `rpc` adds no token, and `reads` is common to all proxies. */
export function sharedCertificates(
  deps: Pick<WatchDeps, 'rpc' | 'reads' | 'datacenter' | 'clock' | 'random' | 'log'>,
): (token: string, may: Authorizer) => CertificateSource {
  /** The tokens of the proxies that follow each certificate. */
  const followers = new Map<string, Set<{ readonly token: string }>>();
  /** A pod may have ended and lost its token, so each attempt uses another one. */
  const nextToken = (key: string): string => {
    const all = followers.get(key);
    const [first] = all ?? [];
    if (first !== undefined && all?.delete(first)) all.add(first);
    return first?.token ?? '';
  };
  return (token, may) => (service, hosts) => (changed) => {
    if (!may.allows('service:write', service)) {
      deps.log.warn('the token of a proxy lacks service:write, so it gets no certificate', {
        service,
      });
      return () => {};
    }
    const key = `certificate ${JSON.stringify([service, hosts])}`;
    const own = { token };
    const all = followers.get(key) ?? new Set();
    followers.set(key, all.add(own));
    const rpc = callerWithToken(deps.rpc, () => nextToken(key));
    const end = deps.reads.share(key, changed, keepCertificate({ ...deps, rpc }, service, hosts));
    return () => {
      end();
      if (all.delete(own) && all.size === 0) followers.delete(key);
    };
  };
}

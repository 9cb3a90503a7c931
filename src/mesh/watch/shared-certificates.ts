/**
 * One certificate for all proxies of a service on this server, although each has a token of its own.
 * Only tokens that could have it signed get it.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { callerWithToken } from '../../rpc/caller-with-token.ts';
import { WaitController } from '../../world/signals.ts';
import { signService } from '../service-certificate.ts';
import { keepCertificate } from './certificate.ts';
import type { WatchDeps } from './watch.ts';

type CertificateSource = NonNullable<WatchDeps['certificates']>;

interface Follower {
  readonly token: string;
}

interface Shared {
  readonly followers: Set<Follower>;
  /**
   * The one whose token has last asked, and on which the certificate so depends. When it leaves, a
   * request with another token and the same `secret` passes the certificate on to that token.
   */
  signer: Follower;
  readonly secret: string;
}

/** `rpc` adds no token, and `reads` is common to all proxies. */
export function sharedCertificates(
  deps: Pick<WatchDeps, 'rpc' | 'reads' | 'datacenter' | 'clock' | 'random' | 'log'>,
): (token: string, may: Authorizer) => CertificateSource {
  const shared = new Map<string, Shared>();
  return (token, may) => (service, hosts) => (changed) => {
    if (!may.allows('service:write', service)) {
      deps.log.warn('the token of a proxy lacks service:write, so it gets no certificate', {
        service,
      });
      return () => {};
    }
    const key = `certificate ${JSON.stringify([service, hosts])}`;
    const own = { token };
    const secret = Buffer.from(deps.random.bytes(16)).toString('hex');
    const one = shared.get(key) ?? { followers: new Set(), signer: own, secret };
    shared.set(key, one);
    one.followers.add(own);
    const signing = {
      ...deps,
      rpc: callerWithToken(deps.rpc, () => chooseSigner(shared.get(key) ?? one)),
      claim: { node: '', secret: one.secret },
    };
    const end = deps.reads.share(key, changed, keepCertificate(signing, service, hosts));
    return () => {
      end();
      if (!one.followers.delete(own)) return;
      if (one.followers.size === 0) shared.delete(key);
      else if (one.signer === own) {
        // If this fails, the certificate is withdrawn with the former token, and then renewed.
        signService(signing, service, new WaitController().signal, hosts).catch(() => {});
      }
    };
  };
}

/** A pod may have ended and lost its token, so each attempt uses another one. */
function chooseSigner(one: Shared): string {
  const [first = one.signer] = one.followers;
  if (one.followers.delete(first)) one.followers.add(first);
  one.signer = first;
  return first.token;
}

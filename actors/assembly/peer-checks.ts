/** Keeps expelled nodes out of the TLS connections between agents, in both directions. */

import type { AgentPlan } from '../../src/config/plan.ts';
import type { ManagedNode } from '../../src/federation/joining/node-folder.ts';
import { type MemberCheckInput, peerRefusal } from '../../src/federation/members/check.ts';
import {
  expulsionsIn,
  memberWithKey,
  mergedExpulsions,
} from '../../src/federation/members/records.ts';
import { caRoots } from '../../src/state/store/read/small-tables.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import type { TlsConfigurator } from '../../src/wire/tls/configurator.ts';
import { TlsError } from '../../src/world/errors.ts';
import type { Network, PeerCertificate } from '../../src/world/world.ts';

/** Why the peer with this verified certificate is refused; `undefined` if it is not. */
export type PeerCheck = (peer: Pick<PeerCertificate, 'der'> | undefined) => string | undefined;

export function peerCheck(
  plan: AgentPlan,
  tls: TlsConfigurator,
  managed: ManagedNode | undefined,
  store: StoreSource | undefined,
): PeerCheck {
  return (peer) => {
    const facts = memberFacts(plan, tls, managed, store?.view());
    return facts && peerRefusal(peer?.der, facts);
  };
}

/** What certificates are checked against; `undefined` as long as no node was expelled. */
export function memberFacts(
  plan: AgentPlan,
  tls: TlsConfigurator,
  managed: ManagedNode | undefined,
  view: StoreReader | undefined,
): MemberCheckInput | undefined {
  const stored = view === undefined ? [] : expulsionsIn(view);
  const expulsions = mergedExpulsions(managed?.record.expulsions ?? [], stored);
  if (expulsions.length === 0) return undefined;
  const signsForAgents = plan.autoEncrypt.allowTls || plan.autoConfig.authorization.enabled;
  const roots = view && signsForAgents ? caRoots(view).result : [];
  return {
    expulsions,
    trusted: tls.configuredCaPem(),
    ofMesh: roots.flatMap((root) => [root.RootCert, ...(root.IntermediateCerts ?? [])]),
    isClient: (spki) => view !== undefined && memberWithKey(view, spki)?.role === 'client',
  };
}

/** A leader that dials an expelled server would send it the whole log. */
export function checkedNetwork(network: Network, check: PeerCheck): Network {
  const tlsClient: Network['tlsClient'] = async (stream, options) => {
    const secure = await network.tlsClient(stream, options);
    const refusal = check(secure.tls?.peer);
    if (refusal === undefined) return secure;
    secure.destroy();
    throw new TlsError('untrusted', `tls: ${refusal}`);
  };
  return { ...network, tlsClient };
}

/** The warnings that follow from the views of a server. */

import { isExpired } from '../../src/acl/expiry.ts';
import type { LocalView } from '../../src/agent/local/definitions.ts';
import { Memo } from '../../src/base/memoize.ts';
import { GATEWAY_KIND } from '../../src/federation/gateway-addresses.ts';
import { sitesIn } from '../../src/federation/sites/records.ts';
import { RefusedClaims } from '../../src/federation/status/claims.ts';
import { namesOf, type StatusSources } from '../../src/federation/status/server-report.ts';
import { setupOf } from '../../src/federation/status/setups.ts';
import { soleHostWarnings } from '../../src/federation/status/sole-hosts.ts';
import { spareWarnings } from '../../src/federation/status/spares.ts';
import {
  agentTokenWarning,
  gatewayTokenWarning,
  RefusedAgents,
} from '../../src/federation/status/tokens.ts';
import type { ServedMethod } from '../../src/rpc/method.ts';
import { hasTokens } from '../../src/rpc/tokens/secondary-tokens.ts';
import { tokenBySecret } from '../../src/state/store/read/acl.ts';
import { caughtUpSinceStart } from '../server/caught-up.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import type { Foundation } from './foundation.ts';

/** Returns what must wrap the methods of the server, so that it notices refused tokens and names. */
export function addServerWarnings(
  { warnings, views }: Foundation,
  sources: StatusSources,
): (served: ServedMethod) => ServedMethod {
  const refused = new RefusedAgents(() => views.lan);
  const setup = () => setupOf(sources, sources.datacenter);
  warnings.derive('spares', () =>
    spareWarnings({
      setup: setup(),
      isFederated: sources.links().size > 0,
      isHub: sitesIn(sources.store.view()).length > 0,
      autopilot: sources.leading() ? views.autopilot : null,
      alive: namesOf(sources.servers('lan').filter(({ status }) => status === 'alive')),
    }),
  );
  // With fewer servers, `spare.server` says that the datacenter outlives no failure.
  const hasSpares = () => Object.keys(views.autopilot?.Servers ?? {}).length >= 3;
  warnings.derive(
    'sole hosts',
    () =>
      sources.renews && hasSpares()
        ? soleHostWarnings(sources.store.view(), sources.datacenter)
        : [],
    'leader',
  );
  warnings.derive(
    'tokens of agents',
    () => refused.nodes().map((node) => agentTokenWarning(setup(), node)),
    'leader',
  );
  warnings.derive('tokens of own gateways', () =>
    sources.server().GatewayTokenLost ? [gatewayTokenWarning(setup(), sources.node)] : [],
  );
  const claims = new RefusedClaims(sources.clock);
  warnings.derive('claims of the name', () => claims.warnings());
  return (served) => claims.watching(refused.watching(served));
}

/** Returns whether a gateway is registered at this server with a token that no longer exists. */
export function gatewayTokenLost(
  { plan, role, views, world: { clock } }: Foundation,
  { consensus, store }: Pick<ConsensusParts, 'consensus' | 'store'>,
): () => boolean {
  const isCaughtUp = caughtUpSinceStart(consensus, views, clock);
  const secrets = new Memo<LocalView['services'], readonly string[]>();
  return () => {
    const view = store.view();
    const hasAll = plan.acls.enabled && (role.isPrimary || role.replicatesTokens);
    if (!hasAll || !hasTokens(view) || !consensus.view().leader || !isCaughtUp()) return false;
    const { services } = views.local;
    const ofGateways = () =>
      [...services.values()].flatMap(({ service, token }) =>
        service.Kind === GATEWAY_KIND && token !== '' ? [token] : [],
      );
    return secrets.from(services, '', ofGateways).some((secret) => {
      const token = tokenBySecret(view, secret).result;
      return token === null || isExpired(token, clock);
    });
  };
}

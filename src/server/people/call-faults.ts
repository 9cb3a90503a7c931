/** Says why a person's call has failed, as far as the hub knows. The person may read neither catalog nor status. */

import { SECOND_MS } from '../../base/time.ts';
import { siteNamed } from '../../federation/sites/records.ts';
import type { CallTarget } from '../../model/people/hub.ts';
import { SITE_LOOKUP } from '../../rpc/methods/sites.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { checkServiceNodes } from '../../state/store/read/health.ts';
import { within } from '../../world/within.ts';
import type { CallableDeps } from './callable.ts';

/** Only the leader knows the links, and there may be none. */
const ASK_MS = SECOND_MS;

/** A part of a sentence with the next step; empty if no cause is known. */
export async function findCallFault(deps: CallableDeps, { Service, Place }: CallTarget) {
  if (await isOffline(deps, Place))
    return `the site ${Place} is offline: ask somebody there to check its computer and its line`;
  const view = deps.store.view();
  const catalog = Place === deps.datacenter ? view : catalogReader(view, Place);
  const instances = checkServiceNodes(catalog, { service: Service }).result;
  const isDown =
    instances.length > 0 &&
    instances.every(({ Checks }) => Checks?.some((check) => check?.Status === 'critical'));
  return isDown
    ? `${Service} does not answer in ${Place}: ask somebody there to start it, or to end its maintenance`
    : '';
}

async function isOffline(deps: CallableDeps, Name: string): Promise<boolean> {
  const { store, clock, rpc, datacenter: Datacenter, inviting } = deps;
  if (siteNamed(store.view(), Name) === undefined) return false;
  const Token = inviting?.replicationToken() ?? '';
  const request = { ...SITE_LOOKUP.request.zero(), Datacenter, Name, Token };
  return within(clock, ASK_MS, (end) => rpc.call(SITE_LOOKUP, request, end)).then(
    ({ LinkFault }) => LinkFault !== '',
    // The laptop then shows the error of its call.
    () => false,
  );
}

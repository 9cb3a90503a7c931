/** The last step before resources are encoded, for all kinds of proxies. */

import { Memo } from '../../base/memoize.ts';
import type { ClusterLoadAssignment, Omission, ProxyResources } from './envoy.ts';
import { bindable } from './omissions.ts';

type Listeners = ProxyResources['listeners'];

const BINDABLE = new Memo<Listeners, ReturnType<typeof bindable>>();

/** Leaves out the listeners that Envoy cannot open, and lists everything that was left out. */
export function servable(
  resources: ProxyResources,
): ProxyResources & { readonly omissions: readonly Omission[] } {
  const listeners = BINDABLE.from(resources.listeners, '', () => bindable(resources.listeners));
  const omissions = [...(resources.omissions ?? []), ...listeners.omissions];
  for (const list of resources.endpoints) omissions.push(...(list.omissions ?? []));
  for (const { loadAssignment } of resources.clusters) {
    omissions.push(...((loadAssignment as ClusterLoadAssignment | undefined)?.omissions ?? []));
  }
  return { ...resources, listeners: listeners.kept, omissions };
}

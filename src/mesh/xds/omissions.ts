/**
 * What is left out of the configuration of a proxy, because Envoy would refuse it together with the
 * configuration of other services. See `src/model/envoy`.
 */

import { textOf } from '../../base/errors/text.ts';
import {
  about,
  isPlainIp,
  portViolation,
  shown,
  type Violation,
} from '../../model/envoy/values.ts';
import type { Listener, Omission, ProxyResources } from './envoy.ts';

export interface Sorted<Item> {
  readonly kept: readonly Item[];
  readonly omissions: readonly Omission[];
}

/** Separates the items without a violation from the others. */
export function sortedOut<Item>(
  items: readonly Item[],
  partOf: (item: Item) => string,
  violationOf: (item: Item) => Violation,
): Sorted<Item> {
  const omissions: Omission[] = [];
  const kept = items.filter((item) => {
    const reason = violationOf(item);
    if (reason !== null) omissions.push({ part: partOf(item), reason });
    return reason === null;
  });
  return { kept: omissions.length === 0 ? items : kept, omissions };
}

export function servicePart(name: string): string {
  return `service ${shown(name)}`;
}

/** Why a resource cannot be made; `null` if it can. */
export function failureOf(make: () => unknown): Violation {
  try {
    make();
    return null;
  } catch (error) {
    return textOf(error);
  }
}

/** Envoy listens only at IP addresses. Listeners that users have written are theirs to judge. */
export function bindable(
  listeners: ProxyResources['listeners'],
): Sorted<ProxyResources['listeners'][number]> {
  return sortedOut(
    listeners,
    ({ name }) => `listener ${shown(name)}`,
    (listener) => {
      const at = listener.address as Listener['address'] | undefined;
      if (at === undefined || !('socketAddress' in at)) return null;
      const { address = '', portValue = 0 } = at.socketAddress;
      // The zone names an interface of the host of the proxy.
      if (!isPlainIp(address.replace(/%\w+$/, ''))) return `${shown(address)} is no IP address`;
      return about('its port', portViolation(portValue));
    },
  );
}

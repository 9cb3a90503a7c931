/** Words the refusal of a datacenter that was removed from the federation, for servers and gateways. */

import { remedyText } from '../../base/shell/remedy.ts';
import { removalRemedy } from '../problems/remedies.ts';

export const WAS_REMOVED = 'was removed from the federation';

export function removedText(name: string): string {
  return `${name} ${WAS_REMOVED}. ${remedyText(removalRemedy(name))}`;
}

/**
 * Returns the reason to refuse a tunnel from `datacenter` if that was removed from the federation,
 * and otherwise `undefined`.
 */
export function tunnelRemoval(removed: readonly string[], datacenter: string): string | undefined {
  const name = removed.find((one) => one.toLowerCase() === datacenter.toLowerCase());
  return name && removedText(name);
}

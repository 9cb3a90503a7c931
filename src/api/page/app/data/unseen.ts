/**
 * The nodes that have not reported back after a restart of their servers. The catalog keeps their last
 * checks for five minutes, so a view that reads only the catalog would show them as healthy.
 */

import { type Check, MEMBER_CHECK } from './catalog.ts';
import type { Part } from './live.ts';
import { type Problem, useOverview } from './overview.ts';

/** `checks` has at least the failing checks of each datacenter. Empty without `operator:read`. */
export function useUnseenNodes(checks: readonly Part<readonly Check[]>[]): readonly Problem[] {
  const { value } = useOverview();
  return (value?.Problems ?? []).filter(({ Kind, Site, Subject }) => {
    if (Kind !== 'node.unseen' && Kind !== 'node.offline') return false;
    const isKnown = ({ Node, CheckID, Status }: Check): boolean =>
      Node === Subject && CheckID === MEMBER_CHECK && Status === 'critical';
    return checks.find(({ dc }) => dc === Site)?.value?.some(isKnown) === false;
  });
}

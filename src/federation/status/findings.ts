/**
 * Defines how `federation status` rates a part of the federation, and sorts the findings so that
 * the worst comes first.
 */

import { sentRemedy } from '../../base/shell/remedy.ts';
import {
  HEALTH_CRITICAL,
  HEALTH_PASSING,
  HEALTH_WARNING,
} from '../../model/catalog/health-check.ts';
import type { FaultStatus, Finding } from '../../model/federation/federation-status.ts';
import { timeText } from '../links/faults.ts';
import { withoutConsequences } from '../problems/consequences.ts';
import { eachOnce, identifyReport } from '../problems/duplicates.ts';
import type { Fault } from '../problems/found.ts';

export const PASSING: Finding = { Health: HEALTH_PASSING, Since: '', Fault: null };

export function faultStatus({ id, hop, datacenter, cause, remedy, fields }: Fault): FaultStatus {
  const said = { Cause: cause, ...sentRemedy(remedy) };
  return { ID: id, Hop: hop, Datacenter: datacenter, ...said, Fields: fields, Digest: '' };
}

export function finding(health: 'warning' | 'critical', fault: Fault, sinceMs?: number): Finding {
  return { Health: health, Since: optionalTime(sinceMs), Fault: faultStatus(fault) };
}

export function optionalTime(unixMs: number | null | undefined): string {
  return unixMs === null || unixMs === undefined ? '' : timeText(unixMs);
}

/** The health as a number that can be compared: 0 for passing, 1 for a warning, 2 for critical. */
export function severity({ Health }: Pick<Finding, 'Health'>): number {
  return [HEALTH_WARNING, HEALTH_CRITICAL].indexOf(Health) + 1;
}

/** The parts that do not pass, the worst first, and each cause once. The order is kept otherwise. */
export function worstFirst(parts: readonly Finding[]): readonly Finding[] {
  const faulty = parts.flatMap(({ Health, Since, Fault }) =>
    Fault ? { Health, Since, Fault } : [],
  );
  faulty.sort((a, b) => severity(b) - severity(a));
  return eachOnce(faulty, ({ Fault }) => identifyReport({ ...Fault, Kind: Fault.ID }));
}

/** The findings that no other one explains. Links and replicas all stay, since each has a line. */
export function withoutExplained(findings: readonly Finding[]): readonly Finding[] {
  const weighed = findings.flatMap((one) => {
    const { Health: health, Fault } = one;
    return Fault
      ? { one, health, kind: Fault.ID, site: Fault.Datacenter, fields: Fault.Fields ?? {} }
      : [];
  });
  return withoutConsequences(weighed).map(({ one }) => one);
}

/**
 * Finds datacenters whose clocks disagree. Connections that are open go on working, so nothing else
 * shows the fault until a restart, when each side refuses the certificates of the other.
 */

import type { DatacenterStatus, Finding } from '../../model/federation/federation-status.ts';
import { CLOCK_SLACK_MS } from '../joining/authority.ts';
import { timeText } from '../links/faults.ts';
import { fault } from '../problems/found.ts';
import { finding } from './findings.ts';
import type { StatusSources } from './server-report.ts';

/**
 * Must be called when a report arrives, because the report's time is taken as the current time of
 * its datacenter.
 */
export function clockFindings(
  { datacenter, node, clock }: Pick<StatusSources, 'datacenter' | 'node' | 'clock'>,
  from: string,
  { ReportedAt }: Pick<DatacenterStatus, 'ReportedAt'>,
): readonly Finding[] {
  const [thereMs, hereMs] = [Date.parse(ReportedAt), clock.now()];
  if (Number.isNaN(thereMs) || Math.abs(thereMs - hereMs) <= CLOCK_SLACK_MS) return [];
  const times = { there: timeText(thereMs), here: timeText(hereMs) };
  const fields = { datacenter: from, asker: datacenter, node, ...times };
  return [finding('warning', fault('clock.differs', fields))];
}

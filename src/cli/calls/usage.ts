/** Reads the recorded calls of the callers that a plan or a withdrawal would shut out. */

import { describeUnchecked } from '../../base/look.ts';
import { printable } from '../../base/text/printable.ts';
import type { ListedCalls } from '../../model/calls/listed.ts';
import {
  describeUsage,
  type Findings,
  judgeUsage,
  lacksHost,
  listDoubts,
  listUsed,
  NOT_ASKED,
  queryForUsage,
  USAGE_DAYS,
  USAGE_QUESTION,
  type Usage,
} from '../../model/calls/usage.ts';
import type { LostCalls } from '../../model/intention/access.ts';
import { describeSites } from '../../model/intention/access-text.ts';
import { type Caller, coversCaller, parseCaller } from '../../model/intention/caller.ts';
import type { AgentApi } from '../agent-api.ts';
import type { DeviceCall } from '../fleet/devices.ts';
import { look } from '../look.ts';
import { readInSites } from '../untrusted-sites.ts';

type Asking = Pick<AgentApi, 'ask'>;

/** Never rejects. An agent of Consul has no records, and nothing is said. */
export async function findUsage(
  api: Asking,
  lost: LostCalls,
  change: 'planned' | 'done',
  devices: readonly DeviceCall[] = [],
): Promise<Usage> {
  const all = await Promise.all([askFederation(api, lost), askSites(api, devices)]);
  return describeUsage(all, change);
}

async function askFederation(api: Asking, lost: LostCalls): Promise<Findings> {
  if (lost.services.length === 0) return NOT_ASKED;
  const query = { ...queryForUsage(lost.services), federation: '' };
  return judgeUsage(await look<ListedCalls>(api, '/v1/calls', { query }), lost);
}

/** The calls to a device are recorded in its site. A fleet has many sites, so their doubts share a line. */
async function askSites(api: Asking, devices: readonly DeviceCall[]): Promise<Findings> {
  if (devices.length === 0) return NOT_ASKED;
  const sites = [...new Set(devices.map(({ site }) => site))];
  const query = queryForUsage([...new Set(devices.map(({ service }) => service))]);
  const parse = (text: string): ListedCalls => JSON.parse(text);
  const { answers } = await readInSites(api, sites, { path: '/v1/calls', query }, parse);
  const lists = answers.flatMap((one) => {
    if (!('Value' in one)) return [];
    const { Datacenter: site, Value: found } = one;
    const own = devices.filter((device) => device.site === site);
    const isLost = (caller: Caller, called: string) =>
      own.some((lost) => lost.service === called && coversCaller(parseCaller(lost.caller), caller));
    const Used = listUsed(found, { isLost }).map((used) => ({
      ...used,
      Service: `${used.Service}.${site}`,
    }));
    const isSilent = own.some(({ service }) => lacksHost(found, service));
    const isWhole = own.every(
      ({ service }) => listDoubts(found, service, found.SinceMs).length === 0,
    );
    return { site, Used, isSilent, isWhole };
  });
  const heard = lists.filter(({ isSilent }) => !isSilent);
  const silent = sites.filter((site) => !heard.some((one) => one.site === site));
  const partial = heard.flatMap(({ site, isWhole }) => (isWhole ? [] : site));
  const doubts = [
    silent.length > 0 &&
      describeUnchecked(USAGE_QUESTION, `no records came from ${describeSites(silent)}`),
    partial.length > 0 &&
      `There may be more calls: the records of ${describeSites(partial)} do not cover all ${USAGE_DAYS} days.`,
  ].filter((text) => text !== false);
  const Used = lists.flatMap((one) => one.Used);
  const isRecorded = heard.length > 0;
  return { Used: isRecorded || Used.length > 0 ? Used : null, isRecorded, doubts };
}

/** The lines for standard error after these callers have lost a service with its last instance. */
export async function describeEndedCallers(
  api: AgentApi,
  service: string,
  callers: readonly string[],
) {
  const isLost = (caller: Caller) => callers.some((one) => coversCaller(parseCaller(one), caller));
  const lost = { services: callers.length > 0 ? [service] : [], isLost };
  return (await findUsage(api, lost, 'done')).lines.map((line) => `${printable(line)}\n`).join('');
}

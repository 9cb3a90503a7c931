/**
 * On each server: looks for what the next fault would break, and reports it as warnings. Under `start`
 * it also keeps the reports of other datacenters, which cannot be fetched after a fault.
 */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { diagnosisToken } from '../../src/acl/diagnosis.ts';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import { tracePath } from '../../src/federation/diagnosis/trace.ts';
import { keepReports, type ReportSchedule } from '../../src/federation/overview/kept-reports.ts';
import { admittedClones, refusedClones } from '../../src/federation/status/clones.ts';
import {
  DISK,
  isExhausted,
  lowDisk,
  trialDisk,
  unwritableDisk,
} from '../../src/federation/status/disk.ts';
import { namesOf, type StatusSources } from '../../src/federation/status/server-report.ts';
import { setupOf } from '../../src/federation/status/setups.ts';
import { gatewayTokenWarning } from '../../src/federation/status/tokens.ts';
import type { Warning } from '../../src/federation/status/warnings.ts';
import type { Duplicate } from '../../src/model/cluster/member.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { untilNextBeat } from '../../src/world/pause.ts';
import type { Foundation } from '../assembly/foundation.ts';
import { periodicDuty } from '../leader/periodic-duty.ts';

const LOOK_EVERY_MS = 10 * SECOND_MS;
/** While nothing points to a fault of the disk. */
const TRIAL_EVERY_MS = MINUTE_MS;
/** One of so many trials makes a new file, beginning with the first. So does each on a suspect disk. */
const TRIALS_PER_FILE = 10;

interface DiskTrials {
  /** When a trial write tests the disk next, on the monotonic clock. */
  readonly nextAtMs: number;
  /** How many have succeeded since the start or the last failure. */
  readonly passed: number;
}

interface Memory {
  /** `null` before the first run. */
  readonly diskTrials: DiskTrials | null;
  /** Copies of a server that gossip has refused, and that no longer run. */
  readonly stoppedClones: readonly Duplicate[];
  /** Addresses of Envoy gateways, which close the connection without an answer. */
  readonly muteGateways: readonly string[];
  readonly reports: ReportSchedule;
}

/** The warnings of one check, and what its next run must know. */
type Checked<Name extends keyof Memory> = readonly [readonly Warning[], Memory[Name]];

export function precautionsSpec(
  base: Foundation,
  sources: StatusSources,
  rpc: RpcCaller,
): ChildSpec {
  const log = base.log.child('precautions');
  const publish = base.own('keptReports');
  const views = { wan: () => base.views.wan, keptReports: () => base.views.keptReports };
  const keep = (schedule: ReportSchedule) => {
    if (!sources.renews || sources.links().size === 0) return schedule;
    const token = diagnosisToken(base.tokens.secret('agent'));
    return keepReports({ sources, views, rpc, token, publish }, schedule);
  };
  const show = async <Kept>(
    source: string,
    check: Promise<readonly [readonly Warning[], Kept]>,
  ) => {
    const [warnings, kept] = await check;
    base.warnings.set(source, warnings);
    return kept;
  };
  return periodicDuty<Memory>('precautions', {
    intervalMs: LOOK_EVERY_MS,
    pauseMs: () => untilNextBeat(sources.clock, LOOK_EVERY_MS),
    memory: { diskTrials: null, stoppedClones: [], muteGateways: [], reports: new Map() },
    async run(memory) {
      const [diskTrials, stoppedClones, muteGateways, reports] = await Promise.all([
        show(DISK, checkDisk(base, sources, memory)),
        show('clones', checkClones(base, sources, memory)),
        show('tokens of other gateways', checkGateways(base, sources, memory)),
        keep(memory.reports),
      ]);
      return { diskTrials, stoppedClones, muteGateways, reports };
    },
    failed: (error) => log.error('failed to look ahead', { error }),
  });
}

async function checkDisk(
  { plan, world }: Foundation,
  sources: StatusSources,
  memory: Memory,
): Promise<Checked<'diskTrials'>> {
  const { datacenter, node } = sources;
  const { clock } = world;
  const trials = memory.diskTrials ?? { nextAtMs: clock.monotonic() + TRIAL_EVERY_MS, passed: 0 };
  if (plan.dataDir === undefined) return [[], trials];
  const directory = { datacenter, node, path: sources.server().DataDir || plan.dataDir };
  // If the directory is gone, the trial names the error.
  const space = await trialDisk(world)
    .space(directory.path)
    .catch(() => undefined);
  if (space?.totalBytes === 0) return [[], trials];
  const low = space === undefined ? [] : lowDisk(directory, space);
  const isSuspect = !space || isExhausted(space) || sources.obstacle() === 'disk-failing';
  if (!isSuspect && clock.monotonic() < trials.nextAtMs) return [low, trials];
  const trial = isSuspect || trials.passed % TRIALS_PER_FILE === 0 ? 'new file' : 'overwrite';
  const failed = await unwritableDisk(world, directory, trial);
  if (failed.length > 0) return [failed, { nextAtMs: 0, passed: 0 }];
  return [low, { nextAtMs: clock.monotonic() + TRIAL_EVERY_MS, passed: trials.passed + 1 }];
}

async function checkClones(
  { clusterWorld, views }: Foundation,
  sources: StatusSources,
  { stoppedClones }: Memory,
): Promise<Checked<'stoppedClones'>> {
  const { datacenter } = sources;
  const servers = sources.servers('lan');
  const duplicates = views.lan?.duplicates ?? [];
  const stopped = duplicates.filter((one) => stoppedClones.includes(one));
  const others = duplicates.filter((one) => !stopped.includes(one));
  const refused = await refusedClones(clusterWorld.network, datacenter, servers, others);
  return [
    [...admittedClones(datacenter, servers), ...refused.warnings],
    [...stopped, ...refused.stopped],
  ];
}

/** A server knows the tokens of its own gateways. The leader asks those of client agents. */
async function checkGateways(
  { plan, clusterWorld }: Foundation,
  sources: StatusSources,
  { muteGateways }: Memory,
): Promise<Checked<'muteGateways'>> {
  if (!plan.acls.enabled || !sources.leading() || sources.links().size === 0)
    return [[], muteGateways];
  const setup = setupOf(sources, sources.datacenter);
  const servers = namesOf(sources.servers('lan'));
  const running = setup.gateways.filter((one) => !one.Critical && !servers.includes(one.Node));
  const mute = muteGateways.filter((via) => running.some(({ Lan }) => Lan === via));
  const asked = running
    .filter(({ Lan }) => Lan !== '' && !mute.includes(Lan))
    .map(async ({ Lan: via, Node }) => {
      const inquiry = { from: sources.datacenter, via, serverName: null };
      const { notes, end } = await tracePath(clusterWorld, inquiry);
      const isUp = end !== 'silent' && !sources.dials.refusals.has(via);
      if (notes.length === 0 && isUp) mute.push(via);
      return notes[0]?.trouble === 'token-unknown' ? [gatewayTokenWarning(setup, Node)] : [];
    });
  return [(await Promise.all(asked)).flat(), mute];
}

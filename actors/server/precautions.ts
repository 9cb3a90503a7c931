/** On each server: looks for what the next fault would break, and reports it as warnings. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import { tracePath } from '../../src/federation/diagnosis/trace.ts';
import { admittedClones, RefusedClones } from '../../src/federation/status/clones.ts';
import { lowDisk, unwritableDisk } from '../../src/federation/status/disk.ts';
import { namesOf, type StatusSources } from '../../src/federation/status/server-report.ts';
import { setupOf } from '../../src/federation/status/setups.ts';
import { gatewayTokenWarning } from '../../src/federation/status/tokens.ts';
import type { Warning } from '../../src/federation/status/warnings.ts';
import { child } from '../assembly/child.ts';
import type { Foundation } from '../assembly/foundation.ts';
import { everyBeat } from '../every-beat.ts';

const LOOK_EVERY_MS = 10 * SECOND_MS;
/** While nothing points to a fault of the disk. */
const TRIAL_EVERY_MS = MINUTE_MS;

type Look = () => Promise<readonly Warning[]>;

export function precautionsSpec(base: Foundation, sources: StatusSources): ChildSpec {
  const { warnings } = base;
  const log = base.log.child('precautions');
  const looks = Object.entries({
    disk: diskLook(base, sources),
    clones: cloneLook(base, sources),
    'tokens of other gateways': gatewayLook(base, sources),
  });
  const run = async (): Promise<void> => {
    await Promise.all(looks.map(async ([source, look]) => warnings.set(source, await look())));
  };
  const logic = everyBeat(sources.clock, {
    intervalMs: LOOK_EVERY_MS,
    run,
    failed: (error) => log.error('failed to look ahead', { error }),
  });
  return child('precautions', logic);
}

function diskLook({ plan, world: { disk, clock } }: Foundation, sources: StatusSources): Look {
  const { datacenter, node } = sources;
  let trialAtMs = clock.monotonic() + TRIAL_EVERY_MS;
  return async () => {
    if (plan.dataDir === undefined) return [];
    const directory = { datacenter, node, path: sources.server().DataDir || plan.dataDir };
    // If the directory is gone, the trial names the error.
    const space = await disk.space(directory.path).catch(() => undefined);
    if (space?.totalBytes === 0) return [];
    const low = space === undefined ? [] : lowDisk(directory, space);
    const isSuspect = !space || low.length > 0 || sources.obstacle() === 'disk-failing';
    if (!isSuspect && clock.monotonic() < trialAtMs) return [];
    const failed = await unwritableDisk(disk, directory);
    trialAtMs = failed.length > 0 ? 0 : clock.monotonic() + TRIAL_EVERY_MS;
    return failed.length > 0 ? failed : low;
  };
}

function cloneLook({ clusterWorld, views }: Foundation, sources: StatusSources): Look {
  const refused = new RefusedClones(clusterWorld.network);
  return async () => {
    const { datacenter } = sources;
    const servers = sources.servers('lan');
    return [
      ...admittedClones(datacenter, servers),
      ...(await refused.warnings(datacenter, servers, views.lan?.duplicates ?? [])),
    ];
  };
}

/** A server knows the tokens of its own gateways. The leader asks those of client agents. */
function gatewayLook({ plan, clusterWorld }: Foundation, sources: StatusSources): Look {
  /** Addresses of Envoys, which close the connection without a note. */
  const mute = new Set<string>();
  return async () => {
    if (!plan.acls.enabled || !sources.leading() || sources.links().size === 0) return [];
    const setup = setupOf(sources, sources.datacenter);
    const servers = namesOf(sources.servers('lan'));
    const running = setup.gateways.filter((one) => !one.Critical && !servers.includes(one.Node));
    for (const via of mute) if (!running.some(({ Lan }) => Lan === via)) mute.delete(via);
    const asked = running
      .filter(({ Lan }) => Lan !== '' && !mute.has(Lan))
      .map(async ({ Lan: via, Node }) => {
        const inquiry = { from: sources.datacenter, via, serverName: null };
        const { notes, end } = await tracePath(clusterWorld, inquiry);
        const isUp = end !== 'silent' && !sources.dials.refusals.has(via);
        if (notes.length === 0 && isUp) mute.add(via);
        return notes[0]?.trouble === 'token-unknown' ? [gatewayTokenWarning(setup, Node)] : [];
      });
    return (await Promise.all(asked)).flat();
  };
}

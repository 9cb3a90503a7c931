/**
 * Checks the disks and clocks of the servers before a rotation. A server that cannot write does not
 * store the new tokens and certificates, so its datacenter would be cut off when the old ones end.
 */

import { textOf } from '../../base/errors/text.ts';
import { describeUnchecked } from '../../base/look.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import type { RotationPlan } from '../../model/federation/rotation.ts';
import { OPERATOR_FEDERATION_STATUS } from '../../rpc/methods/federation-status.ts';
import { type ClockObstacles, clockObstacles, clockReadings } from '../primary/clock-obstacles.ts';
import { askStanding } from '../primary/standing.ts';
import type { SecretsDeps } from './keeping.ts';

/**
 * For a new root of the mesh, which this leader would date. `names` are the datacenters that have
 * just answered; one that fails to do so now is named in a warning.
 */
export async function rootObstacles(
  deps: Pick<SecretsDeps, 'rpc' | 'clock' | 'datacenter'>,
  names: readonly string[],
  signal: AbortSignal,
): Promise<ClockObstacles> {
  const beganMs = deps.clock.monotonic();
  const asked = await Promise.allSettled(
    names.map((Datacenter) => askStanding(deps, { Datacenter }, signal)),
  );
  const standings = asked.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  const found = clockObstacles(clockReadings(deps.clock, beganMs, standings), deps.datacenter);
  const unchecked = asked.flatMap((one, position) =>
    one.status === 'rejected'
      ? describeUnchecked(`whether the clock of ${names[position]} is right`, textOf(one.reason))
      : [],
  );
  return { ...found, Warnings: [...found.Warnings, ...unchecked] };
}

/**
 * Turns what the federation's status says about disks and clocks into refusals and warnings of the
 * plan.
 */
export async function hostObstacles(
  { rpc, datacenter: Datacenter }: Pick<SecretsDeps, 'rpc' | 'datacenter'>,
  Token: string,
  signal: AbortSignal,
): Promise<Pick<RotationPlan, 'Refusals' | 'Warnings'>> {
  const request = DCSpecificRequest.of({ Datacenter, Token });
  const { Status } = await rpc.call(OPERATOR_FEDERATION_STATUS, request, signal);
  const causesOf = (id: string): readonly string[] =>
    [...Status.Findings, ...Status.Warnings].flatMap(({ Fault }) =>
      Fault?.ID === id ? Fault.Cause : [],
    );
  return {
    Refusals: causesOf('disk.unwritable').map(
      (cause) =>
        `${cause} It could not store new secrets. Free space there, repair the disk or remove the server, and run the command again.`,
    ),
    Warnings: [
      ...causesOf('disk.low').map(
        (cause) =>
          `${cause} If it fills up during the rotation, calls to that datacenter fail until it has room.`,
      ),
      ...causesOf('clock.differs').map(
        (cause) =>
          `${cause} Correct the wrong clock first: it would date the new certificates, and a new root of the mesh.`,
      ),
    ],
  };
}

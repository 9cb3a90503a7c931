/** Writes an ordinary invitation for each site of a fleet's file that needs one. */

import { join } from 'node:path';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { describeSites } from '../../model/intention/access-text.ts';
import type { Disk } from '../../world/world.ts';
import { CommandError } from '../command.ts';
import type { FleetRun } from './writes.ts';

export interface InvitationFile {
  readonly Site: string;
  readonly File: string;
}

/** A suspended site gets none: it may have been removed because it was stolen. */
export async function planInvitations(
  { fleet, live }: FleetRun,
  disk: Disk,
  directory: string,
): Promise<readonly InvitationFile[]> {
  const planned: InvitationFile[] = [];
  for (const Site of fleet.sites) {
    if (live.joined.has(Site) || fleet.suspended.has(Site)) continue;
    const File = join(directory, `${Site}.invitation`);
    const wasInterrupted = (await disk.exists(File)) && (await disk.readFile(File)).length === 0;
    if (wasInterrupted || !live.invited.has(Site)) planned.push({ Site, File });
  }
  const hub = fleet.hub.text;
  if (planned.length === 0 || live.primary === hub) return planned;
  const sites = describeSites(planned.map(({ Site }) => Site));
  throw new CommandError(
    `An invitation would give ${sites} the hub ${live.primary}, which is the primary now, and not ${hub}. Leave out -invitations, or first run ${inSentence(mobius('federation promote', {}, hub))}.`,
  );
}

/** Resolves with the time at which the invitation expires. */
export async function writeInvitation(
  { api, fleet }: FleetRun,
  disk: Disk,
  { Site, File }: InvitationFile,
  ttl: string | undefined,
): Promise<string> {
  // Servers never show a secret again. The empty file tells the next run that this one has lost it.
  await disk.writeFileAtomic(File, new Uint8Array(0));
  const values = { dc: fleet.hub.text, kind: 'site', name: Site, ttl };
  const { Invitation, ExpiresAt } = await api.read(
    'PUT /v1/operator/federation/invitations',
    values,
  );
  await disk.writeFileAtomic(File, Buffer.from(`${Invitation}\n`));
  return ExpiresAt;
}

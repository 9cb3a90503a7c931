/** Checks the settings of an agent before it follows its host to a new address. */

import type { AddressObstacle } from '../agent/host-address.ts';
import type { LoadedPlan } from '../config/load.ts';

/** `load` reads the settings as the next start would. Resolves with `null` if it would use `to`. */
export async function obstacleInSettings(
  load: () => Promise<LoadedPlan>,
  from: string,
  to: string,
): Promise<AddressObstacle | null> {
  const loaded = await load();
  if (!loaded.ok) return { why: 'failing', error: loaded.text.trim() };
  const { addresses, dataDir } = loaded.plan;
  if (dataDir === undefined) return { why: 'failing', error: 'its data are only in memory' };
  if (Object.values(addresses).flat().includes(from)) return { why: 'configured' };
  return [addresses.advertiseLan, addresses.bind].includes(to) ? null : { why: 'unclear' };
}

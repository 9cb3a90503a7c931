/**
 * Keeps `snapshot restore` from changing who a site or a hub is. A snapshot has the authority of the
 * mesh, and with it the trust domain. The other end of a link accepts only the domain that it knows, so
 * a snapshot with another one would end all calls.
 */

import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import { hubIn, sitesIn } from '../../federation/sites/records.ts';
import { caConfiguration } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { storedAuthority } from '../joining/records.ts';

/** Why this snapshot must not be restored here; `undefined` if it may. */
export function identityRefusal(
  datacenter: string,
  present: StoreReader,
  snapshot: StoreReader,
): string | undefined {
  const isSame = (read: (reader: StoreReader) => string | undefined) =>
    read(present) === read(snapshot);
  // A server that has lost its data has a new trust domain, and its keys. Its snapshot mends that.
  const isOwn =
    isSame((reader) => caConfiguration(reader).result?.ClusterID) ||
    isSame((reader) => hubIn(reader)?.keyPem ?? storedAuthority(reader, 'agent-ca')?.keyPem);
  if (isOwn) return undefined;
  const hub = hubIn(present)?.name;
  if (hub !== undefined) {
    const remove = inSentence(mobius('federation remove', { replace: true }, datacenter));
    const start = inSentence(
      mobius('start', { restore: blank('FILE'), join: blank('INVITATION') }),
    );
    return (
      `this snapshot is of another datacenter, or of ${datacenter} before it was invited again. It would end all calls with the hub ${hub}, and make its tokens valid here. ` +
      `To take the data of the former site with new secrets, run ${remove} in ${hub}, invite the site again, and run ${start} on an empty data directory`
    );
  }
  const sites = sitesIn(present).filter((site) => site.hub === datacenter);
  if (sites.length === 0) return undefined;
  const count = sites.length === 1 ? `the site ${sites[0]?.name}` : `its ${sites.length} sites`;
  return `this snapshot is of another federation. It would change the trust domain of ${datacenter}, and so end all calls with ${count}. Remove the sites first, and invite them again after the restore`;
}

/** Warns of a second host that runs on a copy of a server's data directory. */

import { joinHostPort } from '../../base/text/host-port.ts';
import type { TaggedServer } from '../../model/cluster/consul-tags.ts';
import type { Duplicate } from '../../model/cluster/member.ts';
import type { Network } from '../../world/world.ts';
import type { Warning } from './warnings.ts';
import { warning } from './warnings.ts';

const CONNECT_LIMIT_MS = 2_000;

/**
 * Warns of copies of a server that gossip has refused. Gossip learns of such a copy only now and
 * then, so each one is dialed to see whether it still runs.
 */
export async function refusedClones(
  network: Pick<Network, 'connectTcp'>,
  datacenter: string,
  servers: readonly TaggedServer[],
  duplicates: readonly Duplicate[],
): Promise<RefusedClones> {
  const accepts = ({ address: host, port }: Pick<Duplicate, 'address' | 'port'>) =>
    network.connectTcp({ host, port, timeoutMs: CONNECT_LIMIT_MS }).then(
      (stream) => {
        stream.destroy();
        return true;
      },
      () => false,
    );
  const stopped: Duplicate[] = [];
  const judged = duplicates.map(async (duplicate) => {
    const original = servers.find(({ id, status }) => id === duplicate.id && status === 'alive');
    if (original === undefined) return [];
    if (original.address === duplicate.address && original.shortName === duplicate.name) return [];
    if (!(await accepts(duplicate))) {
      stopped.push(duplicate);
      return [];
    }
    // A server that has moved is refused too, until gossip has lost its old address.
    return (await accepts(original)) ? [cloneWarning(datacenter, original, duplicate.address)] : [];
  });
  return { warnings: (await Promise.all(judged)).flat(), stopped };
}

export interface RefusedClones {
  readonly warnings: readonly Warning[];
  /** The duplicates that accept no connection any more, and need not be dialed again. */
  readonly stopped: readonly Duplicate[];
}

/**
 * Finds copies that gossip has not refused: one with another node name that has joined through a
 * third member is in the pool.
 */
export function admittedClones(
  datacenter: string,
  servers: readonly TaggedServer[],
): readonly Warning[] {
  const alive = servers
    .filter(({ id, status }) => id !== '' && status === 'alive')
    .sort((a, b) => (a.shortName < b.shortName ? -1 : 1));
  return alive.flatMap((server) => {
    const first = alive.find(({ id }) => id === server.id) ?? server;
    return first === server ? [] : [cloneWarning(datacenter, first, server.address)];
  });
}

function cloneWarning(datacenter: string, original: TaggedServer, second: string): Warning {
  const first = joinHostPort(original.address, original.port);
  return warning('server.cloned', { datacenter, node: original.shortName, first, second });
}

/** Backups in another datacenter, on the disks of its servers. They go there through the gateways. */

import { textOf } from '../../base/errors/text.ts';
import { ShelfRequest } from '../../model/backup.ts';
import type { RpcPool } from '../../rpc/client/pool.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { BACKUP_SHELF } from '../../rpc/methods/backup.ts';
import { type RouterView, type RpcServerEntry, remoteServers } from '../../rpc/router-view.ts';
import type { BackupStore } from './store.ts';
import { ticketFor, ticketHash } from './tickets.ts';

export interface KeeperAccess {
  readonly pool: Pick<RpcPool, 'call'>;
  readonly router: () => RouterView;
  /** The local one. */
  readonly datacenter: string;
}

export function keeperStore(
  { pool, router, datacenter: Owner }: KeeperAccess,
  keeper: string,
  recipients: readonly string[],
): BackupStore {
  const Tickets = recipients.map((recipient) => ticketHash(ticketFor(keeper, recipient)));
  const call = (server: RpcServerEntry, request: Partial<ShelfRequest>) =>
    pool.call(server, BACKUP_SHELF, ShelfRequest.of({ ...request, Owner })).catch((cause) => {
      if (!isUnknownMethod(textOf(cause))) throw cause;
      throw new Error(`${server.node} is Consul or an earlier release, and keeps none`, { cause });
    });
  const servers = () => remoteServers(router(), keeper);
  const named = (node: string): RpcServerEntry => {
    const server = servers().find((one) => one.node === node);
    if (server === undefined) throw new Error(`${keeper} has no server ${JSON.stringify(node)}`);
    return server;
  };
  /** The first that takes the beginning gets the rest. */
  const begin = async (request: Partial<ShelfRequest>): Promise<RpcServerEntry> => {
    const errors: unknown[] = [];
    for (const server of servers()) {
      try {
        await call(server, request);
        return server;
      } catch (error) {
        errors.push(error);
      }
    }
    throw new Error([...new Set(errors.map(textOf))].join('; '), { cause: errors[0] });
  };
  return {
    async list() {
      const asked = servers().map(async (server) => (await call(server, { Op: 'list' })).Backups);
      await Promise.any(asked).catch(() => asked[0]);
      const lists = await Promise.all(asked.map((one) => one.catch(() => [])));
      return lists.flat();
    },
    piece: async ({ Name, Node }, Offset) =>
      (await call(named(Node), { Op: 'read', Name, Offset })).Data ?? new Uint8Array(),
    remove: async ({ Name, Node }) => void (await call(named(Node), { Op: 'remove', Name })),
    async put(Name, { bytes: Bytes, chunks }) {
      let server: RpcServerEntry | undefined;
      let Offset = 0;
      for await (const Data of chunks) {
        const request = { Op: 'write', Name, Bytes, Offset, Data, Tickets };
        if (server === undefined) server = await begin(request);
        else await call(server, request);
        Offset += Data.length;
      }
      return { Name, Bytes, Node: server?.node ?? '' };
    },
  };
}

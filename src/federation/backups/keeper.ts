/**
 * The store that sends backups to another datacenter, the keeper. A copy goes through the gateways
 * to one server there, which passes it on to the others. If the others do not take it, this store sends the
 * copy to a second server itself. `keeper-directory.ts` is the keeper's side.
 */

import { createHash } from 'node:crypto';
import { textOf } from '../../base/errors/text.ts';
import { KeeperReply, KeeperRequest, type StoredBackup } from '../../model/federation/backup.ts';
import type { RpcPool } from '../../rpc/client/pool.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { BACKUP_KEEP } from '../../rpc/methods/backup.ts';
import { type RouterView, type RpcServerEntry, remoteServers } from '../../rpc/router-view.ts';
import {
  type BackupStore,
  complete,
  type Listing,
  type Proof,
  piecesOf,
  type Upload,
} from './store.ts';
import { groupTicketFor, ticketFor, ticketHash } from './tickets.ts';

export const NOT_RUNNING = 'the server is not running; if it is gone for good, expel it';

/** With this, a keeper refuses to prove a copy while one of its servers is of Consul. */
export const CANNOT_PROVE = 'and cannot prove a copy';

export interface KeeperAccess {
  readonly pool: Pick<RpcPool, 'call'>;
  readonly router: () => RouterView;
  /** The local datacenter, which owns the backups. */
  readonly datacenter: string;
}

interface Content {
  readonly bytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
}

export function keeperStore(
  access: KeeperAccess,
  keeper: string,
  recipients: readonly string[],
  /** Those of the recipients that a group of sites shares, and the signer of this site. */
  group?: { readonly recipients: readonly string[]; readonly signer: string },
): BackupStore {
  const tickets = recipients.map((one) =>
    ticketHash(
      group?.recipients.includes(one)
        ? groupTicketFor(keeper, one, group.signer)
        : ticketFor(keeper, one),
    ),
  );
  return new KeeperStore(access, keeper, tickets);
}

class KeeperStore implements BackupStore {
  readonly #access: KeeperAccess;
  readonly #keeper: string;
  readonly #tickets: readonly string[];

  constructor(access: KeeperAccess, keeper: string, tickets: readonly string[]) {
    this.#access = access;
    this.#keeper = keeper;
    this.#tickets = tickets;
  }

  async list(): Promise<readonly StoredBackup[]> {
    return complete(await this.listReachable());
  }

  /**
   * Lists each backup once, however many servers of the keeping datacenter have it, and names the
   * servers that did not answer.
   */
  async listReachable(): Promise<Listing> {
    const { replies, failures } = await this.#askAll({ Op: 'list' });
    const off = this.#notRunning(replies.flatMap(({ Unasked }) => Unasked));
    const unasked = [...failures, ...off];
    const all = replies.flatMap(({ Backups }) => Backups).reverse();
    return { backups: [...new Map(all.map((one) => [one.Name, one])).values()], unasked };
  }

  async piece({ Name, Node }: StoredBackup, Offset: number): Promise<Uint8Array> {
    const server = this.#servers().find(({ node }) => node === Node);
    if (server === undefined) {
      throw new Error(`${this.#keeper} has no server ${JSON.stringify(Node)}`);
    }
    return (await this.#call(server, { Op: 'read', Name, Offset })).Data ?? new Uint8Array();
  }

  /**
   * Asks all servers of the keeping datacenter to remove the backup. A server that is offline lists
   * it again later, and the clean-up after the next backup then removes it there.
   */
  async remove({ Name }: StoredBackup): Promise<void> {
    await this.#askAll({ Op: 'remove', Name });
  }

  async put(name: string, content: Content): Promise<Upload> {
    const { stored, mirrors, absent, hash } = await this.#send(this.#servers(), name, content);
    if (mirrors.length > 0) return stored;
    const errors: string[] = [];
    for (const server of this.#servers().filter(({ node }) => node !== stored.Node)) {
      try {
        await this.#sendAgain(server, stored, hash);
        return stored;
      } catch (error) {
        errors.push(textOf(error));
      }
    }
    errors.push(...this.#notRunning(absent));
    return { ...stored, ...this.#describeLoneCopy(stored.Node, errors) };
  }

  /** One server of the keeper asks the others, so their number costs nothing on the line. */
  async prove(Name: string): Promise<Proof | undefined> {
    const answer = await this.#askInTurn(this.#servers(), { Op: 'prove', Name }).catch((error) =>
      textOf(error).includes(CANNOT_PROVE) ? undefined : Promise.reject(error),
    );
    if (answer === undefined) return undefined;
    const { Hashes: hashes, Backups: later, Unasked } = answer.reply;
    const errors = Unasked.map((node) => `${node} lacks it, or is not running`);
    const safety = hashes.length === 1 && this.#describeLoneCopy(hashes[0]?.Node ?? '', errors);
    return { hashes, later, lack: '', remark: '', ...safety };
  }

  #describeLoneCopy(node: string, errors: readonly string[]): Pick<Upload, 'lack' | 'remark'> {
    const only = `only ${node} has the copy, which is lost with that server`;
    return errors.length === 0
      ? { remark: `${only}: ${this.#keeper} has no other` }
      : { lack: `${only}: ${errors.join('; ')}` };
  }

  /**
   * Returns an error text for each server that the keeping datacenter reports as offline, unless
   * this server knows it and has called it anyway.
   */
  #notRunning(absent: readonly string[]): readonly string[] {
    const tried = this.#servers().map(({ node }) => node);
    return [...new Set(absent)]
      .filter((node) => !tried.includes(node))
      .map((node) => `${node}: ${NOT_RUNNING}`);
  }

  /**
   * Sends the backup to a second server of the keeping datacenter, and verifies it there. The
   * original content can be read only once, so it is read back from the `first` server.
   */
  async #sendAgain(server: RpcServerEntry, first: StoredBackup, hash: string): Promise<void> {
    const content = { bytes: first.Bytes, chunks: piecesOf(this, first) };
    const { stored } = await this.#send([server], first.Name, content);
    const read = createHash('sha256');
    for await (const piece of piecesOf(this, stored)) read.update(piece);
    if (read.digest('hex') === hash) return;
    await this.#call(server, { Op: 'remove', Name: first.Name });
    throw new Error(`what ${server.node} has stored differs from what was written`);
  }

  /** Sends the whole copy to the first of `servers` that accepts its first piece. */
  async #send(servers: readonly RpcServerEntry[], Name: string, { bytes: Bytes, chunks }: Content) {
    const hash = createHash('sha256');
    let [candidates, Offset] = [servers, 0];
    let last = KeeperReply.zero();
    for await (const Data of chunks) {
      const request = { Op: 'write', Name, Bytes, Offset, Data, Tickets: this.#tickets };
      const { server, reply } = await this.#askInTurn(candidates, request);
      [candidates, last] = [[server], reply];
      hash.update(Data);
      Offset += Data.length;
    }
    const stored = { Name, Bytes, Node: candidates[0]?.node ?? '' };
    return { stored, mirrors: last.Mirrors, absent: last.Unasked, hash: hash.digest('hex') };
  }

  async #askInTurn(servers: readonly RpcServerEntry[], request: Partial<KeeperRequest>) {
    const errors: string[] = [];
    for (const server of servers) {
      try {
        return { server, reply: await this.#call(server, request) };
      } catch (error) {
        errors.push(`${server.node}: ${textOf(error)}`);
      }
    }
    throw new Error(errors.join('; '));
  }

  /**
   * Sends the request to all servers of the datacenter that keeps the backups. Rejects if none
   * answers.
   */
  async #askAll(request: Partial<KeeperRequest>) {
    const outcomes = await Promise.all(
      this.#servers().map((server) =>
        this.#call(server, request).catch((error) => `${server.node}: ${textOf(error)}`),
      ),
    );
    const replies = outcomes.flatMap((one) => (typeof one === 'string' ? [] : one));
    const failures = outcomes.flatMap((one) => (typeof one === 'string' ? one : []));
    if (replies.length === 0) throw new Error(failures.join('; '));
    return { replies, failures };
  }

  #servers(): readonly RpcServerEntry[] {
    return remoteServers(this.#access.router(), this.#keeper);
  }

  #call(server: RpcServerEntry, request: Partial<KeeperRequest>) {
    const { pool, datacenter: Owner } = this.#access;
    return pool
      .call(server, BACKUP_KEEP, KeeperRequest.of({ ...request, Owner }))
      .catch((cause) => {
        if (!isUnknownMethod(textOf(cause))) throw cause;
        throw new Error(`${server.node} is Consul, and keeps none`, {
          cause,
        });
      });
  }
}

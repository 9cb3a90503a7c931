/**
 * The keeper's answer to `prove`: each of its servers reads the copy from its disk, and the owner
 * gets their hashes in place of the bytes.
 */

import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import { CANNOT_PROVE } from '../../federation/backups/keeper.ts';
import { newestFirst } from '../../federation/backups/names.ts';
import { KeeperReply, type KeeperRequest, MirrorRequest } from '../../model/federation/backup.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { RpcError } from '../../rpc/method.ts';
import { BACKUP_MIRROR } from '../../rpc/methods/backup.ts';
import { pause } from '../../world/pause.ts';
import { absentServers, askServer, otherServers } from './other-servers.ts';
import { type BackupDeps, keeperDirectoryOf } from './stores.ts';

/** The most copies with a later name that an answer lists. The owner needs only one from the past. */
const LATER_MAX = 4;

/** After a proof for a site, its next one waits so many times as long as that one took. */
const REST_FACTOR = 9;
/** Well below the 15 s that the owner waits for a proof. */
const REST_MS_MAX = 5 * SECOND_MS;

/**
 * Paces the proofs that untrusted sites ask for. One short request makes every server read a whole
 * copy, so a site gets one proof at a time, with a rest after each.
 */
export class SiteProofs {
  readonly #deps: BackupDeps;
  readonly #busy = new Set<string>();
  /** By the name of the site, on the monotonic clock. */
  readonly #restsUntilMs = new Map<string, number>();

  constructor(deps: BackupDeps) {
    this.#deps = deps;
  }

  async prove(request: KeeperRequest): Promise<KeeperReply> {
    const { Owner } = request;
    const { clock } = this.#deps.world;
    if (this.#busy.has(Owner)) throw new RpcError(`another copy of ${Owner} is being read`);
    this.#busy.add(Owner);
    const leftMs = (this.#restsUntilMs.get(Owner) ?? 0) - clock.monotonic();
    if (leftMs > 0) await pause(clock, leftMs);
    const beganMs = clock.monotonic();
    try {
      return await proveCopy(this.#deps, request);
    } finally {
      const nowMs = clock.monotonic();
      this.#restsUntilMs.set(Owner, nowMs + Math.min(REST_FACTOR * (nowMs - beganMs), REST_MS_MAX));
      this.#busy.delete(Owner);
    }
  }
}

export async function proveCopy(deps: BackupDeps, request: KeeperRequest): Promise<KeeperReply> {
  const { Owner, Name } = request;
  const directory = keeperDirectoryOf(deps);
  const asked = MirrorRequest.of({ Op: 'hash', Owner, Name });
  const answers = await Promise.all([
    directory.hashCopy(Owner, Name).then((Hash) => ({ Node: deps.node, Hash })),
    ...otherServers(deps).map(async (server) => {
      const reply = await askServer(deps, server, BACKUP_MIRROR, asked).catch((cause: unknown) => {
        // A server of Consul is not one that lacks the copy, so the owner must verify it by reading it.
        if (isUnknownMethod(textOf(cause)))
          throw new RpcError(`${server.node} is Consul, ${CANNOT_PROVE}`, { cause });
        // A server that does not answer is reported to the owner as one without the copy.
        return undefined;
      });
      return { Node: server.node, Hash: Buffer.from(reply?.Data ?? []).toString('hex') };
    }),
  ]);
  const all = newestFirst([{ Name, Bytes: 0, Node: '' }, ...(await directory.of(Owner).list())]);
  const later = all.slice(
    0,
    all.findIndex((one) => one.Name === Name),
  );
  return KeeperReply.of({
    Hashes: answers.filter(({ Hash }) => Hash !== ''),
    Unasked: [...answers.flatMap(({ Node, Hash }) => (Hash ? [] : Node)), ...absentServers(deps)],
    Backups: later.slice(-LATER_MAX),
  });
}

/**
 * Describes the gateway's own host in the greeting of each tunnel, so that the other end can tell
 * this host from a copy of it (`copies.ts`). If this host turns out to be the copy, it stores that,
 * and cuts its server off from the other datacenters. Only the gateway of `mobius start` has this.
 */

import { joinHostPort } from '../../base/text/host-port.ts';
import type { Expulsion } from '../../model/federation/membership.ts';
import type { StoreSource } from '../../state/store/store.ts';
import type { HostGap } from '../../wire/lineage-stamp.ts';
import { SERVERS_MAX } from '../../wire/tunnel/limits.ts';
import type { HostReport } from '../../wire/tunnel/messages.ts';
import { discard } from '../../world/join.ts';
import type { ByteStream, Network, World } from '../../world/world.ts';
import { type ManagedNode, type NodeRecord, takeOverAt } from '../joining/node-folder.ts';
import {
  expulsionsIn,
  isByRestore,
  keyOf,
  membersIn,
  mergedExpulsions,
} from '../members/records.ts';
import { COPY_REFUSAL, HostRefusedError, OLD_IMAGE_REFUSAL } from './rivals.ts';

/**
 * How many of a server's own connections to the primary are remembered, so that they can be closed
 * if this host turns out to be a clone. A server dials the primary only until its gateway can, so
 * it has few.
 */
const FAR_STREAMS_MAX = 128;

export interface OwnHost {
  report(): HostReport;
  /** The time since the agent's start. */
  uptimeMs(): number;
  /** The name of the current primary datacenter, which may have moved since the start. */
  primary(): string;
  /**
   * Whether this host was found to be a clone of another one. The primary decides that, or any hub
   * if the federation's shape forbids a tunnel to the primary.
   */
  isCopy(): boolean;
  /**
   * Records on disk that this host is a clone of another. `accuser` is the key of the gateway that
   * has found that; `undefined` clears the finding.
   */
  noteCopy(accuser: string | undefined, gap?: HostGap): Promise<void>;
  /** What this host lacks, while it is refused as an old image. */
  readGap(): HostGap | undefined;
  /** Ends that refusal, as a start with `-take-over` does. */
  takeOver(chosenAtMs: number): Promise<void>;
  /**
   * Wraps the network so that, if this host is found to be a clone, it opens no connection to
   * another datacenter, and loses those that it has.
   */
  fenced(network: Network, isFar: (address: string) => boolean): Network;
}

export interface OwnHostDeps {
  readonly world: Pick<World, 'clock' | 'random'>;
  readonly node: ManagedNode;
  /** Changes the node's record, and resolves once that is on disk. */
  readonly storeVerdict: (changes: Partial<NodeRecord>) => Promise<unknown>;
  readonly address: string;
  readonly store: StoreSource;
  readonly role: { readonly primaryDatacenter: string };
}

export function ownHost({ world, node, storeVerdict, address, store, role }: OwnHostDeps): OwnHost {
  const { clock, random } = world;
  const [startedAtMs, beganMs] = [Math.floor(clock.now()), clock.monotonic()];
  let run: string | undefined;
  let farStreams: readonly ByteStream[] = [];
  const isCopy = (): boolean => node.record.refusedAsCopyBy !== undefined;
  const readGap = () => (isCopy() ? node.record.refusedForGap : undefined);
  const makeRefusal = () =>
    readGap()
      ? new HostRefusedError(OLD_IMAGE_REFUSAL, 'image')
      : new HostRefusedError(COPY_REFUSAL, 'copy');
  const uptimeMs = (): number => Math.floor(clock.monotonic() - beganMs);
  return {
    uptimeMs,
    report: () => {
      const { datacenter, expulsions = [], refusedAsCopyBy: refusedBy } = node.record;
      const servers = membersIn(store.view()).filter((one) => one.role === 'server');
      run ??= Buffer.from(random.bytes(8)).toString('hex');
      return {
        run,
        address,
        startedAtMs,
        uptimeMs: uptimeMs(),
        restoredAtMs: lastRestoreMs(
          mergedExpulsions(expulsions, expulsionsIn(store.view())),
          datacenter,
        ),
        servers: servers.slice(0, SERVERS_MAX).map(keyOf),
        ...(refusedBy !== undefined && { refusedBy, gap: readGap() }),
      };
    },
    primary: () => role.primaryDatacenter,
    isCopy,
    readGap,
    takeOver: async (chosenAtMs) => {
      const gap = readGap();
      if (gap === undefined) return;
      // The clock of an image may be behind.
      await storeVerdict(takeOverAt(Math.max(chosenAtMs, gap.untilMs, gap.chosenAtMs + 1)));
    },
    noteCopy: async (accuser, gap) => {
      await storeVerdict({ refusedAsCopyBy: accuser, refusedForGap: gap });
      for (const stream of isCopy() ? farStreams : []) stream.destroy(makeRefusal());
    },
    fenced: (network, isFar) => {
      const plainStreams = new WeakSet<ByteStream>();
      const connectTcp: Network['connectTcp'] = (to) => {
        if (!isFar(joinHostPort(to.host, to.port))) return network.connectTcp(to);
        if (isCopy()) return Promise.reject(makeRefusal());
        return network.connectTcp(to).then((stream) => {
          plainStreams.add(stream);
          return stream;
        });
      };
      const tlsClient: Network['tlsClient'] = (plain, options) => {
        if (!plainStreams.has(plain)) return network.tlsClient(plain, options);
        return network.tlsClient(plain, options).then((secure) => {
          farStreams = [secure, ...farStreams.slice(0, FAR_STREAMS_MAX - 1)];
          if (!isCopy()) return secure;
          discard(secure);
          throw makeRefusal();
        });
      };
      return { ...network, connectTcp, tlsClient };
    },
  };
}

/**
 * When the datacenter was last restored; 0 if never. A restore expels the lost servers, and every
 * later server has those expulsions, so all servers get the same time.
 */
function lastRestoreMs(expulsions: readonly Expulsion[], datacenter: string): number {
  return expulsions
    .filter(({ Datacenter }) => Datacenter === datacenter)
    .filter(isByRestore)
    .reduce((latest, { AtMs }) => Math.max(latest, AtMs), 0);
}

/** The servers of `east`, each with a disk in memory. They call each other's endpoints directly. */

import type { BackupSettings } from '../../../src/federation/backups/settings.ts';
import { KeeperRequest } from '../../../src/model/federation/backup.ts';
import type { RpcPool } from '../../../src/rpc/client/pool.ts';
import type { RpcMethod, RpcOrigin } from '../../../src/rpc/method.ts';
import { keeperDirectoryOf } from '../../../src/server/backups/stores.ts';
import { type BackupEndpointDeps, backupEndpoints } from '../../../src/server/endpoints/backups.ts';
import type { TlsHandshake } from '../../../src/world/world.ts';
import {
  emptyState,
  hostInMemory,
  NOW,
  routerOf,
  SETTINGS,
  sealedName,
} from '../../federation/backups/builders.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

export const { signal } = new AbortController();

export const westName = (index: number): string => sealedName(0, index, 'west');

/** In these tests, the server name of a connection stands for the datacenter of its certificate. */
export const isServerOf = (tls: TlsHandshake, datacenter: string) => tls.servername === datacenter;

export function from(datacenter?: string): RpcOrigin {
  return {
    remote: null,
    signal,
    ...(datacenter && { tls: { alpn: null, servername: datacenter } }),
  };
}

interface Options {
  readonly off?: readonly string[];
  readonly others?: Readonly<Record<string, readonly string[]>>;
  readonly settings?: Partial<BackupSettings>;
  readonly deps?: Partial<BackupEndpointDeps>;
}

export function east(nodes: readonly string[], options: Options = {}) {
  const { off = [], others = { west: ['west-1'] } } = options;
  const [clock, state] = [new ManualClock(NOW), emptyState()];
  /** The calls between servers, as `NODE OP NAME` or `NODE METHOD`. */
  const calls: string[] = [];
  /** Replaces the calls whose text begins with the key. */
  const faults = new Map<string, () => Promise<unknown>>();
  const poolOf = (caller: string): Pick<RpcPool, 'call'> => ({
    call: ({ node }, method, request) => {
      const { Op = method.name, Name = '' } = request as Partial<KeeperRequest>;
      const text = `${node} ${Op} ${Name}`.trim();
      calls.push(text);
      const fault = [...faults].find(([beginning]) => text.startsWith(beginning))?.[1];
      return (fault?.() as Promise<never>) ?? on(node).call(method, request, from(caller));
    },
  });
  const router = () => routerOf({ east: nodes, ...others }, off);
  const servers = nodes.map((node) => {
    const host = hostInMemory(clock);
    const deps: BackupEndpointDeps = {
      ...{ ...state, world: host.world, node, datacenter: 'east', dataDir: '/data', router },
      ...{ settings: { ...SETTINGS, ...options.settings }, pool: poolOf('east'), isServerOf },
      ...{ mayRecord: () => true, barrier: async () => {}, ...options.deps },
    };
    const endpoints = backupEndpoints(deps);
    const kept = () => keeperDirectoryOf(deps).of('west');
    return {
      ...{ ...host, deps, kept },
      async call<Request, Reply>(
        method: RpcMethod<Request, Reply>,
        request: Request,
        origin = from(),
      ) {
        const served = endpoints.find((one) => one.method.name === method.name);
        return (await served?.handle(request, origin)) as Reply;
      },
      /** Puts a copy of `west` on this server alone. */
      put: (Name: string, text = 'copy', more: Partial<KeeperRequest> = {}) =>
        keeperDirectoryOf(deps).serve(writing(Name, text, more)),
      held: async () => (await kept().list()).map(({ Name }) => Name),
    };
  });
  function on(node: string): (typeof servers)[number] {
    const server = servers[nodes.indexOf(node)];
    if (server === undefined) throw new Error(`${node} does not run`);
    return server;
  }
  const fail = (beginning: string, text = 'refused') =>
    void faults.set(beginning, () => Promise.reject(new Error(text)));
  return { ...state, clock, calls, faults, fail, on, router, poolOf };
}

export function writing(Name: string, text: string, more: Partial<KeeperRequest> = {}) {
  const piece = { Bytes: text.length, Data: Buffer.from(text) };
  return KeeperRequest.of({ Op: 'write', Owner: 'west', Name, ...piece, ...more });
}

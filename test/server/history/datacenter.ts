/** The `History.*` methods of one test server, with the other servers as functions. */

import { ACLToken } from '../../../src/model/acl/acl.ts';
import { OwnCall, type RpcMethod, type ServedMethod } from '../../../src/rpc/method.ts';
import type { RouterView } from '../../../src/rpc/router-view.ts';
import { historyEndpoints } from '../../../src/server/endpoints/history.ts';
import type { HistoryAccess } from '../../../src/server/history/read.ts';
import { type ServerSetup, simulatedServer } from '../../support/store/simulated-server.ts';
import { rightsOf } from './builders.ts';
import type { TestServer } from './server.ts';

interface CallOptions {
  readonly signal?: AbortSignal;
  readonly hops?: number;
}

export interface Others {
  /** What each other server does with a request. */
  readonly answers?: Readonly<Record<string, (request: never, options: CallOptions) => unknown>>;
  /** Those whose tags say that they lack the methods. */
  readonly lacking?: readonly string[];
  readonly unavailable?: readonly string[];
  /** Default: the test server. */
  readonly leader?: string | null;
}

const entryOf = (node: string) => ({
  ...{ node, datacenter: 'dc1' },
  address: { address: '10.0.0.1', port: 8300 },
});

export function accessOf({ history: own }: TestServer, others: Others = {}) {
  const { answers = {}, lacking = [], unavailable = [], leader = own.deps.node } = others;
  const calls: { node: string; method: string; request: unknown; options: CallOptions }[] = [];
  const router = (): RouterView => ({
    datacenter: 'dc1',
    datacenters: [
      {
        ...{ name: 'dc1', health: 'reachable', unavailable: unavailable.map(entryOf) },
        servers: [own.deps.node, ...Object.keys(answers), ...lacking].map(entryOf),
      },
    ],
    leader: leader === null ? null : entryOf(leader),
    leading: leader === own.deps.node,
    heardFromLeader: true,
  });
  const pool: HistoryAccess['pool'] = {
    lacks: ({ node }) => lacking.includes(node),
    async call({ node }, { name }, request, options = {}) {
      calls.push({ node, method: name, request, options: options as CallOptions });
      return (await answers[node]?.(request as never, options as CallOptions)) as never;
    },
  };
  const access: HistoryAccess = { own, router, pool, isOwnServer: ({ remote }) => remote === null };
  return { access, calls };
}

/** ACLs under which the secret of a token is the text of its policy. */
export const POLICIES_AS_SECRETS = {
  resolve: rightsOf,
  tokenOf: () => ACLToken.of({ AccessorID: 'reader' }),
};

export function depsOf(server: TestServer, setup: ServerSetup = {}) {
  const history = accessOf(server).access;
  return simulatedServer({ state: server, clock: server.clock, history, ...setup });
}

export function callerOf(methods: readonly ServedMethod[]) {
  return async <Request, Reply>(
    { name }: RpcMethod<Request, Reply>,
    request: Request,
    origin: Parameters<ServedMethod['handle']>[1] = new OwnCall(),
  ) => (await methods.find(({ method }) => method.name === name)?.handle(request, origin)) as Reply;
}

export function historyCaller(server: TestServer, setup: ServerSetup = {}) {
  return callerOf(historyEndpoints(depsOf(server, setup)));
}

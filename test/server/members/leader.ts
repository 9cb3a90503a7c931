/** The leader `east-1` of the primary `east`: its store, and stand-ins for raft, gossip and calls. */

import { DAY_MS } from '../../../src/base/time.ts';
import type { ManagedNode, NodeRecord } from '../../../src/federation/joining/node-folder.ts';
import type { Member } from '../../../src/model/cluster/member.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import type { ServerAcls } from '../../../src/server/endpoints/deps.ts';
import type { JoinDeps } from '../../../src/server/joining/host.ts';
import type { MembersCaller } from '../../../src/server/members/deps.ts';
import type { RaftServer } from '../../../src/wire/raft/servers.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { authority, inGossip, NOW_MS } from './builders.ts';
import { Stored } from './stored.ts';

type Answerer = (name: string, request: never, signal: AbortSignal) => unknown;

export class Leader extends Stored {
  readonly clock = new ManualClock(NOW_MS);
  readonly random = createSeededRandom(1);
  readonly log = createMemoryLog();
  readonly lan = new Map<string, Member>();
  raft: readonly RaftServer[] = [];
  /** The servers that refuse a ping. */
  silent: readonly string[] = [];
  rights: readonly string[] = ['operator:write', 'acl:write'];
  /** What was asked of raft, of the owners of records and of other servers, in order. */
  readonly asked: (readonly unknown[])[] = [];
  /** Answers the requests to owners and to other servers. */
  answer: Answerer = () => undefined;
  /** Runs when the leader confirms that its store is current. */
  catchUp: () => unknown = () => {};

  sees(...members: readonly Member[]): this {
    for (const member of members) this.lan.set(member.name, member);
    return this;
  }

  voters(...names: readonly string[]): this {
    this.raft = names.map((name) => ({
      id: `id-${name}`,
      address: `${name}:8300`,
      suffrage: 'voter',
    }));
    return this.sees(...names.map((name) => inGossip(name, 'server')));
  }

  /** Each line of the log as level, text and fields. */
  get logged() {
    return this.log.lines.map(({ level, text, fields }) => [level, text, fields]);
  }

  readonly ask = async (name: string, request: unknown, signal?: unknown): Promise<never> => {
    this.asked.push([name, request]);
    return this.answer(name, request as never, signal as AbortSignal) as never;
  };

  members(differences: Partial<MembersCaller> = {}): MembersCaller {
    const consensus = {
      view: () => ({ configuration: { servers: this.raft } }),
      barrier: async () => this.catchUp(),
      leadershipTransfer: () => this.ask('transfer', undefined),
      removeServer: async (id: string, options: unknown) => {
        this.asked.push(['remove', id, options]);
        this.raft = this.raft.filter((server) => server.id !== id);
      },
    };
    return {
      ...this.#common(),
      nodeId: 'id-east-1',
      role: { isPrimary: true },
      consensus: consensus as unknown as MembersCaller['consensus'],
      intentionsDefault: 'deny',
      lan: () => this.lan,
      gossipKeys: () => [Buffer.from('gossip')],
      others: () => [],
      foreign: () => [],
      mayRecord: () => true,
      token: () => 'replication',
      ping: async ({ name }) => {
        if (this.silent.includes(name)) throw new Error('connection refused');
      },
      findBan: () => undefined,
      changeMembers: this.ask,
      ...differences,
    };
  }

  joining(differences: Partial<JoinDeps> = {}, record: Partial<NodeRecord> = {}): JoinDeps {
    const consensus = {
      view: () => ({ leading: true, readyForConsistentReads: true }),
      holdsLease: () => true,
      restored: () => true,
      verifyLeader: async () => this.catchUp(),
    };
    return {
      ...this.#common(),
      consensus: consensus as unknown as JoinDeps['consensus'],
      acls: this.acls(),
      replication: () => undefined,
      datacenters: () => ['east'],
      lanMembers: () => [...this.lan.values()],
      inviting: {
        node: managedNode(record),
        gossipKey: () => 'gossip',
        replicationToken: () => 'replication',
      },
      ...differences,
    };
  }

  acls(differences: Partial<ServerAcls> = {}): ServerAcls {
    return {
      tokenOf: (secret: string) => this.allTokens.find((one) => one.SecretID === secret) ?? null,
      resolve: () => ({ allows: (right: string) => this.rights.includes(right) }),
      usesStoredTokens: () => true,
      ...differences,
    } as unknown as ServerAcls;
  }

  /** Lets the timers run that are due at once, as a consistent read needs. */
  async settle<Result>(work: Result | Promise<Result>): Promise<Result> {
    const [result] = await Promise.all([work, this.clock.advance(0)]);
    return result;
  }

  #common() {
    const { store, raftApply, clock, random, log } = this;
    const rpc: RpcCaller = { call: ({ name }, request, by) => this.ask(name, request, by) };
    return { datacenter: 'east', store, raftApply, clock, random, log, rpc };
  }
}

/** Makes the datacenter a secondary of `primary`. */
export function secondaryOf(primary: string): Partial<JoinDeps> {
  return { replication: (() => ({ primary })) as JoinDeps['replication'] };
}

/** The directory of `east-1`. */
export function managedNode(fields: Partial<NodeRecord> = {}, files: object = {}): ManagedNode {
  const record = {
    ...{ datacenter: 'east', node: 'east-1', invitation: '', founding: false },
    ...{ wanAddress: '10.9.0.1:8443', primary: 'east', primaryGateways: [] },
    ...{ certificateLifeMs: DAY_MS, endorsement: 'endorsement' },
    ...fields,
  };
  const texts: Record<string, string> = { trusted: 'trusted CAs', gatewayToken: 'gateway\n' };
  const usual = {
    read: async (file: string) => texts[file],
    path: (file: string) => `/data/${file}`,
    authority: async () => authority('east'),
  };
  return { record, files: { ...usual, ...files }, secrets: {} } as unknown as ManagedNode;
}

/** The message with which the work fails; empty if it succeeds. */
export function failureOf(work: unknown): Promise<string> {
  return Promise.resolve(work).then(
    () => '',
    (error: Error) => error.message,
  );
}

/**
 * Whole agents with ACLs in a simulated world: leader, follower and client agent of the primary
 * `dc1`, and the server of the secondary `dc2`, which copies its tokens.
 */

import type { RunningAgent } from '../../../actors/assembly/start.ts';
import { createMemoryLog, type MemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import { startSimulatedAgent } from '../agents/simulated-agent.ts';
import { type Answered, answerOf, type RequestOptions, ROOT } from './acl-agent.ts';

const SERVER = 'server = true';
const JOINS = 'retry_join = ["10.0.0.1"]';
const MEMBERS = {
  leader: [
    '10.0.0.1',
    `${SERVER}\nbootstrap = true\nacl { tokens { initial_management = "${ROOT}" } }`,
  ],
  follower: ['10.0.0.2', `${SERVER}\n${JOINS}`],
  client: ['10.0.0.3', JOINS],
  secondary: [
    '10.0.1.1',
    `${SERVER}\nbootstrap = true\ndatacenter = "dc2"\nretry_join_wan = ["10.0.0.1"]
     acl { enable_token_replication = true, tokens { replication = "${ROOT}" } }`,
  ],
} as const;

export type Member = keyof typeof MEMBERS;

export interface TestToken {
  readonly AccessorID: string;
  readonly SecretID: string;
  readonly policy: string;
}

export interface AclCluster {
  readonly simulation: Simulation;
  readonly agents: Readonly<Record<Member, RunningAgent>>;
  readonly logs: Readonly<Record<Member, MemoryLog>>;
  /** `line` is method and target, as in `GET /v1/kv/a`. Does not run the simulation. */
  send(at: Member, line: string, asked?: RequestOptions): Promise<Answered>;
  ask(at: Member, line: string, asked?: RequestOptions): Promise<Answered>;
  /** Asks with all rights; throws unless the answer is 200. Returns the JSON. */
  root<T = unknown>(line: string, body?: unknown, at?: Member): Promise<T>;
  /** Creates a token with a policy of its own. */
  token(rules: string, at?: Member): Promise<TestToken>;
  stop(): Promise<void>;
}

export async function startAclCluster(more = ''): Promise<AclCluster> {
  const simulation = createSimulation({ seed: 1 });
  const agents = {} as Record<Member, RunningAgent>;
  const logs = {} as Record<Member, MemoryLog>;
  for (const name of Object.keys(MEMBERS) as Member[]) {
    const [address, own] = MEMBERS[name];
    const common = `
      node_name = "${name}"
      data_dir = "/data"
      bind_addr = "${address}"
      primary_datacenter = "dc1"
      ports { http = -1, dns = -1 }
      connect { enabled = true }
      acl { enabled = true, default_policy = "deny", tokens { agent = "${ROOT}" } }`;
    const { world } = simulation.host({ name, addresses: [address] });
    logs[name] = createMemoryLog();
    agents[name] = await simulation.settle(
      startSimulatedAgent(world, logs[name], [common, own, more]),
    );
    await simulation.run(5_000);
  }
  await simulation.run(15_000);
  const send: AclCluster['send'] = (at, line, asked = {}) => {
    const [method = '', target = ''] = line.split(' ');
    return answerOf(agents[at], method, target, asked);
  };
  const ask: AclCluster['ask'] = (...all) => simulation.settle(send(...all));
  async function root<T>(line: string, body?: unknown, at: Member = 'leader'): Promise<T> {
    const { status, text } = await ask(at, line, { token: ROOT, body });
    if (status !== 200) throw new Error(`${line}: ${status} ${text}`);
    return JSON.parse(text || 'null') as T;
  }
  let policies = 0;
  return {
    ...{ simulation, agents, logs, send, ask, root },
    async token(Rules, at) {
      policies += 1;
      const Name = `policy-${policies}`;
      const { ID } = await root<{ ID: string }>('PUT /v1/acl/policy', { Name, Rules }, at);
      const made = await root<TestToken>('PUT /v1/acl/token', { Policies: [{ ID }] }, at);
      return { ...made, policy: ID };
    },
    async stop() {
      await simulation.settle(Promise.all(Object.values(agents).map((one) => one.root.shutdown())));
    },
  };
}

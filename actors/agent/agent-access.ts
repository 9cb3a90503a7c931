/**
 * What the HTTP API needs to know of its agent, taken from the latest views and the gossip pools.
 */

import type { Post } from '../../machines/routes.ts';
import type { EventLog } from '../../src/agent/event-log.ts';
import { hostFacts, readFactTexts } from '../../src/agent/host-report.ts';
import type { AgentAccess, FiredEvent, SeenEvent } from '../../src/api/http/agent-access.ts';
import { joinedErrors } from '../../src/base/errors/joined.ts';
import { toError } from '../../src/base/errors/text.ts';
import { ABSENT } from '../../src/model/absence.ts';
import { EventFireRequest } from '../../src/model/cluster/event.ts';
import type { Member, MembersView, PoolKind } from '../../src/model/cluster/member.ts';
import { randomUuid } from '../../src/model/uuid.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { INTERNAL_EVENT_FIRE } from '../../src/rpc/methods/internal.ts';
import { encodeConsulEvent } from '../../src/wire/gossip/consul-event.ts';
import { guardedDisk } from '../../src/world/guarded-disk.ts';
import type { LogReader } from '../../src/world/log/tap.ts';
import type { DiskSpace } from '../../src/world/world.ts';
import type { AgentBase, Foundation } from '../assembly/foundation.ts';
import { agentSelf, type PoolsFigures, type SelfSources } from './agent-self.ts';
import { RELOAD_TIMEOUT_MS } from './reload.ts';

const JOIN_TIMEOUT_MS = 60_000;
const FORCE_LEAVE_TIMEOUT_MS = 10_000;
const FIGURES_TIMEOUT_MS = 10_000;

export interface AgentFactsDeps {
  readonly base: AgentBase;
  readonly rpc: RpcCaller;
  readonly events: EventLog<SeenEvent>;
  readonly self: SelfSources;
  /** Follows the agent's log. Returns a function that stops it. */
  readonly onLog: (reader: LogReader) => () => void;
  /** Leaves the pools; resolves when the leave has finished. */
  readonly leave: () => Promise<void>;
}

export function createAgentAccess(deps: AgentFactsDeps): AgentAccess {
  const { base, events } = deps;
  const post = base.bus.postFor('agent');
  return {
    domains: [base.plan.domain, ...(base.plan.altDomain ? [base.plan.altDomain] : [])].map(
      (domain) => `${domain}.`,
    ),
    own: { datacenter: base.plan.datacenter, node: base.plan.node.name, segment: '' },
    role: base.plan.role,
    defaultToken: () => base.tokens.secret('default'),
    self: async () =>
      agentSelf(
        base,
        deps.self,
        base.views.reloadedMeta ?? base.plan.node.meta,
        await figuresOf(base, post),
      ),
    host: async () =>
      hostFacts(base.world.clock.now(), await spaceOf(base), await readFactTexts(base.world.disk)),
    onLog: deps.onLog,
    members: (pool) => membersOf(pool === 'lan' ? base.views.lan : base.views.wan),
    join: (pool, addresses) => join(base, post, pool, addresses),
    leave: deps.leave,
    forceLeave: (node, how, pools) => forceLeave(base, post, node, how, pools),
    reload: async () => {
      const question = { type: 'configuration.reload' } as const;
      await base.bus.postFor('http').ask('reload', question, { timeoutMs: RELOAD_TIMEOUT_MS });
    },
    events: () => events.events,
    onEvent: (seen) => events.onNext(seen),
    fireEvent: (datacenter, event, token) => fireEvent(deps, datacenter, event, token),
  };
}

async function figuresOf({ plan }: Foundation, post: Post<'agent'>): Promise<PoolsFigures> {
  const question = { type: 'figures.read' } as const;
  const limit = { timeoutMs: FIGURES_TIMEOUT_MS };
  const lan = await post.ask('gossip.lan', question, limit);
  if (plan.role === 'client' || plan.ports.serfWan === null) return { lan };
  return { lan, wan: await post.ask('gossip.wan', question, limit) };
}

/** Disk space of the file system that holds the agent's data. */
async function spaceOf({ plan, world }: Foundation): Promise<DiskSpace | Error> {
  try {
    return await guardedDisk(world, 'free space', 'brief').space(plan.dataDir ?? '/');
  } catch (error) {
    return toError(error);
  }
}

function membersOf(view: MembersView | undefined): readonly Member[] {
  return view === undefined ? [] : [...view.members.values()];
}

async function join(
  base: Foundation,
  post: Post<'agent'>,
  pool: PoolKind,
  addresses: readonly string[],
): Promise<void> {
  if (pool === 'wan') {
    if (base.plan.role === 'client') throw new Error('Must be a server to join WAN cluster');
    if (base.plan.connect.meshGatewayWanFederation) {
      throw new Error('WAN join is disabled when wan federation via mesh gateways is enabled');
    }
  }
  const question = { type: 'members.join', addresses, oldEvents: 'ignore' } as const;
  const limit = { timeoutMs: JOIN_TIMEOUT_MS };
  const outcome =
    pool === 'lan'
      ? await post.ask('gossip.lan', question, limit)
      : await post.ask('gossip.wan', question, limit);
  if (outcome.joined === 0) throw new Error(joinedErrors(outcome.errors));
}

/** As in Consul: the LAN member with this name, and its WAN member in the local datacenter. */
async function forceLeave(
  base: Foundation,
  post: Post<'agent'>,
  node: string,
  how: 'leave' | 'prune',
  pools: 'both' | 'wan',
): Promise<void> {
  const limit = { timeoutMs: FORCE_LEAVE_TIMEOUT_MS };
  const prune = how === 'prune';
  const lanKnown = pools === 'both' && (base.views.lan?.members.has(node) ?? false);
  const wanName = node.includes('.') ? node : `${node}.${base.plan.datacenter}`;
  const wanKnown = base.views.wan?.members.has(wanName) ?? false;
  if (!lanKnown && !wanKnown) throw new Error(`agent: ${ABSENT.member} '${node}'`);
  if (lanKnown) {
    await post.ask('gossip.lan', { type: 'members.force-leave', name: node, prune }, limit);
  }
  if (wanKnown) {
    await post.ask('gossip.wan', { type: 'members.force-leave', name: wanName, prune }, limit);
  }
}

async function fireEvent(
  deps: AgentFactsDeps,
  datacenter: string,
  event: FiredEvent,
  token: string,
): Promise<string> {
  const id = randomUuid(deps.base.world.random);
  const payload = encodeConsulEvent({
    id,
    name: event.name,
    payload: event.payload ?? new Uint8Array(),
    nodeFilter: event.nodeFilter,
    serviceFilter: event.serviceFilter,
    tagFilter: event.tagFilter,
  });
  await deps.rpc.call(
    INTERNAL_EVENT_FIRE,
    EventFireRequest.of({
      Datacenter: datacenter,
      Name: event.name,
      Payload: payload,
      Token: token,
      AllowStale: true,
    }),
  );
  return id;
}

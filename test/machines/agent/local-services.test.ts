/** Goal: the agent's services reach the catalog, whichever requests fail. */

import { describe, expect, it } from 'vitest';
import { createActor } from 'xstate';
import type {
  LocalServicesContext,
  LocalServicesEvent,
  LocalServicesInput,
} from '../../../machines/agent/local-services.steps.ts';
import {
  localServicesMachine,
  SERVER_UP_SPREAD_PER_NODE_MS,
  syncScale,
} from '../../../machines/agent/local-services.ts';
import { checkRegistrationInput } from '../../../src/agent/local/bodies.ts';
import { effectiveService } from '../../../src/agent/local/central-settings.ts';
import { checkDefinition } from '../../../src/agent/local/check-rules.ts';
import {
  type CentralSettings,
  type CheckDefinition,
  type CheckSettings,
  EMPTY_LOCAL_VIEW,
  type LocalCheck,
  type LocalService,
  type LocalView,
  NO_FILE_DEFINITIONS,
} from '../../../src/agent/local/definitions.ts';
import { isDirty, localView } from '../../../src/agent/local/state.ts';
import type { CatalogIdentity, SyncWrite } from '../../../src/agent/local/sync.ts';
import { pendingWrites } from '../../../src/agent/local/sync.ts';
import { Node, NodeService, RegisterRequest } from '../../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import type { Member, MembersView } from '../../../src/model/cluster/member.ts';
import { reloaded } from '../../support/agents/reloaded.ts';
import { MEMBER_VERSIONS } from '../../support/gossip/member-versions.ts';
import { did } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';
import { UNHEARD } from '../../support/replies.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const FACTS: CatalogIdentity = {
  datacenter: 'dc1',
  id: 'id',
  name: 'n1',
  address: '10.0.0.1',
  taggedAddresses: { lan: '10.0.0.1' },
  meta: {},
};
const CHECKS: CheckSettings = {
  scripts: { file: true, client: true },
  outputBytesMax: 4096,
  outputs: 'keep',
  outputWaitMs: 300_000,
};
const BEGINNING: LocalServicesInput = {
  facts: FACTS,
  restored: EMPTY_LOCAL_VIEW,
  fed: [],
  defined: NO_FILE_DEFINITIONS,
  sidecarPorts: null,
  exposedPorts: null,
  checks: CHECKS,
};
const SYNCED_NODE = Node.of({
  ID: 'id',
  Node: 'n1',
  Address: '10.0.0.1',
  TaggedAddresses: { lan: '10.0.0.1' },
});
const EMPTY_COPY = { node: SYNCED_NODE, services: [], checks: [] };

function service(id: string, port = 1): LocalService {
  const row = NodeService.of({ ID: id, Service: id, Port: port });
  const weighted = { ...row, Weights: { Passing: 1, Warning: 1 } };
  return { service: weighted, token: '', origin: 'client' };
}

function ttlCheck(id: string, serviceId = ''): CheckDefinition {
  const described = { ...checkRegistrationInput.zero(), Name: id, TTL: 10e9 };
  return checkDefinition(described, { id, name: id, serviceId, token: '', origin: 'client' });
}

const CENTRAL: CentralSettings = {
  ProxyConfig: { protocol: 'http' },
  MeshGateway: { Mode: '' },
  Expose: { Checks: false, Paths: null },
  UpstreamIDConfigs: null,
};

const RELOADED = reloaded();
/** It has a check under the ID that clients use too, so the model gains few situations. */
const RELOADED_CHECK = reloaded({
  checks: [{ ...checkRegistrationInput.zero(), Name: 'ttl', TTL: 10e9 }],
});
/** The service of this check is not defined. */
const RELOADED_ORPHAN = reloaded({
  checks: [{ ...checkRegistrationInput.zero(), Name: 'orphan', ServiceID: 'nope', TTL: 10e9 }],
});

const reply = UNHEARD;

function members(kind: 'join' | 'failed', role: string): MembersView {
  const member: Member = {
    name: 's1',
    address: '10.0.0.2',
    port: 8301,
    tags: { role, dc: 'dc1' },
    status: 'alive',
    versions: MEMBER_VERSIONS,
  };
  return {
    pool: 'lan',
    self: 'n1',
    version: 1,
    members: new Map([['s1', member]]),
    changes: [{ kind, member }],
  };
}

const REGISTER = {
  type: 'local-service.register',
  registration: { service: service('web'), checks: [ttlCheck('ttl', 'web')], sidecar: null },
  others: 'replace',
  reply,
} as const;
/** Its sidecar has no port, and no port is free. */
const REGISTER_WITH_SIDECAR: LocalServicesEvent = {
  ...REGISTER,
  registration: {
    service: service('api'),
    checks: [],
    sidecar: { service: service('api-sidecar-proxy', 0), checks: null },
  },
};
const JUDGED = { type: 'local-proxy.judged', id: 'web', problem: 'refused' } as const;
const FEED = {
  type: 'local-check.feed',
  id: 'ttl',
  status: 'passing',
  output: 'ok',
  reply,
} as const;

const FULL = { cause: 'store full', text: 'no room' } as const;

it('reaches every state and transition', () => {
  modelTest(localServicesMachine, {
    inputs: [BEGINNING],
    key: ({ state, revision, tried, fullSync, waiters }: LocalServicesContext) => [
      [...state.services.values()].map((entry) => entry.sync),
      [...state.checks.values()].map((entry) => [entry.sync, entry.local?.check.Status]),
      state.nodeSynced,
      revision !== tried,
      fullSync,
      // Only a reload without a registration before it can wait for the definitions of files.
      state.services.size === 0 && waiters.length > 0,
    ],
    situationsMax: 4000,
    events: ({ context }) => {
      const { state, facts } = context as LocalServicesContext;
      const written: readonly SyncWrite[] = pendingWrites(state, facts);
      const events: LocalServicesEvent[] = [
        REGISTER,
        REGISTER_WITH_SIDECAR,
        { type: 'local-service.deregister', id: 'web', reply },
        RELOADED,
        RELOADED_CHECK,
        RELOADED_ORPHAN,
        { ...RELOADED, type: 'configuration.proposed' },
        { ...RELOADED_ORPHAN, type: 'configuration.proposed' },
        { type: 'local-check.register', definition: ttlCheck('ttl', 'web'), reply },
        { type: 'local-check.register', definition: ttlCheck('x', 'nope'), reply },
        { type: 'local-check.deregister', id: 'ttl', reply },
        FEED,
        { ...FEED, id: 'nope' },
        JUDGED,
        {
          type: 'checks.resulted',
          results: [{ id: 'ttl', status: 'critical', output: 'x' }],
          reply,
        },
        { type: 'central.changed', id: 'web', settings: CENTRAL },
        { type: 'alias.judged', id: 'ttl', verdict: { service: 'db', mayRead: true } },
        { type: 'service.doomed', id: 'web' },
        { type: 'outputs.due' },
        { type: 'definitions.confirm', reply },
        { type: 'verdict.overdue' },
        { type: 'full-sync.due' },
        { type: 'early-sync.due' },
        { type: 'tokens.changed' },
        { type: 'lan-members.changed', view: members('join', 'consul') },
        { type: 'lan-members.changed', view: members('failed', 'node') },
        { type: 'leader.reported', node: 's1' },
        { type: 'remote.read', copy: EMPTY_COPY },
        { type: 'remote.failed', error: new Error('No known Consul servers') },
        { type: 'writes.done', written, error: null },
        {
          type: 'writes.done',
          written: written.map((one) => ({ ...one, refusal: FULL })),
          error: null,
        },
        { type: 'writes.done', written: [], error: new Error('No cluster leader') },
      ];
      return events;
    },
    invariant: (step) => {
      const { before, snapshot, event, effects } = step;
      // Each request is answered once, and one that is refused changes nothing.
      const answers = effects.filter(({ type }) => /^(answer|refuse|commit|commitFed)$/.test(type));
      const concluded = effects
        .filter(({ type }) => type === 'conclude')
        .flatMap(({ params }) => {
          const { accepted, refused } = params as NonNullable<LocalServicesContext['verdicts']>;
          return [...accepted, ...refused];
        });
      const waiting = snapshot.context.waiters.length - before.context.waiters.length;
      expect(answers.length + concluded.length + waiting).toBe('reply' in event ? 1 : 0);
      // Nobody waits for a call that is not under way.
      if (snapshot.matches('idle')) expect(snapshot.context.waiters).toEqual([]);
      if (did(step, 'refuse')) expect(snapshot.context.state).toBe(before.context.state);
      // A registration is on disk before its caller learns of the success.
      if (/register$/.test(event.type)) expect(did(step, 'answer')).toBe(false);
      // Two writes at once could reach the catalog in the wrong order.
      if (before.matches('writing') && did(step, 'write')) expect(event.type).toBe('writes.done');
    },
  });
});

/** Runs the machine as an actor without a world, and records its effects. */
function start() {
  const writes: (readonly SyncWrite[])[] = [];
  const armed: { afterMs: number; spreadMs: number }[] = [];
  const early: typeof armed = [];
  let reads = 0;
  const actor = createActor(
    localServicesMachine.provide({
      actions: {
        readRemote: () => {
          reads += 1;
        },
        write: (_, params) => {
          writes.push(params.writes);
        },
        armFullSync: (_, params) => {
          armed.push(params);
        },
        armEarlySync: (_, params) => {
          early.push(params);
        },
      },
    }),
    {
      clock: new ManualClock(),
      input: BEGINNING,
    },
  );
  actor.start();
  return { actor, writes, armed, early, reads: () => reads };
}

describe('anti-entropy', () => {
  it('compares at once, then writes what differs and removes what the agent does not have', () => {
    const { actor, writes, reads } = start();
    expect(reads()).toBe(1);
    actor.send(REGISTER);
    const ghost = NodeService.of({ ID: 'ghost', Service: 'ghost' });
    const consul = NodeService.of({ ID: 'consul', Service: 'consul' });
    const serf = HealthCheck.of({ Node: 'n1', CheckID: 'serfHealth' });
    actor.send({
      type: 'remote.read',
      copy: { node: null, services: [ghost, consul], checks: [serf] },
    });
    const [first] = writes;
    expect(first?.map((write) => write.kind)).toEqual([
      'register',
      'register',
      'deregister service',
    ]);
    expect(first?.[0]?.request).toMatchObject({ Node: 'n1', SkipNodeUpdate: false, Service: null });
    expect(first?.[1]?.request).toMatchObject({
      SkipNodeUpdate: true,
      Service: { ID: 'web' },
      Check: { CheckID: 'ttl', Status: 'critical' },
    });
    expect(first?.[2]?.request).toMatchObject({ ServiceID: 'ghost' });
    actor.send({ type: 'writes.done', written: first ?? [], error: null });
    expect(isDirty(actor.getSnapshot().context.state)).toBe(false);
    expect(actor.getSnapshot().value).toBe('idle');
  });

  it('writes a change that arrived during a write right after it', () => {
    const { actor, writes } = start();
    actor.send({ type: 'remote.read', copy: EMPTY_COPY });
    actor.send({ type: 'writes.done', written: [], error: null });
    actor.send(REGISTER);
    actor.send(FEED);
    actor.send({ type: 'writes.done', written: writes[1] ?? [], error: null });
    expect(writes[2]?.map((write) => write.request)).toMatchObject([
      { Check: { CheckID: 'ttl', Status: 'passing' } },
    ]);
  });

  it("writes the node's metadata again if a reload has changed them during their write", () => {
    const { actor, writes } = start();
    actor.send({ type: 'remote.read', copy: { ...EMPTY_COPY, node: null } });
    actor.send(RELOADED);
    actor.send({ type: 'writes.done', written: writes[0] ?? [], error: null });
    expect(writes[1]?.[0]?.request).toMatchObject({ NodeMeta: { 'consul-network-segment': '' } });
  });

  it('writes a change even if a stale copy of the catalog equals it', () => {
    const { actor, writes } = start();
    actor.send(REGISTER);
    actor.send(FEED);
    actor.send({ type: 'remote.read', copy: EMPTY_COPY });
    actor.send({ type: 'writes.done', written: writes[0] ?? [], error: null });
    const { checks } = localView(actor.getSnapshot().context.state);
    const passing = checks.get('ttl')?.check ?? HealthCheck.of({});
    actor.send({ ...FEED, status: 'critical' });
    actor.send({ type: 'writes.done', written: writes[1] ?? [], error: null });
    // In the catalog the check is critical now; the server that answers has not applied that yet.
    actor.send({ type: 'full-sync.due' });
    actor.send(FEED);
    const { service: web } = service('web');
    actor.send({
      type: 'remote.read',
      copy: { node: SYNCED_NODE, services: [web], checks: [passing] },
    });
    expect(writes[2]?.map((write) => write.request)).toMatchObject([
      { Check: { CheckID: 'ttl', Status: 'passing' } },
    ]);
  });

  it('does not retry at once after an error: it waits for a change or the next comparison', () => {
    const { actor, writes, armed } = start();
    actor.send({ type: 'remote.read', copy: EMPTY_COPY });
    actor.send({ type: 'writes.done', written: [], error: null });
    expect(armed).toEqual([{ afterMs: 60_000, spreadMs: 60_000 }]);
    actor.send(REGISTER);
    actor.send({ type: 'writes.done', written: [], error: new Error('No cluster leader') });
    expect(writes).toHaveLength(2);
    actor.send({ type: 'full-sync.due' });
    expect(actor.getSnapshot().value).toBe('comparing');
    actor.send({ type: 'remote.failed', error: new Error('No cluster leader') });
    expect(armed.at(-1)).toEqual({ afterMs: 15_000, spreadMs: 15_000 });
  });

  it('writes a proxy again when central settings change it, and keeps them after that', () => {
    const { actor, writes } = start();
    actor.send(REGISTER);
    actor.send({ type: 'remote.read', copy: EMPTY_COPY });
    actor.send({ type: 'writes.done', written: writes[0] ?? [], error: null });
    actor.send({ type: 'central.changed', id: 'web', settings: CENTRAL });
    const shown = { ID: 'web', Proxy: { Config: { protocol: 'http' } } };
    expect(writes[1]?.map((write) => write.request)).toMatchObject([{ Service: shown }]);
    actor.send({ type: 'writes.done', written: writes[1] ?? [], error: null });
    actor.send({ type: 'central.changed', id: 'web', settings: { ...CENTRAL } });
    expect(writes).toHaveLength(2);
    actor.send(REGISTER);
    const web = localView(actor.getSnapshot().context.state).services.get('web');
    expect(web && effectiveService(web)).toMatchObject(shown);
  });

  it('delays a changed output of a check while its status is the same', () => {
    const { actor, writes } = start();
    actor.send(REGISTER);
    actor.send({ type: 'remote.read', copy: EMPTY_COPY });
    actor.send({ type: 'writes.done', written: writes[0] ?? [], error: null });
    actor.send({ ...FEED, status: 'critical', output: 'still bad' });
    expect(actor.getSnapshot().value).toBe('idle');
    actor.send({ type: 'outputs.due' });
    expect(writes.at(-1)?.[0]?.request).toMatchObject({ Check: { Output: 'still bad' } });
  });

  it('compares soon after a server joins or becomes the leader', () => {
    const { actor, early } = start();
    actor.send({ type: 'lan-members.changed', view: members('join', 'consul') });
    actor.send({ type: 'lan-members.changed', view: members('failed', 'consul') });
    actor.send({ type: 'leader.reported', node: 's1' });
    const soon = { afterMs: 0, spreadMs: SERVER_UP_SPREAD_PER_NODE_MS };
    expect(early).toEqual([soon, soon]);
  });

  it('compares again for a leader that was announced during a comparison', () => {
    const { actor, armed, early, reads } = start();
    actor.send({ type: 'leader.reported', node: 's1' });
    actor.send({ type: 'remote.read', copy: EMPTY_COPY });
    actor.send({ type: 'writes.done', written: [], error: null });
    expect([early.length, armed.length, reads()]).toEqual([1, 1, 1]);
    actor.send({ type: 'early-sync.due' });
    expect(reads()).toBe(2);
  });

  it('writes all its services if the catalog has them under a former node ID', () => {
    const { actor, writes } = start();
    actor.send(REGISTER);
    actor.send({ type: 'remote.read', copy: EMPTY_COPY });
    actor.send({ type: 'writes.done', written: writes[0] ?? [], error: null });
    const { Service, Check } = RegisterRequest.of({ ...writes[0]?.[0]?.request });
    const rows = { services: Service ? [Service] : [], checks: Check ? [Check] : [] };
    const writtenFor = (ID: string) => {
      actor.send({ type: 'full-sync.due' });
      actor.send({ type: 'remote.read', copy: { node: { ...SYNCED_NODE, ID }, ...rows } });
      const last = writes.at(-1) ?? [];
      actor.send({ type: 'writes.done', written: last, error: null });
      return last.map((write) => write.kind === 'register' && (write.service?.id ?? 'node'));
    };
    expect([writtenFor('id'), writtenFor('former')]).toEqual([[], ['node', 'web']]);
  });

  it('spreads these comparisons over more time in larger pools', () => {
    const { actor, early } = start();
    const view = members('join', 'consul');
    const [node] = view.members.values();
    const many = Array.from({ length: 100 }, (_, n) => [`n${n}`, node] as const);
    const pool = { ...view, members: new Map(many) } as typeof view;
    actor.send({ type: 'lan-members.changed', view: pool });
    expect(early).toEqual([{ afterMs: 0, spreadMs: 100 * SERVER_UP_SPREAD_PER_NODE_MS }]);
  });

  it('compares less often in large pools', () => {
    expect([1, 128, 129, 256, 257, 4096].map(syncScale)).toEqual([1, 1, 2, 2, 3, 6]);
  });
});

describe('across restarts', () => {
  it('stores the update of a TTL check before the response is sent', () => {
    const kept: LocalCheck[] = [];
    const commitFed = (_: unknown, { check }: { readonly check: LocalCheck }) => {
      kept.push(check);
    };
    const actor = createActor(localServicesMachine.provide({ actions: { commitFed } }), {
      clock: new ManualClock(),
      input: BEGINNING,
    });
    actor.start();
    actor.send(REGISTER);
    actor.send(FEED);
    expect(kept.map(({ check }) => [check.CheckID, check.Status, check.Output])).toEqual([
      ['ttl', 'passing', 'ok'],
    ]);
  });

  it('deletes the stored copy of a service that was removed because it stayed critical', () => {
    const kept: LocalView[] = [];
    const keep = (_: unknown, { view }: { readonly view: LocalView }) => {
      kept.push(view);
    };
    const actor = createActor(localServicesMachine.provide({ actions: { keep } }), {
      clock: new ManualClock(),
      input: BEGINNING,
    });
    actor.start();
    actor.send(REGISTER);
    actor.send({ type: 'service.doomed', id: 'web' });
    expect(kept.map(({ services, checks }) => [services.size, checks.size])).toEqual([[0, 0]]);
  });
});

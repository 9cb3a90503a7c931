/** The store of a datacenter `east` with a real certificate authority, without any agent. */

import { X509Certificate } from 'node:crypto';
import { DAY_MS } from '../../../src/base/time.ts';
import { createAuthority, signAgent } from '../../../src/federation/joining/authority.ts';
import { certificateRefusal } from '../../../src/federation/members/check.ts';
import { writeExpelling } from '../../../src/federation/members/expelling.ts';
import { passesFor } from '../../../src/federation/members/passes.ts';
import {
  expulsionsIn,
  keyOf,
  memberWithKey,
  writeExpulsion,
  writeMember,
} from '../../../src/federation/members/records.ts';
import { Expulsion } from '../../../src/model/federation/membership.ts';
import { storeAuthority } from '../../../src/server/joining/records.ts';
import type { MembersDeps } from '../../../src/server/members/deps.ts';
import { advanceExpulsion } from '../../../src/server/members/expel-steps.ts';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { committingTo } from '../store/simulated-server.ts';
import { StoreHarness } from '../store/store-harness.ts';

type Role = 'server' | 'client';

export class MemberRecord {
  readonly simulation = createSimulation({ seed: 1 });
  readonly world = this.simulation.host({ name: 'east', addresses: [] }).world;
  readonly state = new StoreHarness();
  readonly raftApply = committingTo(this.state);
  readonly #making = { random: this.world.random, nowMs: this.world.clock.now() };
  #expelled = 0;
  authority = createAuthority('east', this.#making);
  readonly deps = {
    datacenter: 'east',
    store: this.state.store,
    raftApply: this.raftApply,
    clock: this.world.clock,
    random: this.world.random,
    log: silentLog,
    consensus: { barrier: async () => {}, view: () => ({ configuration: { servers: [] } }) },
    lan: () => new Map(),
    gossipKeys: () => [],
    foreign: () => [],
    findBan: (der: Uint8Array) => this.refusal(der),
  } as unknown as MembersDeps;

  static async found(): Promise<MemberRecord> {
    const record = new MemberRecord();
    await storeAuthority(record.raftApply, 'agent-ca', record.authority);
    return record;
  }

  replaceAuthority(): Promise<void> {
    this.authority = createAuthority('east', this.#making, 2);
    return storeAuthority(this.raftApply, 'agent-ca', this.authority);
  }

  key() {
    return createKey(this.world.random);
  }

  /** As anybody can who has the key of the authority. */
  sign(node: string, role: Role, spki: Buffer, passes: readonly string[] = []): string {
    const subject = { datacenter: 'east', node, role, spki, passes };
    return signAgent(subject, DAY_MS, this.authority, this.#making);
  }

  async admit(name: string, role: Role) {
    const { spki, pem: keyPem } = this.key();
    const member = { name, role, spki: spki.toString('base64'), sinceMs: 0 };
    await writeMember(this.raftApply, member);
    const certPem = this.sign(name, role, spki, passesFor(this.state.view, spki));
    return { spki, keyPem, certPem, digest: keyOf(member) };
  }

  /** Records the expulsion of a server, and lets the leader seal it. */
  async expel(Key = 'unknown'): Promise<void> {
    this.#expelled += 1;
    const numbered = { ID: `${this.#expelled}`, AtMs: this.#expelled, Node: 'gone' };
    const expulsion = Expulsion.of({ ...numbered, Datacenter: 'east', Role: 'server', Key });
    await writeExpulsion(this.raftApply, expulsion);
    await writeExpelling(this.raftApply, { expulsion, phase: 'sealing' });
    const attempt = { id: expulsion.ID, last: false, waiting: '' };
    await advanceExpulsion(this.deps, { ...attempt, phase: 'sealing', next: 'spreading' });
    await writeExpelling(this.raftApply, { expulsion, phase: 'done' });
  }

  refusal(certificate: string | Uint8Array): string | undefined {
    const { view } = this.state;
    return certificateRefusal(new X509Certificate(certificate), {
      expulsions: expulsionsIn(view),
      trusted: [this.authority.certPem],
      ofMesh: [],
      isClient: (spki) => memberWithKey(view, spki)?.role === 'client',
    });
  }
}

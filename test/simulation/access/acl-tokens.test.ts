/**
 * Goal: under all faults of three servers, no write is accepted with a token that did not exist at
 * any moment of the request, and no write is rejected if its token existed during the whole
 * request.
 */

import { expect, test } from 'vitest';
import { silentLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf, ROOT } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const ADDRESSES = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const STEPS = 120;
const RULES = 'key_prefix "" { policy = "write" }';

const config = (address: string): string => `
  server = true
  bootstrap_expect = 3
  retry_join = ${JSON.stringify(ADDRESSES)}
  retry_interval = "1s"
  node_name = "n${address.at(-1)}"
  data_dir = "/data"
  bind_addr = "${address}"
  performance { raft_multiplier = 1 }
  ports { http = -1, dns = -1, serf_wan = -1 }
  acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}" } }
`;

/**
 * An acknowledged change took effect between call and answer; any other may take effect at any
 * later time.
 */
interface Change {
  readonly beganMs: number;
  endedMs: number;
}

interface Life {
  readonly secret: string;
  readonly accessor: string;
  readonly made: Change;
  ended?: Change;
}

interface Use {
  readonly life: Life;
  readonly beganMs: number;
  readonly endedMs: number;
  readonly status: number;
}

/**
 * The uses of a token that no order of its changes explains. A creation that a partition holds up
 * may take effect after the deletion, which has then found nothing: such a token stays.
 */
function wrongUses(life: Life, all: readonly Use[]): readonly Use[] {
  const { made, ended } = life;
  const uses = all.filter((use) => use.life === life);
  const accepted = uses.filter(({ status }) => status === 200);
  const existsByMs = Math.min(made.endedMs, ...accepted.map(({ endedMs }) => endedMs));
  const wrongUntil = (end: Change): readonly Use[] =>
    uses.filter(({ beganMs, endedMs, status }) => {
      if (status === 200) return endedMs < made.beganMs || beganMs > end.endedMs;
      return status === 403 && beganMs > existsByMs && endedMs < end.beganMs;
    });
  const wrongIfKept = wrongUntil({ beganMs: Infinity, endedMs: Infinity });
  if (ended === undefined) return wrongIfKept;
  const mayBeOvertaken = existsByMs > ended.beganMs;
  return mayBeOvertaken && wrongIfKept.length === 0 ? [] : wrongUntil(ended);
}

/** With this seed, a deletion overtakes a creation. */
const OVERTAKING_SEED = 8529324;

test.each(seeds([1, 2, 3, OVERTAKING_SEED]))(
  'seed %i',
  async (seed) => {
    const simulation = createSimulation({ seed });
    const { random, network } = simulation;
    const hosts = ADDRESSES.map((address) =>
      simulation.host({ name: `h${address.at(-1)}`, addresses: [address] }),
    );
    const agents = await simulation.settle(
      Promise.all(
        hosts.map(({ world }, at) =>
          startSimulatedAgent(world, silentLog, [config(ADDRESSES[at] ?? '')]),
        ),
      ),
    );
    await simulation.run(10_000);
    const ask = (method: string, path: string, token: string, body: unknown) => {
      const agent = agents[random.uint32() % agents.length];
      if (agent === undefined) throw new Error('there are no agents');
      return answerOf(agent, method, path, { token, body });
    };

    const made = await simulation.settle(
      ask('PUT', '/v1/acl/policy', ROOT, { Name: 'w', Rules: RULES }),
    );
    expect(made.status).toBe(200);
    const lives: Life[] = [];
    const uses: Use[] = [];
    const uuid = (kind: string): string =>
      `5ec2e700-0000-4000-${kind}-${String(lives.length).padStart(12, '0')}`;

    /** A change has an end time only if it was acknowledged. */
    const change = (asked: Promise<{ readonly status: number }>): Change => {
      const one: Change = { beganMs: simulation.nowMs, endedMs: Number.POSITIVE_INFINITY };
      void asked.then(({ status }) => {
        if (status === 200) one.endedMs = simulation.nowMs;
      });
      return one;
    };
    const make = (): void => {
      const [secret, accessor] = [uuid('8000'), uuid('9000')];
      const body = { SecretID: secret, AccessorID: accessor, Policies: [{ Name: 'w' }] };
      lives.push({ secret, accessor, made: change(ask('PUT', '/v1/acl/token', ROOT, body)) });
    };
    const use = (life: Life): void => {
      const beganMs = simulation.nowMs;
      void ask('PUT', '/v1/kv/a', life.secret, 'x').then(({ status }) =>
        uses.push({ life, beganMs, endedMs: simulation.nowMs, status }),
      );
    };

    for (let step = 0; step < STEPS; step += 1) {
      if (step % 10 === 0) make();
      const recent = lives.slice(-3);
      for (const life of recent) use(life);
      const oldest = recent[0];
      if (step % 10 === 5 && recent.length === 3 && oldest !== undefined) {
        oldest.ended = change(ask('DELETE', `/v1/acl/token/${oldest.accessor}`, ROOT, ''));
      }
      if (step % 20 === 8) network.isolate(`h${1 + (random.uint32() % 3)}`);
      if (step % 20 === 16) network.heal();
      if (step % 25 === 3) hosts[random.uint32() % 3]?.freeze(300 + random.float() * 2_000);
      await simulation.run(20 + random.float() * 400);
    }
    network.heal();
    await simulation.run(15_000);
    await simulation.settle(Promise.all(agents.map(({ root }) => root.shutdown())));

    const wrong = lives.flatMap((life) => wrongUses(life, uses));
    expect(wrong).toEqual([]);
    const counted = (wanted: number): number =>
      uses.filter(({ status }) => status === wanted).length;
    expect(counted(200)).toBeGreaterThan(50);
    expect(counted(403)).toBeGreaterThan(10);
  },
  600_000,
);

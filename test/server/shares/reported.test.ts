/**
 * Goal: the places that get a new key are exactly those that the commands have reported. Method: random
 * commands at the methods of a source, with the texts of `kv share` and `kv unshare`. Simple replicas
 * take what they are offered; `test/simulation/shares/reported-effect.test.ts` has real ones.
 */

import { expect, test } from 'vitest';
import { shareEffect, unshareEffect } from '../../../src/cli/share-effect.ts';
import { PullReply, PullRequest, ReplicaReport } from '../../../src/model/kv/key-share.ts';
import type { RpcMethod } from '../../../src/rpc/method.ts';
import { KEY_SHARE_DELETE, KEY_SHARE_SET } from '../../../src/rpc/methods/key-share.ts';
import { keyShareEndpoints } from '../../../src/server/endpoints/key-shares.ts';
import { ShareSource } from '../../../src/server/shares/source.ts';
import { NO_SHARING } from '../../../src/server/shares/view.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import {
  drawCommand,
  PLACES,
  PREFIXES,
  Reported,
} from '../../support/federation/reported-shares.ts';
import { Datacenter, NEVER } from './datacenter.ts';

const [SEEDS, STEPS] = [40, 30];

/** It takes a prefix unless it has keys of its own under it, which a yes replaces. */
class Replica {
  readonly name: string;
  ownKeys: readonly string[] = [];
  #reports: readonly ReplicaReport[] = [];

  constructor(name: string) {
    this.name = name;
  }

  gets(key: string): boolean {
    return this.#reports.some(({ Prefix, Claimed }) => Claimed && key.startsWith(Prefix));
  }

  /** Asks until the source has its latest reports, and offers nothing new. */
  async follow(source: ShareSource): Promise<void> {
    for (let before = ''; before !== JSON.stringify(this.#reports);) {
      before = JSON.stringify(this.#reports);
      const { Offers } = await source.pull(
        this.name,
        PullRequest.of({ Reports: this.#reports }),
        NEVER,
      );
      const replaced = Offers.flatMap(({ Prefix, Overwrite }) => (Overwrite ? Prefix : []));
      this.ownKeys = this.ownKeys.filter((key) => !replaced.some((one) => key.startsWith(one)));
      this.#reports = Offers.map(({ Prefix, Digest }) =>
        this.ownKeys.some((key) => key.startsWith(Prefix))
          ? ReplicaReport.of({ Prefix, Hold: 'own-keys' })
          : ReplicaReport.of({ Prefix, Digest, Claimed: true }),
      );
    }
  }
}

function sharing() {
  const hub = new Datacenter();
  const common = {
    ...{ ...hub, leading: () => true, confirmLeader: async () => {} },
    ...{ others: () => PLACES, silenceCause: () => '' },
  };
  const source = new ShareSource(common);
  const served = keyShareEndpoints({
    ...{ ...common, source, acls: null, sharing: () => NO_SHARING, downSinceMs: () => undefined },
    ...{ olderServers: () => [], isServerOf: () => false },
    ...{ pull: async () => PullReply.zero(), pullAtLeader: async () => PullReply.zero() },
  });
  const refusalOf = async <Request>(
    { name, request }: RpcMethod<Request, { readonly Refusal: string }>,
    given: Partial<Request>,
  ) => {
    const method = served.find((one) => one.method.name === name);
    const reply = await method?.handle(
      { ...request.zero(), ...given },
      { remote: null, signal: NEVER },
    );
    return (reply as { readonly Refusal: string }).Refusal;
  };
  const replicas = PLACES.map((name) => new Replica(name));
  const run = async ({ verb, prefix, to }: ReturnType<typeof drawCommand>): Promise<string> => {
    const [before, named] = [await source.list(), { Prefix: prefix, To: to }];
    const consents = {
      Overwrite: verb.includes('-yes') ? to : [],
      AllowEmpty: verb.includes('-allow-empty'),
    };
    const refusal = await (verb === 'unshare'
      ? refusalOf(KEY_SHARE_DELETE, named)
      : refusalOf(KEY_SHARE_SET, { ...named, ...consents }));
    // `kv share` waits for the reports of the replicas, and `kv unshare` does not.
    const atOnce = await source.list();
    for (const replica of replicas) await replica.follow(source);
    if (refusal !== '') return `${refusal}\n`;
    return verb === 'unshare'
      ? unshareEffect({ before, after: atOnce, prefix, to })
      : shareEffect({ before, after: await source.list(), prefix, to });
  };
  return { hub, replicas, run };
}

test('new keys go where the commands have said', async () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const random = createSeededRandom(`${seed} of the commands`);
    const pick = <T>(all: readonly T[]): T => all[Math.floor(random.float() * all.length)] as T;
    const [{ hub, replicas, run }, reported] = [sharing(), new Reported()];
    let story = `seed ${seed}\n`;
    for (let step = 0; step < STEPS; step += 1) {
      const [writer, ownKey] = [pick(replicas), `${pick(PREFIXES)}own`];
      if (!writer.gets(ownKey)) writer.ownKeys = [...writer.ownKeys, ownKey];
      if (random.chance(0.2)) hub.put({ [`${pick(PREFIXES)}${step}`]: '' });
      const command = drawCommand(pick);
      const text = await run(command);
      story += `$ kv ${command.line}\n${text}`;
      reported.read(text, command.prefix);
      const getting = (gets: (replica: Replica, key: string) => boolean) =>
        replicas
          .flatMap((one) => PREFIXES.flatMap((at) => (gets(one, at) ? `${at} ${one.name}` : [])))
          .join();
      const actual = getting((replica, key) => replica.gets(key));
      expect(actual, story).toBe(getting(({ name }, key) => reported.gets(name, key)));
      seen.add(`${actual !== ''} ${reported.waiting.size > 0}`);
    }
  }
  expect(seen.size).toBe(4);
});

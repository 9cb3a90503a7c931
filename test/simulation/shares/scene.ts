/** Datacenters that share keys, and a witness of every state that any of their servers publishes. */

import { afterAll, beforeAll } from 'vitest';
import type { KeySharing } from '../../../src/model/kv/key-share.ts';
import { Store } from '../../../src/state/store/store.ts';
import { kvsTable } from '../../../src/state/store/tables.ts';
import type { StoreReader } from '../../../src/state/store/view.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { WanDatacenter } from '../../support/federation/wan-datacenter.ts';

export const SHARES = '/v1/operator/kv-shares';
/** Each datacenter has its name in this key, by which the witness tells the stores apart. */
const NAME_KEY = 'datacenter';

type Witness = (datacenter: string, reader: StoreReader) => void;
let witness: Witness | undefined;

/** Returns the function that sets the witness. */
export function useWitness(): (next: Witness | undefined) => void {
  const { publish } = Store.prototype;
  beforeAll(() => {
    Store.prototype.publish = function (this: Store, throughIndex) {
      const before = this.view().trees[kvsTable.slot];
      const effects = publish.call(this, throughIndex);
      const view = this.view();
      const name = view.trees[kvsTable.slot] !== before && view.first(kvsTable, NAME_KEY)?.Value;
      if (name) witness?.(Buffer.from(name).toString(), view);
      return effects;
    };
  });
  afterAll(() => {
    Store.prototype.publish = publish;
  });
  return (next) => {
    witness = next;
  };
}

/** `servers`: how many each datacenter has. The first one, `east`, is the primary. */
export async function datacenters<Name extends string>(
  seed: number,
  servers: Record<Name, number>,
) {
  const simulation = createSimulation({ seed });
  const entries = Object.entries<number>(servers).map(([datacenter, count], at) => {
    const options = { datacenter, number: at + 1, servers: count, joins: at === 0 ? [] : [1] };
    return [datacenter, new WanDatacenter(simulation, options)] as const;
  });
  for (const [, site] of entries) await site.start();
  for (const [name, site] of entries) {
    await untilAccepted(site, 'PUT', `/v1/kv/${NAME_KEY}`, name);
    await untilAccepted(entries[0]?.[1] ?? site, 'GET', `/v1/catalog/nodes?dc=${name}`);
  }
  return { simulation, ...(Object.fromEntries(entries) as Record<Name, WanDatacenter>) };
}

export function untilAccepted(site: WanDatacenter, method: string, target: string, body?: unknown) {
  return site.until(
    `${method} ${target}`,
    async () => (await site.ask(method, target, { body })).status === 200,
  );
}

export type Keys = Readonly<Record<string, string>>;

/** The keys under a prefix with their values; `undefined` if the datacenter does not answer. */
export async function keysAt(site: WanDatacenter, prefix: string): Promise<Keys | undefined> {
  const { status, text } = await site.ask('GET', `/v1/kv/${prefix}?recurse`);
  if (status !== 200) return status === 404 ? {} : undefined;
  const pairs = JSON.parse(text) as readonly { Key: string; Value: string | null }[];
  return Object.fromEntries(
    pairs.map(({ Key, Value }) => [Key, Buffer.from(Value ?? '', 'base64').toString()]),
  );
}

export function setOp(Key: string, value: string, Flags = 0) {
  return { KV: { Verb: 'set', Key, Flags, Value: Buffer.from(value).toString('base64') } };
}

/** Waits until the source lists the replica with this state, and returns its row. */
export async function untilState(
  source: WanDatacenter,
  prefix: string,
  replica: string,
  state: string,
) {
  const row = async () => {
    const { status, text } = await source.ask('GET', SHARES);
    const shared = status === 200 ? (JSON.parse(text) as KeySharing).Shared : [];
    const { Replicas = [] } = shared.find(({ Prefix }) => Prefix === prefix) ?? {};
    return Replicas.find(({ Replica }) => Replica === replica);
  };
  await source.until(`${replica} to be ${state}`, async () => (await row())?.State === state);
  return row();
}

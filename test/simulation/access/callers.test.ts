/**
 * Goal: no caller gets what was shared, cached or kept for another. Callers differ from each other
 * in exactly one thing: a field of the request, the token, the agent or their own address.
 *
 * Two equal worlds get the same callers in opposite orders. If something is keyed by too little, the
 * first caller decides what the next one gets, and the worlds disagree. They are compared when the
 * callers begin, after a change of the catalog, and after a change of a token's rights.
 */

import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { seeds } from '../../support/seeds.ts';
import {
  type Caller,
  callersOf,
  fill,
  READS_ALL,
  type Tokens,
} from '../../support/two-datacenters/callers.ts';
import { TwoDatacenters } from '../../support/two-datacenters/datacenters.ts';
import { shuffled } from '../../support/whole/random-faults.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

/** Longer than `acl.policy_ttl`, and than the life of a cached answer that is not refreshed. */
const CACHES_MS = 16_000;

/** Leaves out what differs between equal worlds: indexes, keys, and all of a certificate but its name. */
function comparable(view: string): string {
  return view
    .replace(/"(CreateIndex|ModifyIndex|SerialNumber|ValidAfter|ValidBefore)":("[^"]*"|\d+),?/g, '')
    .replace(/-----BEGIN ([A-Z ]+)-----.*?-----END \1-----/g, (pem, kind) =>
      kind === 'CERTIFICATE' ? `${new X509Certificate(JSON.parse(`"${pem}"`)).subjectAltName}` : '',
    );
}

/** For each phase, the view of each caller by its name. */
async function play(seed: number, order: 'forward' | 'backward') {
  const more = { acl: { policy_ttl: '2s', token_ttl: '2s', tokens: { default: '', dns: ROOT } } };
  const sites = await TwoDatacenters.start({ seed, servers: 1, more });
  const { simulation } = sites;
  const changing = await sites.token(READS_ALL);
  const tokens: Tokens = {
    all: (await sites.token(READS_ALL)).secret,
    changing: changing.secret,
    oneNode: (await sites.token(READS_ALL.replace('node_prefix ""', 'node "n1"'))).secret,
    oneService: (await sites.token(READS_ALL.replace('service_prefix ""', 'service_prefix "api"')))
      .secret,
  };
  await fill(sites, 1);
  const listed = shuffled(await callersOf(sites, tokens), createSeededRandom(seed));
  const callers = order === 'forward' ? listed : [...listed].reverse();
  await simulation.run(2_000);

  const looks: (() => Promise<string> | string)[] = [];
  for (const caller of callers) {
    looks.push(caller.begin());
    await simulation.run(5);
  }
  const phases: Record<string, Map<Caller['name'], string>> = {};
  const look = async (phase: string): Promise<void> => {
    const views = await simulation.settle(Promise.all(looks.map((one) => one())));
    phases[phase] = new Map(callers.map(({ name }, at) => [name, comparable(views[at] ?? '')]));
  };
  await simulation.run(2_000);
  await look('all at once');
  await look('all again');
  await fill(sites, 2);
  await simulation.run(CACHES_MS);
  await look('after a change of the catalog');
  await changing.setRules(READS_ALL.replace('node_prefix ""', 'node "n2"'));
  await simulation.run(3_000);
  await fill(sites, 3);
  await simulation.run(CACHES_MS);
  await look('after a change of rights');
  return { callers, phases };
}

function difference(one = '', other = ''): string {
  let at = 0;
  while (at < one.length && one[at] === other[at]) at += 1;
  const [a, b] = [one, other].map((text) => text.slice(Math.max(0, at - 60), at + 80));
  return `…${a}… or …${b}…`;
}

test.each(seeds([1]))(
  'seed %i: each gets what it would get alone',
  { timeout: 600_000 },
  async (seed) => {
    const { callers, phases } = await play(seed, 'forward');
    const { phases: others } = await play(seed, 'backward');
    const wrong = Object.entries(phases).flatMap(([phase, views]) =>
      [...views]
        .filter(([name, view]) => view !== others[phase]?.get(name))
        .map(([name, view]) => `${phase}: ${name}: ${difference(view, others[phase]?.get(name))}`),
    );
    expect(wrong.slice(0, 10)).toEqual([]);

    // A difference without an effect would prove nothing; nor would one that is lost in both worlds.
    const isSame = ({ name, base }: Caller): boolean =>
      Object.values(phases).every((views) => views.get(name) === views.get(base ?? ''));
    const same = callers
      .filter(isSame)
      .map(({ name }) => `${name}: ${phases['all again']?.get(name)?.slice(0, 80)}`);
    expect(same.sort()).toEqual([]);
  },
);

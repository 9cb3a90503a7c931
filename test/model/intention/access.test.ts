/** Goal: the reported effect of a change is what sidecars then decide, in words that name the cause. */

import { expect, test } from 'vitest';
import {
  type Access,
  type AccessCall,
  AccessIndex,
  compareAccess,
} from '../../../src/model/intention/access.ts';
import { describeEffect } from '../../../src/model/intention/access-text.ts';
import { coversCaller, parseCaller } from '../../../src/model/intention/caller.ts';
import { intentionFor } from '../../../src/model/intention/enforced.ts';
import { Intention, SourceIntention } from '../../../src/model/intention/intention.ts';
import { normalizedSources } from '../../../src/model/intention/rules.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';

/** Each rule is such as `allow till@shop db`. */
function accessOf(rules: readonly string[], exported = ['db']): Access {
  const Intentions = rules.map((text) => {
    const [Action = '', caller = '', DestinationName = ''] = text.split(' ');
    const { Name, Peer } = parseCaller(caller);
    return { SourceName: Name, SourcePeer: Peer, DestinationName, Action };
  });
  return {
    Intentions,
    Exports: exported.map((Service) => ({ Service, Peers: ['shop'] })),
    Default: 'deny',
  };
}

/** Decides with the precedence of the store and the function of the sidecars. */
function passes(
  { Intentions, Exports, Default }: Access,
  { caller, service }: AccessCall,
): boolean {
  const matching = Intentions.filter((one) => [service, '*'].includes(one.DestinationName)).map(
    (rule) => {
      const [source] = normalizedSources(
        rule.DestinationName,
        [SourceIntention.of({ Name: rule.SourceName })],
        'without IDs',
      );
      return Intention.of({ ...rule, Precedence: source?.Precedence ?? 0 });
    },
  );
  const deciding = intentionFor(
    matching.sort((a, b) => b.Precedence - a.Precedence),
    caller,
  );
  const isOffered =
    caller.Peer === '' || Exports.some(({ Service }) => [service, '*'].includes(Service));
  return isOffered && (deciding?.Action ?? Default) === 'allow';
}

test('each call that changes is reported, and no other', () => {
  const random = createSeededRandom(1);
  const services = ['db', 'mail', '*'];
  const pairs = ['till', '*', 'till@shop', '*@shop'].flatMap((caller) =>
    services.map((service) => [caller, service] as const),
  );
  const drawAction = () => (random.chance(0.5) ? 'allow' : 'deny');
  const draw = (Default: string) => ({
    ...accessOf(
      pairs.flatMap((pair) => (random.chance(0.25) ? `${drawAction()} ${pair.join(' ')}` : [])),
      services.filter(() => random.chance(0.4)),
    ),
    Default,
  });
  for (let round = 0; round < 100; round += 1) {
    const before = draw(drawAction());
    const after = draw(before.Default);
    const stepOf = (call: AccessCall) => Number(passes(after, call)) - Number(passes(before, call));
    const { gains, losses } = compareAccess(before, after);
    expect([
      gains.every((call) => stepOf(call) === 1),
      losses.every((call) => stepOf(call) === -1),
    ]).toEqual([true, true]);
    for (const [text, service] of pairs) {
      const call = { caller: parseCaller(text), service };
      expect(new AccessIndex(after).judge(call).passes === 'all').toBe(passes(after, call));
      if (stepOf(call) === 0) continue;
      const isReported = (stepOf(call) > 0 ? gains : losses).some(
        (one) => coversCaller(one.caller, call.caller) && [service, '*'].includes(one.service),
      );
      expect(isReported).toBe(true);
    }
  }
});

test.each([
  [[], ['allow till@shop db'], 'till in shop gains db.'],
  [[], [' web db'], 'web gains some requests to db.'],
  [['allow * db'], [], 'every other caller loses db. Their open calls end too.'],
  [
    ['allow till@shop db'],
    ['allow till@shop db', 'deny * db'],
    'The denial * => db does not cover sites and peers, so calls still pass from till in shop to db. To deny such a call, run "mobius intention create -replace -deny till@shop db".',
  ],
  [['allow till@shop db'], ['allow till@shop db', 'deny * *'], 'still pass from till in shop'],
  [['allow till@shop db'], ['allow till@shop db', 'deny * mail'], 'no such call was allowed'],
  [[], ['deny web db'], 'The denial web => db stops nobody: no such call was allowed here.'],
  [
    ['allow till@shop db'],
    ['allow till@shop db', 'deny *@shop *'],
    'stops nobody: till@shop => db is more exact',
  ],
  [
    ['allow * db', 'allow web db'],
    ['deny * db', 'allow web db'],
    'does not stop everybody: web => db',
  ],
])('from %j to %j: %s', (before, after, words) => {
  expect(describeEffect(compareAccess(accessOf(before), accessOf(after))).join(' ')).toContain(
    words,
  );
});

/** Goal: news of an expulsion puts nothing into the log that would crash a server of Consul 1.8. */

import { expect, test, vi } from 'vitest';
import { Expulsion } from '../../../src/model/federation/membership.ts';
import type { MembersDeps } from '../../../src/server/members/deps.ts';
import { Probation } from '../../../src/server/members/probation.ts';
import { storeExpulsions } from '../../../src/server/members/spreading.ts';
import { Store } from '../../../src/state/store/store.ts';
import { silentLog } from '../../../src/world/log/log.ts';

test('an expulsion is stored only if all servers know system metadata', async () => {
  const raftApply = vi.fn();
  const given = { datacenter: 'west', store: new Store(), raftApply, log: silentLog };
  const consensus = { barrier: async () => {} };
  const clock = { monotonic: () => 0 };
  const store = (may: boolean, expulsions: readonly Expulsion[]) => {
    const deps = { ...given, consensus, clock, mayRecord: () => may } as unknown as MembersDeps;
    return storeExpulsions(deps, new Probation('west'), expulsions);
  };
  const offered = [Expulsion.of({ ID: '01', Datacenter: 'east', Node: 'app', Role: 'client' })];
  await store(false, []);
  await expect(store(false, offered)).rejects.toThrow('Consul 1.8');
  expect(raftApply).not.toHaveBeenCalled();
  await store(true, offered);
  expect(raftApply).toHaveBeenCalledOnce();
});

/** No caller without the rights of an operator can keep others from reading the history. */

import { expect, test } from 'vitest';
import type { Authorizer } from '../../../src/acl/authorizer.ts';
import { ANONYMOUS_ACCESSOR } from '../../../src/acl/builtin.ts';
import { SEARCH_SLOTS, Slots, UNDO_SLOTS } from '../../../src/server/history/slots.ts';

const callerOf = (accessor: string, isAllowed: boolean) => ({
  accessor,
  may: { allows: () => isAllowed } as unknown as Authorizer,
  mustList: false,
});

test.each([SEARCH_SLOTS, UNDO_SLOTS])('slots of %o are left for others', async (limits) => {
  const slots = new Slots(limits);
  const ends: (() => void)[] = [];
  const running: Promise<void>[] = [];
  /** How many of thirty requests begin. */
  const begun = (accessor: string, isAllowed = false): number => {
    const before = ends.length;
    for (let at = 0; at < 30; at++) {
      const work = () => new Promise<void>((resolve) => ends.push(resolve));
      const run = slots.run(callerOf(accessor, isAllowed), 'secret', work);
      running.push(run.catch((error) => expect(error.message).toMatch(/busy.*try again later/)));
    }
    return ends.length - before;
  };
  // With `default_policy = "allow"`, a caller without a token has `operator:read`.
  expect(begun(ANONYMOUS_ACCESSOR, true)).toBe(limits.others.each);
  expect(begun('till')).toBe(limits.others.together - limits.others.each);
  expect(begun('stock')).toBe(0);
  expect(begun('operator', true)).toBe(limits.all - limits.others.together);
  for (const end of ends) end();
  await Promise.all(running);
  expect(begun('operator', true)).toBe(limits.all);
});

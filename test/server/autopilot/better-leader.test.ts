import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { chooseSuccessor, type Survey } from '../../../src/server/autopilot/better-leader.ts';

interface Group {
  /** The error of each server's clock in seconds; `null` for a server that does not tell its time. */
  readonly clocks: readonly (number | null)[];
  /** The pairs of servers that do not reach each other. */
  readonly cuts: readonly (readonly [number, number])[];
}

function findSuccessor({ clocks, cuts }: Group, leader: number): number | undefined {
  const voters = clocks.map((_, server) => ({ id: `${server}`, node: `s${server}`, address: '' }));
  const isCut = (one: number, other: number) =>
    one !== other && cuts.some((cut) => cut.includes(one) && cut.includes(other));
  const surveyFrom = (server: number): Survey =>
    clocks.flatMap((seconds, other) => {
      const ClockOffsetMs = 1000 * ((seconds ?? 0) - (clocks[server] ?? 0));
      return isCut(server, other)
        ? []
        : [{ ID: `${other}`, HasClock: seconds !== null, ClockOffsetMs }];
    });
  const candidates = voters.flatMap((voter, server) => {
    const answers = server !== leader && !isCut(leader, server) && clocks[server] !== null;
    return answers ? [{ voter, survey: surveyFrom(server) }] : [];
  });
  const chosen = chooseSuccessor({ voters, ofLeader: surveyFrom(leader), candidates });
  return chosen && Number(chosen.successor.id);
}

test.each<[string, Group, number | undefined]>([
  ['stays while all is well', { clocks: [0, 1, -1], cuts: [] }, undefined],
  [
    'stays if nobody reaches a voter',
    {
      clocks: [0, 0, 0],
      cuts: [
        [0, 2],
        [1, 2],
      ],
    },
    undefined,
  ],
  ['stays if a follower has a wrong clock', { clocks: [0, 900, 0], cuts: [] }, undefined],
  ['stays if no majority agrees on the time', { clocks: [900, 0, null], cuts: [] }, undefined],
  ['goes if only it misses a voter', { clocks: [0, 0, 0], cuts: [[0, 1]] }, 2],
  ['goes if its clock is wrong', { clocks: [-900, 0, 0], cuts: [] }, 1],
  ['passes over a wrong clock', { clocks: [0, 900, 0, 0, 0], cuts: [[0, 4]] }, 2],
])('the leader %s', (_, group, successor) => {
  expect(findSuccessor(group, 0)).toBe(successor);
});

test('under any lasting faults, the leadership never returns to a server that gave it up', async () => {
  const groups = fc.record({
    clocks: fc.array(fc.constantFrom(0, 0, 20, 40, 900, null), { minLength: 3, maxLength: 7 }),
    cuts: fc.array(fc.tuple(fc.nat(6), fc.nat(6))),
  });
  await fc.assert(
    fc.property(groups, (group) => {
      const leaders = [0];
      for (
        let next = findSuccessor(group, 0);
        next !== undefined;
        next = findSuccessor(group, next)
      ) {
        expect(leaders).not.toContain(next);
        leaders.push(next);
      }
    }),
  );
});

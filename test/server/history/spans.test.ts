/** The arithmetic of the parts of the Raft log that a history has recorded. */

import { describe, expect, it } from 'vitest';
import { HISTORY_KINDS } from '../../../src/model/history/change.ts';
import { LANES, laneOf, SHARES } from '../../../src/server/history/lanes.ts';
import * as spans from '../../../src/server/history/spans.ts';
import { span } from './builders.ts';

describe('joined', () => {
  it.each([
    ['nothing', [], []],
    ['spans that touch', [span(5, 9, 50, 90), span(0, 5, 10, 40)], [span(0, 9, 10, 90)]],
    ['a span within another', [span(0, 9, 20, 90), span(2, 4, 10, 40)], [span(0, 9, 10, 90)]],
    ['spans with one beginning', [span(3, 4, 9, 9), span(3, 7, 5, 8)], [span(3, 7, 5, 9)]],
    [
      'spans with a hole',
      [span(6, 9, 1, 2), span(1, 5, 7, 8)],
      [span(1, 5, 7, 8), span(6, 9, 1, 2)],
    ],
  ])('orders and joins %s', (_, given, all) => expect(spans.joined(given)).toEqual(all));
});

it('covers the indexes above the beginning of a span, up to its end', () => {
  const covered = [0, 1, 2, 3, 4, 5, 6, 7].filter((at) =>
    spans.covers([span(1, 3), span(5, 6)], at),
  );
  expect(covered).toEqual([2, 3, 6]);
});

describe('without', () => {
  const whole = span(10, 20, 100, 200);
  it.each([
    ['before it', span(5, 9, 50, 99), [whole]],
    ['that ends where it begins', span(5, 10, 50, 60), [whole]],
    ['after it', span(20, 25, 201, 250), [whole]],
    ['within it', span(12, 15, 130, 150), [span(10, 12, 100, 129), span(15, 20, 150, 200)]],
    ['over its beginning', span(5, 15, 50, 150), [span(15, 20, 150, 200)]],
    ['over its end', span(15, 25, 160, 250), [span(10, 15, 100, 159)]],
    ['beyond both ends', span(5, 25, 50, 250), []],
    ['of all of it', whole, [span(10, 10, 100, 100), span(20, 20, 200, 200)]],
  ])('takes a loss %s out of a span', (_, lost, left) => {
    expect(spans.without([whole], lost)).toEqual(left);
  });
});

describe('from', () => {
  const [a, b, c] = [span(0, 5, 10, 50), span(7, 9, 70, 90), span(11, 15, 110, 150)];
  it.each([
    [0, 0, [a, b, c]],
    [3, 30, [span(3, 5, 30, 50), b, c]],
    [5, 50, [span(5, 5, 50, 50), b, c]],
    [6, 50, [b, c]],
    [5, 51, [b, c]],
    [99, 140, [span(15, 15, 140, 150)]],
  ])('leaves what is after the index %i and the time %i', (index, timeMs, left) => {
    expect(spans.from([a, b, c], index, timeMs)).toEqual(left);
  });
});

describe('gaps', () => {
  it('lie between the spans, and never end before they begin', () => {
    const given = [span(0, 5, 10, 50), span(7, 9, 70, 90), span(11, 15, 80, 150)];
    expect(spans.gapsIn(given)).toEqual([span(5, 7, 50, 70), span(9, 11, 80, 80)]);
  });

  it.each([
    [[], []],
    [[span(0, 5, 10, 50)], []],
    [
      [span(3, 5, 30, 50), span(7, 9, 70, 90)],
      [span(0, 3, 0, 30), span(5, 7, 50, 70)],
    ],
  ])('are lacking, and so is all before the first span of %j', (given, lacking) => {
    expect(spans.lacksIn(given)).toEqual(lacking);
  });
});

it.each([
  [span(0, 5), span(5, 9), undefined],
  [span(0, 5), span(6, 9), undefined],
  [span(0, 6, 1, 60), span(4, 9, 40, 90), span(4, 6, 40, 60)],
  [span(4, 9, 40, 90), span(0, 6, 1, 60), span(4, 6, 40, 60)],
  [span(4, 6, 1, 2), span(4, 6, 40, 60), span(4, 6, 40, 60)],
  [span(0, 6, 1, 30), span(4, 9, 40, 90), span(4, 6, 40, 40)],
])('finds what %j and %j have in common', (a, b, common) => {
  expect(spans.overlapOf(a, b)).toEqual(common);
});

describe('lanes', () => {
  it('keep what comes and goes all day apart from keys and settings', () => {
    const kinds = LANES.map((lane) => [
      lane,
      HISTORY_KINDS.filter((kind) => laneOf(kind) === lane),
    ]);
    expect(Object.fromEntries(kinds)).toEqual({
      keys: ['key'],
      settings: ['config', 'intention', 'acl', 'query', 'command', 'rotation'],
      catalog: ['node', 'service', 'check'],
      events: ['leader', 'member', 'gateway', 'link', 'backup', 'server', 'gap'],
      health: ['health'],
      locks: ['lock', 'session', 'login'],
    });
    expect(laneOf('of a later release')).toBe('events');
  });

  it('share all the room, and keys have half of it', () => {
    expect(LANES.reduce((sum, lane) => sum + SHARES[lane], 0)).toBe(100);
    expect(SHARES.keys).toBe(50);
  });
});

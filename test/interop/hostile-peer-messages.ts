// The worst that a peer can send on its stream, for each type of message and of resource.

import { frameOf, RESOURCE, UPSERT } from '../../src/server/peering/messages.ts';
import { framed } from '../../src/wire/grpc/frames.ts';

/** Just below the limit of a message. */
const LARGE = 8 * 1024 * 1024 - 4_096;

function varint(value: number): readonly number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
}

const headOf = (number: number, length: number) => Buffer.from([8 * number + 2, ...varint(length)]);

function field(number: number, ...parts: readonly (Uint8Array | string)[]): Buffer {
  const body = Buffer.concat(
    parts.map((one) => (typeof one === 'string' ? Buffer.from(one) : one)),
  );
  return Buffer.concat([headOf(number, body.length), body]);
}

const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));
const repeated = (bytes: Uint8Array, total = LARGE): Buffer =>
  Buffer.alloc(total - (total % bytes.length), bytes);
const text = (length: number): Buffer => Buffer.alloc(length, 'x');

/** A field inside itself, 100,000 times. */
function nested(number: number, depth = 100_000): Buffer {
  const heads: Buffer[] = [];
  for (let length = 0; heads.length < depth; length += heads.at(-1)?.length ?? 0) {
    heads.push(headOf(number, length));
  }
  return Buffer.concat(heads.reverse());
}

export function resource(url: string, ResourceID: string, Value: Uint8Array, Nonce = '1'): Buffer {
  const Resource = { TypeURL: url, Value };
  return frameOf({
    response: { Nonce, ResourceURL: url, ResourceID, Resource, Operation: UPSERT },
  });
}

/** `more` gives further fields of the service, and of the instance. */
function service(name: string, count: number, more: (id: string) => readonly Buffer[]): Buffer {
  const instances = times(count, (at) => {
    const id = `${name}-${at}`;
    const [ofService = '', ...ofInstance] = more(id);
    const own = field(2, field(2, id), field(3, name), ofService);
    return field(1, field(1, field(2, id)), own, ...ofInstance);
  });
  return resource(RESOURCE.service, name, Buffer.concat(instances));
}

const NONE = Buffer.alloc(0);
const CHECKS = Buffer.concat(times(64, (at) => field(3, field(2, `c${at}`))));
const withChecks = () => [NONE, CHECKS];
const list = (names: readonly string[]) =>
  resource(RESOURCE.list, '', Buffer.concat(names.map((name) => field(1, name))));

type Case = readonly [what: string, outcome: RegExp, frames: () => readonly Uint8Array[]];

/** The outcome is `taken`, `ended`, or the first refusal. */
export function hostileMessages(): readonly Case[] {
  const longName = (at: number) => `${at}-${'X'.repeat(380)}`;
  const tags = repeated(field(4, 'ab'), 16_000);
  const emptyFields = repeated(field(15));
  const full = /^the imports of all peers/;
  return [
    ['15,000 instances with 64 checks', /memory/, () => [service('s0', 15_000, withChecks)]],
    ['100,000 bare instances', /memory/, () => [service('bare', 100_000, () => [])]],
    ['instances with 4,000 tags', /memory/, () => [service('tags', 500, () => [tags])]],
    ['a service that just fits', /taken|imports of all/, () => [service('s0', 200, withChecks)]],
    [
      '6,000 instances with 64 checks',
      full,
      () => times(60, (at) => service(`s${at}`, 100, withChecks)),
    ],
    [
      'checks of 60,000 fields',
      /more than 4096 fields/,
      () => [service('s1', 8, () => [NONE, field(3, field(2, 'c'), repeated(field(15), 120_000))])],
    ],
    [
      'an instance nested deeply',
      /memory|taken/,
      () => [service('deep', 1, () => [field(11, nested(11, 20_000))])],
    ],
    [
      'a list of long names',
      /memory/,
      () => [list([...times(60, (at) => `s${at}`), ...times(19_900, longName)])],
    ],
    ...Object.entries(RESOURCE).flatMap(([type, url]): Case[] => [
      [`${type} of empty fields`, /fields|why/, () => [resource(url, 'a', emptyFields)]],
      [
        `${type} of one text`,
        /^(?!taken|ended)/,
        () => [resource(url, 'a', field(1, text(LARGE)))],
      ],
      [`${type} nested deeply`, /^(?!taken|ended)/, () => [resource(url, 'a', nested(1))]],
    ]),
    [
      '100,000 heartbeats',
      /taken/,
      () => [repeated(frameOf({ heartbeat: { IsWatched: false } }), 700_000)],
    ],
    ['100,000 empty messages', /taken/, () => [repeated(framed(), 500_000)]],
    [
      '20,000 states of a service',
      /taken/,
      () => [repeated(resource(RESOURCE.service, 'a', NONE), 3e6)],
    ],
    [
      'a long refusal',
      /taken/,
      () => [framed(field(2, field(2, '00000001'), field(5, field(2, text(LARGE)))))],
    ],
    ['a heartbeat nested deeply', /taken/, () => [framed(nested(5))]],
    ['a long subscription', /ended/, () => [framed(field(2, field(3, text(LARGE))))]],
    ['a long name', /ended/, () => [resource(RESOURCE.service, 'x'.repeat(LARGE), NONE)]],
    ...['open', 'request', 'response', 'terminated', 'heartbeat'].map(
      (type, at): Case => [
        `${type} of empty fields`,
        /ended/,
        () => [framed(field(at + 1, emptyFields))],
      ],
    ),
    [
      'a locality of empty fields',
      /ended/,
      () => [framed(field(1, field(3, field(3, emptyFields))))],
    ],
    ['a message above the limit', /ended/, () => [framed(text(LARGE + 8_192))]],
  ];
}

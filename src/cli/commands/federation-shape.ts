/** `federation shape`: shows and changes the relays, and the way of each pair. */

import * as z from 'zod/mini';
import { textOf } from '../../base/errors/text.ts';
import { printable } from '../../base/text/printable.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import {
  DEFAULT_SHAPE,
  type Pair,
  patternViolation,
  readShape,
  SHAPE_KIND,
  SHAPE_NAME,
  type Shape,
  shapeMeta,
  unknownViolation,
} from '../../model/federation/shape.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, unlessMissing, withAgentApi } from '../agent-api.ts';
import { difference, ONLY_SHOWN } from '../changes.ts';
import { columns } from '../columns.ts';
import { type Change, type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { formatted, jsonForm } from '../json-output.ts';

const UNITS: Readonly<Record<string, number>> = { '': 1, k: 1e3, m: 1e6, g: 1e9 };
/** A secondary has a write of the primary only after a moment. */
const TRIES_MAX = 3;

const FLAGS: readonly FlagSpec[] = [
  {
    name: 'relays',
    kind: 'string',
    help: 'The datacenters that relay for all pairs, with commas between them; `none`, or `default`.',
  },
  { name: 'through', kind: 'list', help: 'A:B talk only through a relay. May be repeated.' },
  { name: 'apart', kind: 'list', help: 'A:B must not talk at all. May be repeated.' },
  { name: 'direct', kind: 'list', help: 'Takes back -through or -apart for A:B. May be repeated.' },
  {
    name: 'relay-connections',
    kind: 'int',
    help: `Connections that one gateway relays for one datacenter; at first ${DEFAULT_SHAPE.connectionsMax}.`,
  },
  {
    name: 'relay-rate',
    kind: 'string',
    help: 'Bytes a second that one gateway relays for one datacenter, such as 10MB; 0, as at first, is no limit.',
  },
  { name: 'reset', kind: 'bool', help: 'Forget the present shape before the other flags apply.' },
];

const PLANNED: FlagSpec = {
  name: 'planned',
  kind: 'bool',
  help: 'Accept the names of datacenters that have not joined yet.',
};

const SHAPE = jsonForm('The shape, after the change if there is one.', {
  Relays: 'The datacenters that relay for all pairs; null for the default.',
  Through: 'The pairs that talk only through a relay, each as two names.',
  Apart: 'The pairs that must not talk.',
  RelayConnections: 'Connections that one gateway relays for one datacenter.',
  RelayRate: 'Bytes a second that it relays for one datacenter; 0 is no limit.',
});

const Status = z.object({
  Primary: z.string(),
  Datacenters: z.nullish(z.array(z.object({ Name: z.string() }))),
});

const Entry = z.object({
  Meta: z.nullish(z.record(z.string(), z.string())),
  ModifyIndex: z.number(),
});

export function federationShapeCommand(disk: Disk): Command {
  return {
    path: ['federation', 'shape'],
    does: { usually: 'sets', reads: onlyShows },
    undo: { by: 'federation shape', how: 'with the earlier values, or with -reset' },
    synopsis:
      'Shows and changes who relays, and which datacenters talk through a relay or not at all',
    explanation: `
Without flags it shows the shape. At first, datacenters that accept
connections relay for those that only dial out, and for no others.

A name may end in *. In a pair, * stands for no datacenter of -relays.
A change needs a token with operator:write.`,
    examples: [
      '',
      '-relays=hub',
      "-relays=hub -through='*:*'",
      "-apart='shop-*:shop-*' -relay-rate=10MB",
    ],
    parameters: '',
    flags: [...FLAGS, PLANNED, ...AGENT_FLAGS],
    json: SHAPE,
    run: (flags, terminal) => {
      if (flags.rest.length > 0) throw new UsageError('This command takes no arguments.');
      return withAgentApi(disk, run)(flags, terminal);
    },
  };
}

function onlyShows(flags: Flags): boolean {
  return !FLAGS.some(({ name }) => flags.has(name));
}

async function run(api: AgentApi, flags: Flags, terminal: Terminal): Promise<Change> {
  if (onlyShows(flags)) {
    const { shape, violations } = readShape((await storedEntry(api, undefined))?.Meta ?? {});
    for (const one of violations)
      terminal.err(`Warning: nobody relays, since ${printable(one)}.\n`);
    terminal.out(`${formatted(flags, SHAPE, shapeJson(shape), shapeText(shape))}\n`);
    return ONLY_SHOWN;
  }
  const { old, shape } = await attempt('Error changing the shape', async () => {
    const body = await api.send('GET /v1/federation/status');
    const { Primary, Datacenters } = Status.parse(JSON.parse(body.toString('utf8')));
    const known = [
      ...(Datacenters ?? []).map(({ Name }) => Name),
      ...(await api.read('GET /v1/catalog/datacenters')),
    ];
    if (!flags.bool('planned')) requireKnown(flags, known);
    const { old, shape: made } = await change(api, flags, Primary, known);
    const named = new Set([...(made.relays ?? []), ...made.through.flat(), ...made.apart.flat()]);
    for (const violation of [...named].flatMap((one) => unknownViolation([one], known) ?? [])) {
      terminal.err(`Warning: ${printable(violation)}.\n`);
    }
    return { old, shape: made };
  });
  terminal.out(`${formatted(flags, SHAPE, shapeJson(shape), shapeText(shape))}\n`);
  return difference(comparable(old), comparable(shape));
}

/** A mistyped relay would cut off all spokes, and a mistyped pair would go on talking. */
function requireKnown(flags: Flags, known: readonly string[]): void {
  const relays = flags.has('relays') ? relaysOf(flags.string('relays') ?? '') : [];
  const pairs = [...pairsOf(flags, 'through'), ...pairsOf(flags, 'apart')];
  const violation = unknownViolation([...(relays ?? []), ...pairs.flat()], known);
  if (violation === undefined) return;
  throw new CommandError(`${printable(violation)}. For one that joins later, add -planned.`);
}

async function storedEntry(api: AgentApi, dc: string | undefined) {
  const body = await attempt('Error reading the shape', () =>
    unlessMissing(() =>
      api.send('GET /v1/config/{kind}/{name}', { kind: SHAPE_KIND, name: SHAPE_NAME, dc }),
    ),
  );
  return body && Entry.parse(JSON.parse(body.toString('utf8')));
}

/** Indexes differ between datacenters, so the entry is read where it is written. */
async function change(api: AgentApi, flags: Flags, primary: string, known: readonly string[]) {
  for (let tries = 1; tries <= TRIES_MAX; tries += 1) {
    const stored = await storedEntry(api, primary);
    const old = readShape(stored?.Meta ?? {}).shape;
    const shape = changed(flags.bool('reset') ? DEFAULT_SHAPE : old, flags, known);
    const entry = JSON.stringify({ Kind: SHAPE_KIND, Name: SHAPE_NAME, Meta: metaOf(shape) });
    const answer = await api.send('PUT /v1/config', { cas: stored?.ModifyIndex ?? 0 }, entry);
    if (answer.toString('utf8').includes('true')) return { old, shape };
  }
  throw new CommandError('others change it at the same time: try again');
}

function metaOf(shape: Shape) {
  try {
    return shapeMeta(shape);
  } catch (cause) {
    throw new CommandError(textOf(cause), { cause });
  }
}

function changed(before: Shape, flags: Flags, known: readonly string[]): Shape {
  const [through, apart, direct] = [
    pairsOf(flags, 'through'),
    pairsOf(flags, 'apart'),
    pairsOf(flags, 'direct'),
  ];
  const given = [...through, ...apart, ...direct].map(keyOf);
  const twice = given.find((key, at) => given.indexOf(key) !== at);
  if (twice !== undefined) throw new UsageError(`The pair ${twice} is given twice.`);
  const stored = [...before.through, ...before.apart].map(keyOf);
  // Two known datacenters without a rule are direct already. Another name is probably mistyped.
  const doubtful = direct.filter((pair) => !pair.every((name) => known.includes(name)));
  const unknown = doubtful.map(keyOf).find((key) => !stored.includes(key));
  if (unknown !== undefined) {
    throw new CommandError(
      `it has no pair ${unknown}${stored.length > 0 ? `, but ${stored.join(', ')}` : ''}`,
    );
  }
  const kept = (pairs: readonly Pair[]) => pairs.filter((pair) => !given.includes(keyOf(pair)));
  const connectionsMax = flags.int('relay-connections') ?? before.connectionsMax;
  if (connectionsMax < 1) throw new UsageError('-relay-connections must be at least 1.');
  return {
    relays: flags.has('relays') ? relaysOf(flags.string('relays') ?? '') : before.relays,
    through: [...kept(before.through), ...through],
    apart: [...kept(before.apart), ...apart],
    connectionsMax,
    bytesPerSecond: flags.has('relay-rate')
      ? rateOf(flags.string('relay-rate') ?? '')
      : before.bytesPerSecond,
  };
}

function keyOf(pair: Pair): string {
  return pair.toSorted().join(':');
}

function patternOf(flag: string, text: string): string {
  const pattern = text.trim().toLowerCase();
  const violation = patternViolation(pattern);
  if (violation === undefined) return pattern;
  throw new UsageError(`-${flag}: ${violation}.`);
}

function relaysOf(text: string): readonly string[] | undefined {
  const names = [...new Set(text.split(',').map((one) => patternOf('relays', one)))];
  if (names.join() === 'default') return undefined;
  return names.join() === 'none' ? [] : names;
}

function pairsOf(flags: Flags, flag: string): readonly Pair[] {
  return flags.list(flag).map((text) => {
    const ends = text.split(':');
    const [one, other] = ends.length === 2 ? ends.map((end) => patternOf(flag, end)) : [];
    if (one !== undefined && other !== undefined && (one !== other || one.endsWith('*')))
      return [one, other];
    throw new UsageError(
      `-${flag} takes two datacenters, such as shop:plant, got ${JSON.stringify(text)}.`,
    );
  });
}

/** The B is a capital, so that nobody takes it for bits. */
function rateOf(text: string): number {
  const [, digits, unit = ''] = /^(\d{1,9}(?:\.\d+)?) ?(?:([kKMG]?)B(?:\/s)?)?$/.exec(text) ?? [];
  const rate = Math.round(Number(digits) * (UNITS[unit.toLowerCase()] ?? 1));
  if (rate === 0 ? Number(digits) === 0 : rate >= 10_000 && rate < 1e15) return rate;
  throw new UsageError(
    `-relay-rate must be 0, or bytes a second from 10kB on, such as 10MB, got ${JSON.stringify(text)}.`,
  );
}

function shapeJson(shape: Shape) {
  return {
    Relays: shape.relays,
    Through: shape.through,
    Apart: shape.apart,
    RelayConnections: shape.connectionsMax,
    RelayRate: shape.bytesPerSecond,
  };
}

/** The fields as the flags spell them. The order of pairs means nothing, and no relay is not the default. */
function comparable(shape: Shape) {
  const { relays, through, apart } = shape;
  return {
    ...shapeJson(shape),
    Relays: relays === undefined ? 'default' : relays.toSorted().join() || 'none',
    Through: through.map(keyOf).sort(),
    Apart: apart.map(keyOf).sort(),
  };
}

function shapeText({ relays, through, apart, connectionsMax, bytesPerSecond }: Shape): string {
  const pairs = (all: readonly Pair[]): string =>
    all.map((pair) => pair.join(':')).join(' ') || 'none';
  const usual = 'those that accept connections, for those that only dial out';
  const rate = bytesPerSecond === 0 ? '' : ` and ${bytesPerSecond / 1e6} MB/s`;
  return columns([
    ['Relays', relays === undefined ? usual : relays.join(' ') || 'none'],
    ['Through a relay', pairs(through)],
    ['Apart', pairs(apart)],
    [
      'Limit',
      `${connectionsMax} connections${rate} for each datacenter, at each gateway of a relay`,
    ],
  ]);
}

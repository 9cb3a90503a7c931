/**
 * Makes the script of one call from a seed. One end, the closer, decides how the call ends. The other end
 * reads until that end, and meanwhile writes whatever its own steps say.
 *
 * A script must have the same outcome in each run over plain TCP. So a closer that may cause a reset first
 * waits until its bytes are acknowledged: TCP promises nothing for those that are still in its buffer.
 */

import { createSeededRandom } from '../../../../src/world/simulated/random.ts';

export type Step =
  | { readonly write: number }
  | { readonly pauseMs: number }
  | 'half-close'
  /** Reads one byte of the other end's greeting, and leaves the rest unread. */
  | 'await greeting'
  /** Writes a few bytes now and then, until a write fails. */
  | 'ping';

/** The system closes the sockets of a process that dies, so a death is a `close`, with or without unread input. */
const ENDINGS = ['in order', 'close', 'close with unread input', 'reset'] as const;

export interface Reading {
  readonly afterMs: number;
  /** The pause after each 64 KiB. */
  readonly restMs: number;
}

export interface Script {
  readonly seed: number;
  readonly closerIs: 'caller' | 'service';
  readonly ending: (typeof ENDINGS)[number];
  readonly closer: { readonly steps: readonly Step[]; readonly reading: Reading | undefined };
  /** `writesFirst`: it reads nothing until its steps are done, as a program that uploads. */
  readonly other: {
    readonly steps: readonly Step[];
    readonly reading: Reading;
    readonly writesFirst: boolean;
  };
  /** The other end writes while the closer closes, so TCP itself shows either an end or an error. */
  readonly isRace: boolean;
}

const GREETING_BYTES = 100;
/** Every socket buffer takes so much, whether or not its owner reads. */
export const SMALL_BYTES = 20_000;

/** `largestBytes` bounds one write. */
export function scriptOf(seed: number, largestBytes: number): Script {
  const random = createSeededRandom(seed);
  const pick = <T>(among: readonly T[]): T => among[random.uint32() % among.length] as T;
  const writes = (mostBytes: number): Step[] =>
    Array.from({ length: pick([0, 1, 1, 2, 3]) }, (): Step[] => [
      { write: Math.ceil(mostBytes * pick([random.float(), random.float() ** 8])) || 1 },
      ...(random.chance(0.3) ? [{ pauseMs: pick([1, 20, 250]) }] : []),
    ]).flat();
  const reading = (): Reading => ({ afterMs: pick([0, 0, 50, 600]), restMs: pick([0, 0, 5, 30]) });
  const sometimes = (step: Step, share: number): Step[] => (random.chance(share) ? [step] : []);

  const [closerIs, ending] = [pick(['caller', 'service'] as const), pick(ENDINGS)];
  const isOrderly = ending === 'in order';
  const leavesUnread = ending === 'close with unread input';
  const writesFirst = !isOrderly && random.chance(0.25);
  const closerSteps: Step[] = [
    ...(leavesUnread ? (['await greeting'] as const) : []),
    ...writes(writesFirst ? SMALL_BYTES / 4 : largestBytes),
    ...sometimes('half-close', isOrderly ? 1 : 0.15),
  ];
  const otherSteps: Step[] = [
    ...(leavesUnread ? [{ write: GREETING_BYTES }, { pauseMs: 20 }] : []),
    ...(random.chance(0.7) ? writes(largestBytes) : []),
    ...(isOrderly || random.chance(0.3) ? sometimes('half-close', 0.6) : sometimes('ping', 0.6)),
  ];
  const closerReads = isOrderly || (!leavesUnread && random.chance(0.5));
  return {
    ...{ seed, closerIs, ending },
    closer: { steps: closerSteps, reading: closerReads ? reading() : undefined },
    other: { steps: otherSteps, reading: reading(), writesFirst },
    isRace: ending === 'close' && otherSteps.some((step) => step !== 'half-close'),
  };
}

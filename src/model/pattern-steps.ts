/**
 * Matches a regular expression with pauses. The library matches a text in one go, which takes seconds for
 * a large expression and a long text. This runs the program that the library has compiled: for each
 * character, it advances all instructions that the text so far can have reached (Thompson's method).
 */

import type { Steps } from '../world/turns.ts';

/** An instruction of re2js. A test compares both matchers, since the library does not document this form. */
interface Instruction {
  readonly op: number;
  readonly out: number;
  readonly arg: number;
  readonly runes: Int32Array;
  matchRune(codePoint: number): boolean;
}

interface CompiledProgram {
  readonly start: number;
  readonly inst: readonly Instruction[];
}

const OP = {
  branch: 1,
  branchToMatch: 2,
  capture: 3,
  assertion: 4,
  match: 6,
  nothing: 7,
  /** This code and the higher ones consume a character. */
  character: 8,
} as const;

/** The bits in the argument of an assertion. */
const AT = {
  lineStart: 1,
  lineEnd: 2,
  textStart: 4,
  textEnd: 8,
  wordBoundary: 16,
  noWordBoundary: 32,
} as const;

const NO_CHARACTER = -1;
const NEWLINE = 10;
const WORD_CHARACTER = /\w/;
/** The instructions that are visited between two pauses, unless one character takes more. */
const VISITS_IN_STEP = 8_192;

/** A copy of a program in a thirtieth of its memory, since each paused match keeps one. */
export class PackedProgram {
  readonly #start: number;
  readonly #ops: Uint8Array;
  readonly #outs: Uint16Array;
  /** For a character, its place in `#classes`. */
  readonly #args: Uint16Array;
  readonly #classes: Instruction[] = [];

  /** The program must have fewer than 65,536 instructions. */
  constructor({ start, inst }: CompiledProgram) {
    const places = new Map<unknown, number>();
    const placeClass = (instruction: Instruction): number => {
      const { runes, arg } = instruction;
      // The repetitions of a larger class share its table.
      const key = runes.length > 2 ? runes : `${arg} ${runes[0]} ${runes[1]}`;
      const place = places.get(key) ?? this.#classes.push(instruction) - 1;
      places.set(key, place);
      return place;
    };
    this.#start = start;
    this.#ops = new Uint8Array(inst.length);
    this.#outs = new Uint16Array(inst.length);
    this.#args = new Uint16Array(inst.length);
    inst.forEach((one, at) => {
      this.#ops[at] = one.op;
      this.#outs[at] = one.out;
      this.#args[at] = one.op < OP.character ? one.arg : placeClass(one);
    });
  }

  /** Whether the expression matches anywhere in the text. */
  *match(text: string): Steps<boolean> {
    const run: Run = {
      reached: [],
      visitedAt: new Int32Array(this.#ops.length).fill(-1),
      visits: 0,
    };
    let before = NO_CHARACTER;
    for (let at = 0; at <= text.length; at += before > 0xffff ? 2 : 1) {
      const character = text.codePointAt(at) ?? NO_CHARACTER;
      if (this.#advance(run, at, before, character)) return true;
      before = character;
      if (run.visits < VISITS_IN_STEP) continue;
      run.visits = 0;
      yield;
    }
    return false;
  }

  /** Consumes one character. Returns true instead if a match ends before it. */
  #advance(run: Run, at: number, before: number, character: number): boolean {
    const open = run.reached;
    run.reached = [];
    for (let place: number | undefined = this.#start; place !== undefined; place = open.pop()) {
      if (run.visitedAt[place] === at) continue;
      run.visitedAt[place] = at;
      run.visits += 1;
      const op = this.#ops[place] ?? 0;
      const out = this.#outs[place] ?? 0;
      const arg = this.#args[place] ?? 0;
      if (op === OP.match) return true;
      if (op === OP.branch || op === OP.branchToMatch) open.push(out, arg);
      else if (op === OP.capture || op === OP.nothing) open.push(out);
      else if (op === OP.assertion && (arg & ~describePlace(before, character)) === 0)
        open.push(out);
      else if (
        op >= OP.character &&
        character !== NO_CHARACTER &&
        this.#classes[arg]?.matchRune(character)
      ) {
        run.reached.push(out);
      }
    }
    return false;
  }
}

/** One match in progress. */
interface Run {
  /** The instructions that follow the last character. */
  reached: number[];
  /** For each instruction, the position in the text at which it was last visited. */
  readonly visitedAt: Int32Array;
  visits: number;
}

/** The assertions that hold between two characters. */
function describePlace(before: number, after: number): number {
  let bits: number =
    isWordCharacter(before) === isWordCharacter(after) ? AT.noWordBoundary : AT.wordBoundary;
  if (before === NO_CHARACTER) bits |= AT.textStart;
  if (before === NO_CHARACTER || before === NEWLINE) bits |= AT.lineStart;
  if (after === NO_CHARACTER) bits |= AT.textEnd;
  if (after === NO_CHARACTER || after === NEWLINE) bits |= AT.lineEnd;
  return bits;
}

function isWordCharacter(codePoint: number): boolean {
  return codePoint !== NO_CHARACTER && WORD_CHARACTER.test(String.fromCodePoint(codePoint));
}

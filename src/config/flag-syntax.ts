/**
 * Parses command-line flags as Go's `flag` package does, since scripts written for Consul rely on
 * it: one or two dashes, `-name value` or `-name=value`, booleans without a value. No flag follows
 * `--`. Unlike in Go, flags may follow arguments where that cannot change the meaning of a line.
 */

export type FlagKind = 'string' | 'bool' | 'int' | 'duration' | 'list';

export interface FlagSpec {
  readonly name: string;
  readonly kind: FlagKind;
  readonly help: string;
  /** The default that the help text shows; the command itself applies it. */
  readonly fallback?: string;
  /** Whether the command ignores the flag. Giving it prints a warning that includes `help`. */
  readonly isIgnored?: boolean;
  /** Whether an empty value has a meaning. A command that changes something refuses it otherwise. */
  readonly mayBeEmpty?: boolean;
  /** Whether a message that repeats the command must leave the value out. */
  readonly isSecret?: boolean;
}

export type FlagValue = string | boolean | number | readonly string[];

export interface ParsedFlags {
  /** Only the flags that were given; lists in order of the command line. */
  readonly values: ReadonlyMap<string, FlagValue>;
  /** The arguments: all that is not a flag. */
  readonly rest: readonly string[];
}

export type FlagsOutcome =
  | { readonly ok: true; readonly flags: ParsedFlags }
  /** `help` is set for `-h` and `-help`, which are not errors. */
  | { readonly ok: false; readonly help: boolean; readonly text: string };

/**
 * What the arguments are, which decides what a word with a dash means after the first of them.
 *
 * - `one`: there is no second argument, so it is a flag.
 * - `several`: it is a flag if there is one of that name, and else an argument, such as `-5`.
 * - `pair`: as `several`, but if only one word follows, that is the second argument.
 * - `verbatim`: it is an argument, as in Go. For the command line of another program.
 */
export type ArgumentKind = 'one' | 'several' | 'pair' | 'verbatim';

const HELP = ['h', 'help'];

interface SplitFlag {
  readonly name: string;
  readonly value: string | undefined;
}

/** Parses `args` by `specs`. Never throws; error texts are Go's. */
export function parseFlags(
  specs: readonly FlagSpec[],
  args: readonly string[],
  kind: ArgumentKind = 'verbatim',
): FlagsOutcome {
  const byName = new Map(specs.map((spec) => [spec.name, spec]));
  const values = new Map<string, FlagValue>();
  const rest: string[] = [];
  let position = 0;
  while (position < args.length) {
    const argument = args[position] as string;
    if (argument === '--') {
      position += 1;
      break;
    }
    const split = splitFlag(argument);
    const isKnown = split !== undefined && (byName.has(split.name) || HELP.includes(split.name));
    const hasDash = argument.length > 1 && argument.startsWith('-');
    const isFlag = hasDash && (isKnown || rest.length === 0 || kind === 'one');
    const isPair = kind === 'pair' && rest.length === 0 && args.length - position === 2;
    if (!isFlag && (kind === 'verbatim' || isPair)) break;
    position += 1;
    if (!isFlag) {
      rest.push(argument);
      continue;
    }
    if (split === undefined) return refusal(`bad flag syntax: ${argument}`);
    const spec = byName.get(split.name);
    if (spec === undefined) {
      if (isKnown) return { ok: false, help: true, text: '' };
      return refusal(`flag provided but not defined: -${split.name}`);
    }
    let text = split.value;
    if (text === undefined && spec.kind !== 'bool') {
      text = args[position];
      if (text === undefined) return refusal(`flag needs an argument: -${split.name}`);
      position += 1;
    }
    const problem = store(values, spec, text ?? 'true');
    if (problem !== undefined) return refusal(problem);
  }
  return { ok: true, flags: { values, rest: [...rest, ...args.slice(position)] } };
}

function splitFlag(argument: string): SplitFlag | undefined {
  const body = argument.startsWith('--') ? argument.slice(2) : argument.slice(1);
  if (body === '' || body.startsWith('-') || body.startsWith('=')) return undefined;
  const equals = body.indexOf('=');
  if (equals < 0) return { name: body, value: undefined };
  return { name: body.slice(0, equals), value: body.slice(equals + 1) };
}

function refusal(text: string): FlagsOutcome {
  return { ok: false, help: false, text };
}

const GO_TRUE = new Set(['1', 't', 'T', 'true', 'TRUE', 'True']);
const GO_FALSE = new Set(['0', 'f', 'F', 'false', 'FALSE', 'False']);

function store(values: Map<string, FlagValue>, spec: FlagSpec, text: string): string | undefined {
  switch (spec.kind) {
    case 'string':
    case 'duration':
      values.set(spec.name, text);
      return undefined;
    case 'bool':
      if (!GO_TRUE.has(text) && !GO_FALSE.has(text)) {
        return `invalid boolean value "${text}" for -${spec.name}: parse error`;
      }
      values.set(spec.name, GO_TRUE.has(text));
      return undefined;
    case 'int':
      if (!/^[+-]?\d+$/.test(text)) {
        return `invalid value "${text}" for flag -${spec.name}: parse error`;
      }
      values.set(spec.name, Number(text));
      return undefined;
    case 'list':
      values.set(spec.name, [...listOf(values, spec.name), text]);
      return undefined;
  }
}

function listOf(values: ReadonlyMap<string, FlagValue>, name: string): readonly string[] {
  const value = values.get(name);
  return Array.isArray(value) ? value : [];
}

/** Typed access to parsed flags; each method throws if the flag is of another kind. */
export class Flags {
  readonly #parsed: ParsedFlags;

  constructor(parsed: ParsedFlags) {
    this.#parsed = parsed;
  }

  get rest(): readonly string[] {
    return this.#parsed.rest;
  }

  has(name: string): boolean {
    return this.#parsed.values.has(name);
  }

  /** Whether a flag of any kind is given, with another value than false or ''. */
  isOn(name: string): boolean {
    return Boolean(this.#parsed.values.get(name));
  }

  /** Whether some flag is given with nothing after its `=`. */
  hasEmptyValue(): boolean {
    return [...this.#parsed.values.values()].flat().includes('');
  }

  string(name: string): string | undefined {
    const value = this.#parsed.values.get(name);
    if (value !== undefined && typeof value !== 'string') throw kindError(name, 'string');
    return value;
  }

  bool(name: string): boolean {
    const value = this.#parsed.values.get(name) ?? false;
    if (typeof value !== 'boolean') throw kindError(name, 'bool');
    return value;
  }

  int(name: string): number | undefined {
    const value = this.#parsed.values.get(name);
    if (value !== undefined && typeof value !== 'number') throw kindError(name, 'int');
    return value;
  }

  list(name: string): readonly string[] {
    return listOf(this.#parsed.values, name);
  }
}

function kindError(name: string, kind: FlagKind): TypeError {
  return new TypeError(`flag -${name} is not of kind ${kind}`);
}

/** The `Options` part of a help text, flags in alphabetical order. */
export function describeFlags(specs: readonly FlagSpec[]): string {
  return [...specs]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((spec) => {
      const placeholder =
        spec.kind === 'bool' ? '' : `=<${spec.kind === 'list' ? 'value' : spec.kind}>`;
      const fallback = spec.fallback === undefined ? '' : ` (default ${spec.fallback})`;
      return `  -${spec.name}${placeholder}\n     ${spec.help}${fallback}`;
    })
    .join('\n\n');
}

/**
 * The row of a configuration key: its type, its default, the effect of its value, its rule, and its
 * places in the plan and in `DebugConfig`. The tables in this directory have one row per key.
 */

import { parseGoDurationMs } from '../../base/go/duration.ts';
import type { Rule } from './rules.ts';

/** `opaque` keys hold definitions, which are checked by the code that uses them. */
export type KeyKind = 'string' | 'bool' | 'int' | 'float' | 'duration' | 'list' | 'map' | 'opaque';

interface KeyNotes<Value, Path extends string> {
  /**
   * The field of the plan that gets the value, such as `dns.nodeTtlMs`; durations are in
   * milliseconds. Absent if `plan.ts` computes a field from the value.
   */
  readonly plan?: Path;
  /**
   * The name in `DebugConfig` of `/v1/agent/self`, such as `DNSSOA.Retry`; never for a secret. It
   * shows the field `plan`, or the default of a key without effect.
   */
  readonly debug?: string;
  /** Values that stand for the default. */
  readonly defaultIf?: 'empty' | 'zero' | 'not positive';
  readonly rule?: Rule<Value>;
}

interface Choices<Value extends string> {
  readonly values: readonly Value[];
  /** The error for any other value. */
  readonly refusal: (value: string) => string;
}

export interface KeyDescription<Value = unknown, Path extends string = string>
  extends KeyNotes<never, Path>,
    Partial<Choices<string>> {
  readonly kind: KeyKind;
  /** The default as it is written in a file; empty: none. */
  readonly defaultText: string;
  readonly defaultValue: Value;
  readonly use: KeyUse;
  /** The version of Consul that added the key; absent: 1.9 or older. */
  readonly since?: string;
}

export type KeyUse =
  /** `file` reads the value, at the start only or at each reload too. */
  | {
      readonly kind: 'read';
      readonly when: 'start' | 'reload';
      readonly file: string;
      readonly effect: string;
    }
  /** Accepted with a warning that names the missing feature, unless the value is one of `fine`. */
  | { readonly kind: 'lacking'; readonly lack: string; readonly fine: readonly unknown[] }
  /** Accepted with Consul's warning: Consul's open source edition ignores it too. */
  | { readonly kind: 'enterprise' }
  /** An old spelling of the key `name`. */
  | { readonly kind: 'renamed'; readonly name: string }
  /** Ignored by Consul since before 1.9, with a warning that it should be removed. */
  | { readonly kind: 'dropped' }
  /** Known, but never allowed at this place; `text` is Consul's reason. */
  | { readonly kind: 'refused'; readonly text: string };

/** In place of a default: the value is `undefined` unless it is set. */
export const NONE = undefined;

export type DurationText = `${number}${'ms' | 's' | 'm' | 'h'}`;

/** `NoInfer`: the type of a row follows from its arguments, not from the table around it. */
type Row<Value, Default, Path extends string> = NoInfer<
  KeyDescription<Value | Extract<Default, undefined>, Path>
>;

function scalar<Written, Value = Written>(kind: KeyKind, read?: (written: Written) => Value) {
  return <Default extends Written | undefined, const Path extends string = never>(
    written: Default,
    use: KeyUse,
    notes?: KeyNotes<Value, Path>,
  ) => {
    const defaultValue = read && written !== undefined ? read(written) : written;
    const defaultText = String(written ?? '');
    return { kind, defaultText, defaultValue, use, ...notes } as Row<Value, Default, Path>;
  };
}

function collection<Value>(kind: KeyKind, defaultValue: Value) {
  return <const Path extends string = never>(
    use: KeyUse,
    notes?: KeyNotes<Value, Path>,
  ): Row<Value, never, Path> => ({ kind, defaultText: '', defaultValue, use, ...notes });
}

export const text = scalar<string>('string');
export const bool = scalar<boolean>('bool');
export const int = scalar<number>('int');
export const float = scalar<number>('float');
export const duration = scalar(
  'duration',
  (written: DurationText) => parseGoDurationMs(written) ?? 0,
);
export const list = collection<readonly string[]>('list', []);
export const map = collection<Readonly<Record<string, string>>>('map', {});
export const opaque = collection<unknown>('opaque', undefined);

/** A text with a fixed set of values. */
export function choice<
  const Value extends string,
  Default extends Value | undefined,
  const Path extends string = never,
>(written: Default, use: KeyUse, notes: Choices<Value> & KeyNotes<string, Path>) {
  return text(written, use, notes) as Row<Value, Default, Path>;
}

/** `file` reads the value once; a change requires a restart. */
export function atStart(file: string, effect: string): KeyUse {
  return { kind: 'read', when: 'start', file, effect };
}

/** `file` applies a changed value while the agent runs. */
export function live(file: string, effect: string): KeyUse {
  return { kind: 'read', when: 'reload', file, effect };
}

/**
 * The value has no effect. `lack` completes "no effect, since …". There is no warning for values
 * that disable a feature, nor for those in `fine`.
 */
export function lacks(lack: string, ...fine: readonly unknown[]): KeyUse {
  return { kind: 'lacking', lack, fine };
}

export function renamed(name: string): KeyUse {
  return { kind: 'renamed', name };
}

export function refused(text: string): KeyUse {
  return { kind: 'refused', text };
}

export const ENTERPRISE: KeyUse = { kind: 'enterprise' };
export const DROPPED: KeyUse = { kind: 'dropped' };

export type KeyTable = Readonly<Record<string, KeyDescription>>;

/** Marks the keys of `table` as added in this version of Consul. */
export function since<Table extends KeyTable>(version: string, table: Table): Table {
  const rows = Object.entries(table).map(([key, row]) => [key, { ...row, since: version }]);
  return Object.fromEntries(rows);
}

/** The keys of `table` as those of the object `name`. */
export function under<Name extends string, Table extends KeyTable>(
  name: Name,
  table: Table,
): { readonly [Key in keyof Table & string as `${Name}.${Key}`]: Table[Key] } {
  const rows = Object.entries(table).map(([key, row]) => [`${name}.${key}`, row]);
  return Object.fromEntries(rows);
}

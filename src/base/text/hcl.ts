/**
 * Parses HCL version 1, the language of agent configurations and ACL rules: `key = value`, blocks
 * with labels, lists, heredocs, three kinds of comments. A single block becomes an object, repeated
 * blocks become a list of objects, so that HCL and JSON give the same result.
 */

import { placeIn } from './file.ts';

export type HclObject = Readonly<Record<string, unknown>>;

/** Position and reason of a syntax error: `At 3:7: expected a value`. */
export class HclError extends Error {
  override readonly name = 'HclError';
  readonly line: number;
  readonly column: number;

  constructor(reason: string, line: number, column: number) {
    super(`At ${line}:${column}: ${reason}`);
    this.line = line;
    this.column = column;
  }
}

/** Maximum nesting of objects and lists. */
export const HCL_DEPTH_MAX = 64;

/** A key that is assigned several values keeps the last one, or has a list of them all. */
type Repeats = 'last' | 'listed';

/** Throws an `HclError`. Each value takes far more memory than its text, so callers set a limit. */
export function parseHcl(
  text: string,
  repeats: Repeats = 'last',
  valuesMax = Number.POSITIVE_INFINITY,
): HclObject {
  return new Parser(text, repeats, valuesMax).file();
}

/** A value with its offset `at` in the text. A label is a member whose value is the block's body. */
export type HclNode = {
  readonly at: number;
} /** `written` is the text of a number that is not in its plain form, such as `0042` or `1e3`. */ & (
  | { readonly scalar: unknown; readonly written?: string }
  | { readonly items: readonly HclNode[] }
  | { readonly members: readonly HclMember[] }
);

export interface HclMember {
  readonly name: string;
  readonly at: number;
  readonly value: HclNode;
}

/** Parses HCL or JSON, and keeps all positions and repeated keys. Throws an `HclError`. */
export function parseHclTree(text: string): HclNode {
  // This finds all syntax errors, so the second pass can rely on the form of the text.
  parseHcl(text);
  return new Parser(text, 'last', Number.POSITIVE_INFINITY).tree();
}

const IDENTIFIER = /[\p{L}_][\p{L}\p{N}_.-]*/uy;
const NUMBER = /-?(?:0[xX][0-9a-fA-F]+|\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)/y;
const BLANK = /\s+|#[^\r\n]*|\/\/[^\r\n]*|\/\*[\s\S]*?\*\//y;
const HEREDOC = /<<(-?)([\p{L}\p{N}_]+)\r?\n/uy;

const ESCAPES: Readonly<Record<string, string>> = {
  n: '\n',
  t: '\t',
  r: '\r',
  a: '\x07',
  b: '\b',
  f: '\f',
  v: '\v',
  '\\': '\\',
  '"': '"',
  '/': '/',
};

class Parser {
  readonly #text: string;
  readonly #repeats: Repeats;
  readonly #valuesMax: number;
  #at = 0;
  #depth = 0;
  #values = 0;

  constructor(text: string, repeats: Repeats, valuesMax: number) {
    this.#valuesMax = valuesMax;
    this.#repeats = repeats;
    this.#text = text.replace(/^\ufeff/, '');
  }

  /** Braces around the whole file are allowed, since some HCL files contain JSON. */
  file(): HclObject {
    this.#skip();
    const object = this.#text[this.#at] === '{' ? this.#object() : this.#items(undefined);
    this.#skip();
    if (this.#at < this.#text.length) throw this.#error('expected a key');
    return object;
  }

  tree(): HclNode {
    this.#skip();
    if (this.#text[this.#at] === '{') return this.#node();
    return { at: this.#at, members: this.#sequence(() => this.#member()) };
  }

  #node(): HclNode {
    this.#skip();
    const at = this.#at;
    const opening = this.#text[at];
    if (opening !== '{' && opening !== '[') {
      const scalar = this.#value();
      const written = typeof scalar === 'number' ? this.#text.slice(at, this.#at) : '';
      return written === '' || written === String(scalar)
        ? { at, scalar }
        : { at, scalar, written };
    }
    this.#at += 1;
    return opening === '{'
      ? { at, members: this.#sequence(() => this.#member()) }
      : { at, items: this.#sequence(() => this.#node()) };
  }

  #member(): HclMember {
    const at = this.#at;
    const name = this.#key();
    this.#skip();
    const next = this.#text[this.#at];
    if (next === '=' || next === ':') this.#at += 1;
    else if (next !== '{') return { name, at, value: { at, members: [this.#member()] } };
    return { name, at, value: this.#node() };
  }

  /** Reads up to the closing bracket, which is consumed, or to the end. */
  #sequence<Item>(read: () => Item): readonly Item[] {
    const items: Item[] = [];
    for (this.#skip(); !'}]'.includes(this.#text[this.#at] ?? '}'); this.#skip()) {
      if (this.#text[this.#at] === ',') this.#at += 1;
      else items.push(read());
    }
    this.#at += 1;
    return items;
  }

  /** Parses items up to `close`, which is not consumed, or to the end. */
  #items(close: '}' | undefined): HclObject {
    const object: Record<string, unknown> = Object.create(null) as Record<string, unknown>;
    for (;;) {
      this.#skip();
      if (this.#at >= this.#text.length || this.#text[this.#at] === close) return { ...object };
      this.#item(object);
      this.#skip();
      if (this.#text[this.#at] === ',') this.#at += 1;
    }
  }

  #item(object: Record<string, unknown>): void {
    const name = this.#key();
    const labels: string[] = [];
    for (;;) {
      this.#skip();
      const next = this.#text[this.#at];
      if (next === '=' || next === ':') {
        if (labels.length > 0) throw this.#error('a block with labels takes no value');
        this.#at += 1;
        const value = this.#value();
        if (isHclObject(value)) addBlock(object, name, value);
        else if (this.#repeats === 'last' || !(name in object)) object[name] = value;
        else for (const one of [value].flat()) append(object, name, one);
        return;
      }
      if (next === '{') {
        this.#count(1 + labels.length);
        const body = this.#object();
        const nested = labels.reduceRight<HclObject>((inner, label) => ({ [label]: inner }), body);
        addBlock(object, name, nested);
        return;
      }
      labels.push(this.#key());
      if (labels.length > HCL_DEPTH_MAX) throw this.#error(`more than ${HCL_DEPTH_MAX} labels`);
    }
  }

  #count(values: number): void {
    this.#values += values;
    if (this.#values > this.#valuesMax) throw this.#error(`more than ${this.#valuesMax} values`);
  }

  #key(): string {
    if (this.#text[this.#at] === '"') return this.#string();
    const word = this.#match(IDENTIFIER);
    if (word === undefined) throw this.#error('expected a key, "=" or "{"');
    return word;
  }

  #value(): unknown {
    this.#count(1);
    this.#skip();
    const next = this.#text[this.#at];
    if (next === '"') return this.#string();
    if (next === '{') return this.#object();
    if (next === '[') return this.#list();
    if (next === '<') return this.#heredoc();
    const number = this.#match(NUMBER);
    if (number !== undefined) return Number(number);
    const start = this.#at;
    const word = this.#match(IDENTIFIER);
    if (word === 'true' || word === 'false') return word === 'true';
    if (word === 'null') return null;
    this.#at = start;
    throw this.#error('expected a value');
  }

  #object(): HclObject {
    this.#enter();
    this.#at += 1;
    const object = this.#items('}');
    if (this.#text[this.#at] !== '}') {
      // Consul's parser has read past the end twice by then, so its column is one higher.
      const { line, column } = placeIn(this.#text, this.#at);
      throw new HclError('object expected closing RBRACE got: EOF', line, column + 1);
    }
    this.#at += 1;
    this.#depth -= 1;
    return object;
  }

  #list(): readonly unknown[] {
    this.#enter();
    this.#at += 1;
    const items: unknown[] = [];
    for (;;) {
      this.#skip();
      if (this.#text[this.#at] === ']') break;
      items.push(this.#value());
      this.#skip();
      if (this.#text[this.#at] === ',') this.#at += 1;
      else if (this.#text[this.#at] !== ']') throw this.#error('list expected "," or "]"');
    }
    this.#at += 1;
    this.#depth -= 1;
    return items;
  }

  #string(): string {
    const start = this.#at;
    // Joined letter by letter, a text would take 32 bytes for each.
    const parts: string[] = [];
    let from = start + 1;
    let braces = 0;
    for (this.#at += 1; ; this.#at += 1) {
      const char = this.#text[this.#at];
      if (char === undefined || (char === '\n' && braces === 0)) {
        this.#at = start;
        throw this.#error('literal not terminated');
      }
      if (braces === 0 && char === '"') break;
      // `${…}` is kept unchanged; quotes inside it do not end the string.
      if (char === '$' && this.#text[this.#at + 1] === '{') braces += 1;
      else if (char === '}' && braces > 0) braces -= 1;
      else if (char === '\\' && braces === 0) {
        parts.push(this.#text.slice(from, this.#at) + this.#escape());
        from = this.#at + 1;
      }
    }
    parts.push(this.#text.slice(from, this.#at));
    this.#at += 1;
    return parts.join('');
  }

  /** Starts at the backslash and stops at the last character of the escape. */
  #escape(): string {
    this.#at += 1;
    const char = this.#text[this.#at] ?? '';
    const plain = ESCAPES[char];
    if (plain !== undefined) return plain;
    const digits = { x: 2, u: 4, U: 8 }[char];
    const hex = digits && this.#text.slice(this.#at + 1, this.#at + 1 + digits);
    if (!digits || !hex || hex.length < digits || !/^[0-9a-fA-F]+$/.test(hex)) {
      throw this.#error('illegal char escape');
    }
    const code = Number.parseInt(hex, 16);
    if (code > 0x10ffff) throw this.#error('illegal char escape');
    this.#at += digits;
    return String.fromCodePoint(code);
  }

  #heredoc(): string {
    const start = this.#at;
    HEREDOC.lastIndex = this.#at;
    const head = HEREDOC.exec(this.#text);
    if (head === null) throw this.#error('expected a heredoc');
    const lines: string[] = [];
    let at = HEREDOC.lastIndex;
    for (;;) {
      const end = this.#text.indexOf('\n', at);
      const line = this.#text.slice(at, end < 0 ? undefined : end).replace(/\r$/, '');
      if (line.trim() === head[2]) {
        this.#at = end < 0 ? this.#text.length : end;
        break;
      }
      if (end < 0) {
        this.#at = start;
        throw this.#error('heredoc not terminated');
      }
      this.#count(1);
      lines.push(line);
      at = end + 1;
    }
    return (head[1] === '-' ? unindented(lines) : lines).map((line) => `${line}\n`).join('');
  }

  #enter(): void {
    this.#depth += 1;
    if (this.#depth > HCL_DEPTH_MAX) throw this.#error('nested too deeply');
  }

  /** Skips one match at a time: a repeated expression overflows the stack on long texts. */
  #skip(): void {
    let found = this.#match(BLANK);
    while (found !== undefined) found = this.#match(BLANK);
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text);
    if (found === null) return undefined;
    this.#at = pattern.lastIndex;
    return found[0];
  }

  #error(reason: string): HclError {
    const { line, column } = placeIn(this.#text, this.#at);
    return new HclError(reason, line, column);
  }
}

function addBlock(object: Record<string, unknown>, name: string, block: HclObject): void {
  const before = object[name];
  if (Array.isArray(before) || isHclObject(before)) append(object, name, block);
  else object[name] = block;
}

/** In place: a copy for each block would make the cost grow with the square of their number. */
function append(object: Record<string, unknown>, name: string, value: unknown): void {
  const before = object[name];
  if (Array.isArray(before)) before.push(value);
  else object[name] = [before, value];
}

function unindented(lines: readonly string[]): readonly string[] {
  const indents = lines
    .filter((line) => line.trim() !== '')
    .map((line) => line.length - line.trimStart().length);
  const indent = indents.length === 0 ? 0 : indents.reduce((a, b) => Math.min(a, b));
  return lines.map((line) => line.slice(indent));
}

export function isHclObject(value: unknown): value is HclObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Reads the first JSON value of a text as Go's decoder does: the rest of the text is ignored, a
 * text that ends early is `EOF` (when empty) or `unexpected EOF`, integers keep all their digits.
 */

export type JsonValue =
  null | boolean | string | JsonNumber | readonly JsonValue[] | ReadonlyMap<string, JsonValue>;

/** A number as it was written. */
export class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Invalid JSON; the message is Go's or close to it. */
export class JsonDecodeError extends Error {
  override readonly name = 'JsonDecodeError';
  /** Offset of the invalid character; absent when the error concerns the whole text. */
  readonly at?: number;

  constructor(message: string, at?: number) {
    super(message);
    if (at !== undefined) this.at = at;
  }
}

/** Go refuses deeper nesting. */
const DEPTH_MAX = 10_000;
/** Our limit is lower, because parsing is recursive. */
const NESTING_MAX = Math.min(DEPTH_MAX, 512);

/** Limit for objects, lists and scalars in one body: each takes more memory than its text. */
export const VALUES_MAX = 262_144;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const BLANK_CODE = 0x20;

const SLICED_TEXT_MAX = 2_048;
/** V8 copies shorter slices itself. */
const SLICE_LENGTH_MIN = 13;
const NO_ENTRIES: ReadonlyMap<string, JsonValue> = new Map();

const SHORT_TEXT_MAX = 24;
/** A quote, a backslash or a control character. */
const NOT_PLAIN = /[^ !#-[\]-\uffff]/g;

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const SPACE = 0x20;
const BLANK = /[ \t\r\n]*/y;
/** Parses the first value of `text`; throws a JsonDecodeError. */
export function parseJson(text: string, valuesMax: number = VALUES_MAX): JsonValue {
  return new Parser(text, valuesMax).first();
}

/** Why `text` as a whole is not one JSON value; `undefined` if it is. */
export function wholeJsonFault(text: string): JsonDecodeError | undefined {
  try {
    new Parser(text, VALUES_MAX).whole();
    return undefined;
  } catch (error) {
    if (error instanceof JsonDecodeError) return error;
    throw error;
  }
}

class Parser {
  readonly #text: string;
  readonly #valuesMax: number;
  #at = 0;
  #values = 0;

  constructor(text: string, valuesMax: number) {
    this.#text = text;
    this.#valuesMax = valuesMax;
  }

  first(): JsonValue {
    this.#skipBlanks();
    if (this.#at >= this.#text.length) throw new JsonDecodeError('EOF');
    return this.#value(0);
  }

  whole(): JsonValue {
    const value = this.first();
    this.#skipBlanks();
    if (this.#at < this.#text.length) throw this.#unexpected('after top-level value');
    return value;
  }

  #value(depth: number): JsonValue {
    if (depth > NESTING_MAX) throw new JsonDecodeError('exceeded max depth');
    this.#values += 1;
    if (this.#values > this.#valuesMax) {
      throw new JsonDecodeError(`more than ${this.#valuesMax} values`);
    }
    this.#skipBlanks();
    switch (this.#text[this.#at]) {
      case undefined:
        throw this.#cut();
      case '{':
        return this.#object(depth);
      case '[':
        return this.#array(depth);
      case '"':
        return this.#string();
      case 't':
        return this.#word('true', true);
      case 'f':
        return this.#word('false', false);
      case 'n':
        return this.#word('null', null);
      default:
        return this.#number();
    }
  }

  #object(depth: number): ReadonlyMap<string, JsonValue> {
    this.#at += 1;
    this.#skipBlanks();
    if (this.#take('}')) return NO_ENTRIES;
    const entries = new Map<string, JsonValue>();
    for (;;) {
      this.#skipBlanks();
      if (this.#peek() !== '"') {
        throw this.#unexpected('looking for beginning of object key string');
      }
      const key = this.#string();
      this.#skipBlanks();
      if (!this.#take(':')) throw this.#unexpected('after object key');
      entries.set(key, this.#value(depth + 1));
      this.#skipBlanks();
      if (this.#take('}')) return entries;
      if (!this.#take(',')) throw this.#unexpected('after object key:value pair');
    }
  }

  #array(depth: number): readonly JsonValue[] {
    const items: JsonValue[] = [];
    this.#at += 1;
    this.#skipBlanks();
    if (this.#take(']')) return items;
    for (;;) {
      items.push(this.#value(depth + 1));
      this.#skipBlanks();
      if (this.#take(']')) return items;
      if (!this.#take(',')) throw this.#unexpected('after array element');
    }
  }

  /** Scans by hand: a pattern with alternatives overflows the stack in a text of megabytes. */
  #string(): string {
    let at = this.#at + 1;
    let escaped = false;
    for (;;) {
      const code = this.#text.charCodeAt(at);
      if (code === QUOTE) break;
      // After the end of the text the code is NaN, for which every comparison is false.
      if (!(code >= BLANK_CODE)) throw this.#badString();
      if (code === BACKSLASH) escaped = true;
      at += code === BACKSLASH ? 2 : 1;
      if (!escaped && at - this.#at === SHORT_TEXT_MAX) at = this.#endOfPlain(at);
    }
    const literal = this.#text.slice(this.#at, at + 1);
    // A slice would keep the whole of a long text in memory for as long as the value is kept.
    const isCopied = this.#text.length > SLICED_TEXT_MAX && literal.length > SLICE_LENGTH_MIN;
    const text = escaped || isCopied ? this.#unescaped(literal) : literal.slice(1, -1);
    this.#at = at + 1;
    return text;
  }

  /** The search is several times faster than the loop, but takes long to start. */
  #endOfPlain(from: number): number {
    NOT_PLAIN.lastIndex = from;
    return NOT_PLAIN.test(this.#text) ? NOT_PLAIN.lastIndex - 1 : this.#text.length;
  }

  #unescaped(literal: string): string {
    try {
      return JSON.parse(literal) as string;
    } catch {
      throw this.#badString();
    }
  }

  /** Finds the error in a string literal: it is cut off, or has a character that is not allowed. */
  #badString(): JsonDecodeError {
    for (let at = this.#at + 1; at < this.#text.length; at++) {
      const char = this.#text[at] as string;
      if (char < ' ') {
        this.#at = at;
        return this.#unexpected('in string literal');
      }
      if (char !== '\\') continue;
      const escaped = /^\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/.exec(this.#text.slice(at, at + 6));
      if (escaped === null) {
        this.#at = Math.min(at + 1, this.#text.length);
        return this.#unexpected('in string escape code');
      }
      at += escaped[0].length - 1;
    }
    return new JsonDecodeError('unexpected EOF');
  }

  #number(): JsonNumber {
    NUMBER.lastIndex = this.#at;
    const found = NUMBER.exec(this.#text)?.[0];
    if (found === undefined) throw this.#unexpected('looking for beginning of value');
    this.#at += found.length;
    return new JsonNumber(found);
  }

  #word<T>(word: string, value: T): T {
    const end = this.#at + word.length;
    if (this.#text.startsWith(word, this.#at)) {
      this.#at = end;
      return value;
    }
    if (word.startsWith(this.#text.slice(this.#at))) throw this.#cut();
    throw this.#unexpected(`in literal ${word}`);
  }

  #peek(): string | undefined {
    return this.#text[this.#at];
  }

  #take(char: string): boolean {
    if (this.#text[this.#at] !== char) return false;
    this.#at += 1;
    return true;
  }

  #skipBlanks(): void {
    // Programs send JSON without blanks, and all blanks sort before the other characters.
    if (this.#text.charCodeAt(this.#at) > SPACE) return;
    BLANK.lastIndex = this.#at;
    BLANK.exec(this.#text);
    this.#at = BLANK.lastIndex;
  }

  #cut(): JsonDecodeError {
    return new JsonDecodeError('unexpected EOF');
  }

  #unexpected(where: string): JsonDecodeError {
    const char = this.#text[this.#at];
    if (char === undefined) return this.#cut();
    return new JsonDecodeError(`invalid character '${char}' ${where}`, this.#at);
  }
}

/**
 * Translates rules of tokens made before Consul 1.4, where every rule applied to all names that
 * begin with its own: `key "a"` becomes `key_prefix "a"`. Comments are kept, the text is
 * reformatted.
 */

import { toError } from '../base/errors/text.ts';
import { type HclObject, hclTextAt, isHclObject, parseHcl } from '../base/text/hcl.ts';
import { RulesError } from './parse.ts';
import { NAMED_RESOURCES } from './rules.ts';

interface Token {
  readonly kind: 'comment' | 'word' | 'symbol';
  readonly text: string;
  readonly line: number;
}

interface Item {
  /** Comments above the item. Those at the end of a block form an item without a name. */
  readonly comments: readonly Token[];
  readonly names: readonly string[];
  readonly value: string | readonly Item[];
  /** A comment behind the item, on the same line. */
  readonly remark: string;
  readonly line: number;
}

/** Finds only the start of a quoted text, a heredoc or a number. The parser says where they end. */
const TOKEN =
  /(?<comment>#[^\r\n]*|\/\/[^\r\n]*|\/\*(?:[^*]|\*(?!\/))*(?:\*\/)?)|(?<start>["<\d-])|(?<word>[^\s={}[\],:"#/]+)|[={}[\],:]/gu;
const STEP = '  ';

// Whatever is repeated on each line has a limit. Otherwise a small text would become gigabytes.
const INDENT_MAX = 8 * STEP.length;
const ALIGNED_MAX = 32;
/** The names on the blocks that are made of a JSON value may be so many times as long as that. */
const GROWTH_MAX = 8;

/** Throws a RulesError for a text that is not HCL, or that would not keep its meaning. */
export function translateRules(text: string): string {
  let rules: HclObject;
  try {
    rules = parseHcl(text, 'listed');
  } catch (error) {
    const cause = toError(error);
    throw new RulesError(`Failed to parse rules: ${cause.message}`, { cause });
  }
  const tokens = tokensOf(text.trimStart());
  const isJson = tokens.find(({ kind }) => kind !== 'comment')?.text === '{';
  const items = isJson ? itemsOf(rules) : new Reader(tokens).items();
  if (!isJson && !means(printed(items), rules)) {
    throw new RulesError(
      'Failed to translate rules: they would change their meaning. Remove lists of lists or of blocks, or add _prefix to each rule by hand',
    );
  }
  return printed(items.map(renamed));
}

/** The `Reader` knows only the HCL that rules use, so the parser checks what it has made of a text. */
function means(text: string, rules: HclObject): boolean {
  try {
    return JSON.stringify(parseHcl(text, 'listed')) === JSON.stringify(rules);
  } catch {
    return false;
  }
}

function renamed(item: Item): Item {
  const [first = '', ...labels] = item.names;
  const resource = first.replace(/^"|"$/g, '').toLowerCase();
  const isNamed = (NAMED_RESOURCES as readonly string[]).includes(resource);
  return isNamed ? { ...item, names: [`${resource}_prefix`, ...labels] } : item;
}

/** Converts rules in JSON to one block for each name. What has another form stays a value. */
function itemsOf(rules: HclObject): readonly Item[] {
  const item = (names: readonly string[], value: Item['value'], line: number): Item => {
    return { comments: [], names, value, remark: '', line };
  };
  return Object.entries(rules).flatMap(([resource, given]) => {
    const [key, whole, blocks] = [keyText(resource), valueText(given), blocksIn(given)];
    const size = blocks?.reduce((sum, [name]) => sum + key.length + name.length, 0) ?? 0;
    if (blocks === undefined || size > GROWTH_MAX * whole.length) return [item([key], whole, 0)];
    return blocks.map(([name, body]) => {
      const settings = Object.entries(body).map(([setting, value], line) =>
        item([keyText(setting)], valueText(value), line),
      );
      return item([key, valueText(name)], settings, 0);
    });
  });
}

type Block = readonly [name: string, body: HclObject];

/** Wherever JSON has a block, it may have a list of blocks. `undefined` if it has anything else. */
function blocksIn(given: unknown): readonly Block[] | undefined {
  const groups = [given].flat();
  if (!groups.every(isHclObject)) return undefined;
  const named = groups
    .flatMap((group) => Object.entries(group))
    .flatMap(([name, bodies]) => [bodies].flat().map((body) => [name, body] as const));
  return named.every((one): one is Block => isHclObject(one[1])) ? named : undefined;
}

function keyText(key: string): string {
  return /^[a-z_]\w*$/i.test(key) ? key : valueText(key);
}

/** HCL reads no escapes inside an interpolation, so only a plain one may begin as such. */
function valueText(value: unknown): string {
  return JSON.stringify(value).replace(/\$(?=\{(?![\w.-]*\}))/g, '\\u0024');
}

function tokensOf(source: string): readonly Token[] {
  const pattern = new RegExp(TOKEN);
  const tokens: Token[] = [];
  let [line, from] = [1, 0];
  for (let match = pattern.exec(source); match !== null; match = pattern.exec(source)) {
    const { 0: text, index, groups = {} } = match;
    line += source.slice(from, index).split('\n').length - 1;
    from = index;
    if (groups['start'] !== undefined) {
      const { value, end } = hclTextAt(source, index);
      pattern.lastIndex = end;
      // A heredoc becomes a quoted text, since it could not be indented or have a remark.
      const written = text === '<' ? valueText(value) : source.slice(index, end);
      tokens.push({ kind: 'word', text: written, line });
    } else if (groups['comment'] === undefined) {
      tokens.push({ kind: groups['word'] === undefined ? 'symbol' : 'word', text, line });
    } else {
      tokens.push({ kind: 'comment', text: text.trimEnd(), line });
    }
  }
  return tokens;
}

class Reader {
  readonly #tokens: readonly Token[];
  #at = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  /** Reads up to the end of the block or the text. */
  items(): readonly Item[] {
    const items: Item[] = [];
    for (;;) {
      const skipped = this.#while((token) => token.kind === 'comment' || token.text === ',');
      const comments = skipped.filter(({ kind }) => kind === 'comment');
      const next = this.#tokens[this.#at];
      if (next === undefined || next.text === '}') {
        this.#at += 1;
        const end = { comments, names: [], value: '', remark: '', line: next?.line ?? 0 };
        return comments.length === 0 ? items : [...items, end];
      }
      items.push(this.#item(comments, next.line));
    }
  }

  #item(above: readonly Token[], line: number): Item {
    const comments = [...above];
    const names = this.#texts(({ kind }) => kind === 'word', comments);
    this.#texts(({ text }) => text === '=' || text === ':', comments);
    const first = this.#tokens[this.#at]?.text ?? '';
    this.#at += 1;
    const value = first === '{' ? this.items() : first === '[' ? this.#list(comments) : first;
    const last = this.#tokens[this.#at - 1];
    const behind = this.#tokens[this.#at];
    const hasRemark = behind?.kind === 'comment' && behind.line === last?.line;
    if (hasRemark) this.#at += 1;
    return { comments, names, value, remark: hasRemark ? behind.text : '', line };
  }

  /** Reads the rest of a list of texts or numbers. */
  #list(comments: Token[]): string {
    const inside = this.#texts(({ text }) => text !== ']', comments);
    this.#at += 1;
    return `[${inside.filter((text) => text !== ',').join(', ')}]`;
  }

  /** Reads tokens while they pass. Comments between them are moved to `comments`, above the item. */
  #texts(passes: (token: Token) => boolean, comments: Token[]): readonly string[] {
    const texts: string[] = [];
    for (const token of this.#while((one) => one.kind === 'comment' || passes(one))) {
      if (token.kind === 'comment') comments.push(token);
      else texts.push(token.text);
    }
    return texts;
  }

  #while(passes: (token: Token) => boolean): readonly Token[] {
    const from = this.#at;
    while (this.#at < this.#tokens.length && passes(this.#tokens[this.#at] as Token)) this.#at += 1;
    return this.#tokens.slice(from, this.#at);
  }
}

/**
 * Outside of blocks, an empty line is between all items. Inside, empty lines stay as they were, and
 * values are aligned.
 */
function printed(items: readonly Item[], indent = ''): string {
  const isInside = indent !== '';
  const width = isInside ? items.reduce((most, item) => Math.max(most, widthOf(item)), 0) : 0;
  return items
    .map((item, place) => {
      const before = items[place - 1];
      const isNext = isInside && item.line - (before?.line ?? 0) <= 1;
      const gap = before === undefined ? '' : isNext ? '\n' : '\n\n';
      return `${gap}${oneItem(item, width, indent)}`;
    })
    .join('');
}

function widthOf({ names, value }: Item): number {
  const { length } = names.join(' ');
  return typeof value === 'string' && length <= ALIGNED_MAX ? length : 0;
}

function oneItem(item: Item, width: number, indent: string): string {
  const { comments, names, value, remark, line } = item;
  const above = comments.map(({ text }) => indent + text);
  const isClose = (comments.at(-1)?.line ?? line) >= line - 1;
  const lead = above.length === 0 ? '' : `${above.join('\n')}\n${isClose ? '' : '\n'}`;
  if (names.length === 0) return lead.trimEnd();
  const behind = remark === '' ? '' : ` ${remark}`;
  if (typeof value === 'string') {
    return `${lead}${indent}${names.join(' ').padEnd(width)} = ${value}${behind}`;
  }
  const inside = printed(value, (indent + STEP).slice(0, INDENT_MAX));
  const body = inside === '' ? '' : `\n${inside}\n${indent}`;
  return `${lead}${indent}${names.join(' ')} {${body}}${behind}`;
}

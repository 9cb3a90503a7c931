/**
 * Translates rules of tokens made before Consul 1.4, where every rule applied to all names that
 * begin with its own: `key "a"` becomes `key_prefix "a"`. Comments are kept, the text is
 * reformatted.
 */

import { toError } from '../base/errors/text.ts';
import { type HclObject, parseHcl } from '../base/text/hcl.ts';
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

const COMMENT = /#[^\r\n]*|\/\/[^\r\n]*|\/\*[\s\S]*?\*\//u;
const HEREDOC = /<<-?(?<mark>\S+)\r?\n(?:[^\n]*\n)*?[^\S\n]*\k<mark>[^\S\n]*(?=\n|$)/u;
const WORD = /"(?:[^"\\]|\\.)*"|[^\s={}[\],:"#/]+/u;
const SYMBOL = /[={}[\],:]/u;
const TOKEN = new RegExp(
  `(?<comment>${COMMENT.source})|(?<heredoc>${HEREDOC.source})|(?<word>${WORD.source})|${SYMBOL.source}`,
  'gu',
);
const STEP = '  ';

/** Throws a RulesError for a text that is not HCL, or that would not keep its meaning. */
export function translateRules(text: string): string {
  let rules: HclObject;
  try {
    rules = parseHcl(text);
  } catch (error) {
    const cause = toError(error);
    throw new RulesError(`Failed to parse rules: ${cause.message}`, { cause });
  }
  const isJson = text.trimStart().startsWith('{');
  const items = isJson ? itemsOf(rules) : new Reader(text).items();
  if (!isJson && !means(printed(items, 'apart'), rules)) {
    throw new RulesError(
      'Failed to translate rules: they would change their meaning. Remove lists of lists or of blocks, and quotes inside an interpolation, or add _prefix to each rule by hand',
    );
  }
  return printed(items.map(renamed), 'apart');
}

/** The `Reader` knows only the HCL that rules use, so the parser checks what it has made of a text. */
function means(text: string, rules: HclObject): boolean {
  try {
    return JSON.stringify(parseHcl(text)) === JSON.stringify(rules);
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

/** Converts rules in JSON to one block for each name. */
function itemsOf(rules: HclObject): readonly Item[] {
  const item = (names: readonly string[], value: Item['value'], line: number): Item => {
    return { comments: [], names, value, remark: '', line };
  };
  return Object.entries(rules).flatMap(([resource, given]) => {
    if (typeof given !== 'object' || given === null) {
      return [item([resource], JSON.stringify(given), 0)];
    }
    return objectsIn(given)
      .flatMap(Object.entries)
      .flatMap(([name, bodies]) =>
        objectsIn(bodies).map((body) => {
          const settings = Object.entries(body).map(([key, value], line) =>
            item([key], JSON.stringify(value), line),
          );
          return item([resource, JSON.stringify(name)], settings, 0);
        }),
      );
  });
}

/** Wherever JSON has a block, it may have a list of blocks. */
function objectsIn(value: unknown): readonly HclObject[] {
  return [value].flat() as readonly HclObject[];
}

/** A heredoc becomes a quoted text, since indenting its lines would change it. */
function tokenOf({ 0: text, groups = {} }: RegExpMatchArray, line: number): Token {
  if (groups['heredoc'] !== undefined) {
    return { kind: 'word', text: JSON.stringify(parseHcl(`value = ${text}`)['value']), line };
  }
  if (groups['comment'] !== undefined) return { kind: 'comment', text: text.trimEnd(), line };
  return { kind: groups['word'] === undefined ? 'symbol' : 'word', text, line };
}

class Reader {
  readonly #tokens: readonly Token[];
  #at = 0;

  constructor(text: string) {
    let [line, from] = [1, 0];
    this.#tokens = [...text.matchAll(TOKEN)].map((match) => {
      line += text.slice(from, match.index).split('\n').length - 1;
      from = match.index;
      return tokenOf(match, line);
    });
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
 * `apart`: an empty line between all items. Otherwise empty lines stay as they were, and values are
 * aligned.
 */
function printed(items: readonly Item[], how: 'apart' | 'as they were'): string {
  const widths = how === 'apart' ? [] : items.map(({ names, value }) => widthOf(names, value));
  const width = Math.max(0, ...widths);
  return items
    .map((item, place) => {
      const before = items[place - 1];
      const isNext = how === 'as they were' && item.line - (before?.line ?? 0) <= 1;
      const gap = before === undefined ? '' : isNext ? '\n' : '\n\n';
      return `${gap}${oneItem(item, width)}`;
    })
    .join('');
}

function widthOf(names: readonly string[], value: Item['value']): number {
  return typeof value === 'string' ? names.join(' ').length : 0;
}

function oneItem({ comments, names, value, remark, line }: Item, width: number): string {
  const above = comments.map(({ text }) => text);
  const isClose = (comments.at(-1)?.line ?? line) >= line - 1;
  const lead = above.length === 0 ? '' : `${above.join('\n')}\n${isClose ? '' : '\n'}`;
  if (names.length === 0) return lead.trimEnd();
  const behind = remark === '' ? '' : ` ${remark}`;
  if (typeof value === 'string') {
    return `${lead}${names.join(' ').padEnd(width)} = ${value}${behind}`;
  }
  const inside = printed(value, 'as they were').replace(/^(?=.)/gm, STEP);
  return `${lead}${names.join(' ')} {${inside === '' ? '' : `\n${inside}\n`}}${behind}`;
}

/**
 * Parses the subset of Go's template language that address templates use: pipelines, parentheses,
 * variables, `range`, `with`, `if`, `else`, comments and trimmed whitespace.
 */

export class TemplateError extends Error {
  override readonly name = 'TemplateError';
}

export type Operand =
  | { readonly kind: 'dot' }
  | { readonly kind: 'literal'; readonly value: string | number | boolean }
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'function'; readonly name: string }
  | { readonly kind: 'pipeline'; readonly pipeline: Pipeline };

/** Each command is an operand with its arguments; its result is the next one's last argument. */
export type Pipeline = readonly (readonly Operand[])[];

export type BlockWord = 'range' | 'with' | 'if';

export type Node =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'output'; readonly pipeline: Pipeline }
  | { readonly kind: 'assignment'; readonly name: string; readonly pipeline: Pipeline }
  | {
      readonly kind: BlockWord;
      /** `range $index, $element := …` has two names, the other keywords have at most one. */
      readonly names: readonly string[];
      readonly pipeline: Pipeline;
      readonly body: readonly Node[];
      readonly otherwise: readonly Node[];
    };

/** Maximum nesting of blocks and parentheses. */
const DEPTH_MAX = 50;

// Short input: a template in the configuration of this agent.
const ACTION = /\{\{(-\s)?((?:"(?:[^"\\]|\\.)*"|`[^`]*`|[^"`])*?)(\s-)?\}\}/g;
const TOKEN =
  /\s*(?:("(?:[^"\\]|\\.)*"|`[^`]*`)|(:=|[|(),=])|([+-]?\d+(?![\w.]))|(\$\w*|\.\w*|[A-Za-z_]\w*))/y;

type Part = { readonly text: string } | { readonly tokens: readonly string[] };

/** Throws a TemplateError with the message of Go's library. */
export function parseTemplate(text: string): readonly Node[] {
  return new Parser(partsOf(text)).all();
}

/** Splits into texts and actions; `{{- ` and ` -}}` trim the whitespace next to them. */
function partsOf(text: string): readonly Part[] {
  const parts: Part[] = [];
  let end = 0;
  let trimmed = false;
  const addText = (piece: string, before: boolean): void => {
    const start = trimmed ? piece.trimStart() : piece;
    parts.push({ text: before ? start.trimEnd() : start });
  };
  for (const found of text.matchAll(ACTION)) {
    addText(text.slice(end, found.index), found[1] !== undefined);
    end = found.index + found[0].length;
    trimmed = found[3] !== undefined;
    const body = found[2] ?? '';
    if (!/^\/\*[\s\S]*\*\/$/.test(body.trim())) parts.push({ tokens: tokensOf(body) });
  }
  const rest = text.slice(end);
  if (rest.includes('{{')) throw fault('unclosed action');
  addText(rest, false);
  return parts;
}

function tokensOf(body: string): readonly string[] {
  const tokens: string[] = [];
  TOKEN.lastIndex = 0;
  let end = 0;
  for (let found = TOKEN.exec(body); found !== null; found = TOKEN.exec(body)) {
    tokens.push(found[0].trimStart());
    end = TOKEN.lastIndex;
  }
  const rest = body.slice(end).trim();
  if (rest.startsWith('"') || rest.startsWith('`')) throw fault('unterminated quoted string');
  if (rest !== '') throw fault(`unexpected ${JSON.stringify(rest[0])} in command`);
  return tokens;
}

class Parser {
  readonly #parts: readonly Part[];
  #at = 0;
  #depth = 0;

  constructor(parts: readonly Part[]) {
    this.#parts = parts;
  }

  all(): readonly Node[] {
    const { nodes, closing } = this.#nodes();
    if (closing !== undefined) throw fault(`unexpected {{${closing.join(' ')}}}`);
    return nodes;
  }

  /** Parses nodes up to the `else` or `end` that closes them, and consumes that too. */
  #nodes(): { nodes: readonly Node[]; closing: readonly string[] | undefined } {
    const nodes: Node[] = [];
    while (this.#at < this.#parts.length) {
      const part = this.#parts[this.#at++] as Part;
      if ('text' in part) nodes.push({ kind: 'text', text: part.text });
      else if (part.tokens[0] === 'end' || part.tokens[0] === 'else') {
        return { nodes, closing: part.tokens };
      } else nodes.push(this.#action(part.tokens));
    }
    return { nodes, closing: undefined };
  }

  #action(tokens: readonly string[]): Node {
    const [word] = tokens;
    if (word === 'range' || word === 'with' || word === 'if') {
      return this.#block(word, tokens.slice(1));
    }
    const assigned = /^\$\w+$/.test(word ?? '') && (tokens[1] === ':=' || tokens[1] === '=');
    const pipeline = pipelineOf(assigned ? tokens.slice(2) : tokens);
    return assigned
      ? { kind: 'assignment', name: word as string, pipeline }
      : { kind: 'output', pipeline };
  }

  #block(kind: BlockWord, tokens: readonly string[]): Node {
    this.#depth += 1;
    if (this.#depth > DEPTH_MAX) throw fault('blocks are nested too deeply');
    const sign = tokens.indexOf(':=');
    const names = tokens.slice(0, Math.max(sign, 0)).filter((token) => token !== ',');
    const pipeline = pipelineOf(tokens.slice(sign + 1));
    const { nodes: body, closing } = this.#nodes();
    const otherwise = this.#otherwise(closing);
    this.#depth -= 1;
    return { kind, names, pipeline, body, otherwise };
  }

  /** Parses what follows `else`; `else if …` is a nested block, closed by the same `end`. */
  #otherwise(closing: readonly string[] | undefined): readonly Node[] {
    if (closing === undefined) throw fault('unexpected EOF');
    if (closing[0] === 'end') return [];
    const [, word, ...rest] = closing;
    if (word === 'if' || word === 'with') return [this.#block(word, rest)];
    const { nodes, closing: end } = this.#nodes();
    if (end?.[0] !== 'end')
      throw fault(end === undefined ? 'unexpected EOF' : 'unexpected {{else}}');
    return nodes;
  }
}

function pipelineOf(tokens: readonly string[]): Pipeline {
  const { pipeline, rest } = readPipeline(tokens, 0);
  if (rest.length > 0) throw fault('unexpected right paren');
  return pipeline;
}

/** Parses up to a closing parenthesis, which stays in `rest`. */
function readPipeline(
  tokens: readonly string[],
  depth: number,
): { readonly pipeline: Pipeline; readonly rest: readonly string[] } {
  if (depth > DEPTH_MAX) throw fault('parentheses are nested too deeply');
  const commands: Operand[][] = [[]];
  let rest = tokens;
  while (rest.length > 0 && rest[0] !== ')') {
    const [token, ...behind] = rest as [string, ...string[]];
    const command = commands.at(-1) as Operand[];
    if (token === '(') {
      const inner = readPipeline(behind, depth + 1);
      if (inner.rest[0] !== ')') throw fault('unclosed left paren');
      command.push({ kind: 'pipeline', pipeline: inner.pipeline });
      rest = inner.rest.slice(1);
      continue;
    }
    if (token === '|') commands.push([]);
    else command.push(operandOf(token));
    rest = behind;
  }
  if (commands.some((command) => command.length === 0)) throw fault('missing value for command');
  return { pipeline: commands, rest };
}

function operandOf(token: string): Operand {
  if (token.startsWith('"')) return { kind: 'literal', value: unquoted(token) };
  if (token.startsWith('`')) return { kind: 'literal', value: token.slice(1, -1) };
  if (/^[+-]?\d/.test(token)) return { kind: 'literal', value: Number(token) };
  if (token === 'true' || token === 'false') return { kind: 'literal', value: token === 'true' };
  if (token === '.') return { kind: 'dot' };
  if (token.startsWith('$')) return { kind: 'variable', name: token };
  if (/^[A-Za-z_]/.test(token)) return { kind: 'function', name: token };
  throw fault(`unexpected ${JSON.stringify(token)} in operand`);
}

/** Unescapes a string. Regular expressions contain escapes that JSON rejects: they are kept. */
function unquoted(token: string): string {
  return token.slice(1, -1).replace(/\\(.)/g, (_, char: string) => ESCAPES[char] ?? char);
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r' };

export function fault(reason: string): TemplateError {
  return new TemplateError(`template: sockaddr.Parse:1: ${reason}`);
}

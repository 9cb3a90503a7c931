/**
 * Templates of prepared queries. A query is rendered from a template if its name starts with the
 * template's name. The texts of a template may use `name.full`, `name.prefix`, `name.suffix`,
 * `agent.segment` and `match(N)`.
 */

import { textOf } from '../../base/errors/text.ts';
import { evaluateTemplate, type Scope } from '../../base/hil/evaluate.ts';
import { parseTemplate, type Tree } from '../../base/hil/parse.ts';
import { TemplateError, text, type Value } from '../../base/hil/values.ts';
import { cacheBytesMax } from '../../world/cache-limits.ts';
import { compilePattern, type Pattern, slowPatternFault } from '../pattern.ts';
import type { PreparedQuery, ServiceQuery } from './prepared-query.ts';

/** The only type of template. */
const NAME_PREFIX_MATCH = 'name_prefix_match';

/** Most characters of all texts of a template that contain a `$`. Each may repeat the name many times. */
const EXPRESSIONS_MAX = 16_384;
/** Most characters of a value that a template repeats: as many as the name of a query may have. */
const VALUE_MAX = 1_024;
/**
 * The most for those characters times the length of a value. Only a template that a server without
 * `EXPRESSIONS_MAX` has accepted can reach it, and that then takes shorter values.
 */
const PRODUCT_MAX = 8 * EXPRESSIONS_MAX * VALUE_MAX;
/** What a compiled template takes for a character of an expression, or an instruction of its pattern. */
const COMPILED_BYTES_EACH = 150;

export interface QueryTemplate {
  /** Renders the query for a name that starts with the template's name. Throws a TemplateError. */
  render(name: string, source: { readonly Segment: string }): PreparedQuery;
}

export function isTemplate(query: PreparedQuery): boolean {
  return query.Template.Type !== '';
}

/**
 * Why a template would take long to compile, or could render to more than a server can hold; `null`
 * if neither. Only the leader asks this, because the state machine must accept what other servers accept.
 */
export function templateViolation(query: PreparedQuery): string | null {
  if (!isTemplate(query)) return null;
  const slow = slowPatternFault(query.Template.Regexp);
  if (slow !== null) return `Bad Regexp: ${slow}`;
  const size = expressionCharacters(query);
  if (size <= EXPRESSIONS_MAX) return valueViolation(query, query.Name);
  return `the texts with a "$" are too long: together they have ${size} characters, and may have at most ${EXPRESSIONS_MAX}`;
}

/** Why a name, or the segment of an agent, is not put into a template; `null` if it may be. */
export function valueViolation(query: PreparedQuery, value: string): string | null {
  const size = expressionCharacters(query);
  const max = Math.min(VALUE_MAX, Math.floor(PRODUCT_MAX / size));
  if (size === 0 || value.length <= max) return null;
  return `the name for a template is too long: it has ${value.length} characters, and may have at most ${max}`;
}

function expressionCharacters({ Service }: PreparedQuery): number {
  let size = 0;
  mapTexts(Service, (_, value) => {
    if (value.includes('$')) size += value.length;
    return value;
  });
  return size;
}

/**
 * A compiled template takes many times the memory of the stored one, so not all are kept. This is no
 * `Cache`, whose keys would keep deleted queries in memory.
 */
let keptTemplates = { templates: new WeakMap<PreparedQuery, QueryTemplate>(), bytes: 0 };

function keep(query: PreparedQuery, template: QueryTemplate, size: number): void {
  const bytes = size * COMPILED_BYTES_EACH;
  if (keptTemplates.bytes + bytes > cacheBytesMax('templates'))
    keptTemplates = { templates: new WeakMap(), bytes: 0 };
  keptTemplates.templates.set(query, template);
  keptTemplates.bytes += bytes;
}

/** Throws a TemplateError, also if the template cannot be rendered for its own name. */
export function compileTemplate(query: PreparedQuery): QueryTemplate {
  const known = keptTemplates.templates.get(query);
  if (known !== undefined) return known;
  const { Type, Regexp } = query.Template;
  if (Type !== NAME_PREFIX_MATCH) throw new TemplateError(`Bad Template.Type '${Type}'`);
  const trees = new Map<string, Tree>();
  mapTexts(query.Service, (path, value) => {
    trees.set(path, parsed(path, value));
    return value;
  });
  const pattern = Regexp === '' ? null : patternOf(Regexp);
  const characters = expressionCharacters(query);
  const template: QueryTemplate = {
    render(name, { Segment }) {
      // Without expressions nothing uses the groups, and the name may have any length.
      const groups = characters === 0 ? null : pattern?.groups(name);
      const scope = scopeOf(query, name, Segment, groups ?? []);
      return rendered(query, trees, scope);
    },
  };
  template.render(query.Name, { Segment: '' });
  keep(query, template, trees.size + characters + (pattern?.size ?? 0));
  return template;
}

function parsed(path: string, value: string): Tree {
  try {
    return parseTemplate(value);
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error;
    throw new TemplateError(`Bad format '${value}' in Service${path}: ${error.message}`, {
      cause: error,
    });
  }
}

function patternOf(expression: string): Pattern {
  try {
    return compilePattern(expression);
  } catch (cause) {
    throw new TemplateError(`Bad Regexp: ${textOf(cause)}`, { cause });
  }
}

function rendered(
  query: PreparedQuery,
  trees: ReadonlyMap<string, Tree>,
  scope: Scope,
): PreparedQuery {
  const service = mapTexts(query.Service, (path, value) => {
    const tree = trees.get(path);
    if (tree === undefined) return value;
    try {
      return evaluateTemplate(tree, scope);
    } catch (error) {
      if (!(error instanceof TemplateError)) throw error;
      throw new TemplateError(`Bad evaluation for '${value}' in Service${path}: ${error.message}`, {
        cause: error,
      });
    }
  });
  if (!query.Template.RemoveEmptyTags) return { ...query, Service: service };
  const Tags = (service.Tags ?? []).filter((tag) => tag !== '');
  return { ...query, Service: { ...service, Tags } };
}

function scopeOf(
  query: PreparedQuery,
  name: string,
  segment: string,
  matches: readonly string[],
): Scope {
  const suffix = name.startsWith(query.Name) ? name.slice(query.Name.length) : name;
  const match = ([index]: readonly Value[]): Value => text(matches[Number(index?.value)] ?? '');
  return {
    variables: new Map([
      ['name.full', name],
      ['name.prefix', query.Name],
      ['name.suffix', suffix],
      ['agent.segment', segment],
    ]),
    functions: new Map([['match', { takes: ['int'], run: match }]]),
  };
}

/** Maps every text of the service part. `path` is the text's location in it. */
function mapTexts(
  service: ServiceQuery,
  map: (path: string, value: string) => string,
): ServiceQuery {
  const list = (path: string, values: readonly string[] | null) =>
    values?.map((value, index) => map(`${path}[${index}]`, value)) ?? null;
  const pairs = (path: string, values: Readonly<Record<string, string>> | null) =>
    values === null
      ? null
      : Object.fromEntries(
          Object.entries(values).map(([key, value]) => [key, map(`${path}[${key}]`, value)]),
        );
  const { Failover } = service;
  return {
    ...service,
    Service: map('.Service', service.Service),
    Failover: {
      ...Failover,
      Datacenters: list('.Failover.Datacenters', Failover.Datacenters),
      Targets:
        Failover.Targets?.map((target, at) => ({
          ...target,
          Datacenter: map(`.Failover.Targets[${at}].Datacenter`, target.Datacenter),
        })) ?? null,
    },
    IgnoreCheckIDs: list('.IgnoreCheckIDs', service.IgnoreCheckIDs),
    Near: map('.Near', service.Near),
    Tags: list('.Tags', service.Tags),
    NodeMeta: pairs('.NodeMeta', service.NodeMeta),
    ServiceMeta: pairs('.ServiceMeta', service.ServiceMeta),
  };
}

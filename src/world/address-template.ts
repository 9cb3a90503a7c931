/**
 * Address templates as hashicorp/go-sockaddr has them: `{{ GetPrivateIP }}`,
 * `{{ GetInterfaceIP "eth0" }}`,
 * `{{ GetAllInterfaces | include "network" "10.0.0.0/8" | attr "address" }}`.
 */

import ipaddr from 'ipaddr.js';
import {
  evaluateNodes,
  type HostInterface,
  isList,
  isTrue,
  printed,
  type TemplateFunction,
  type Value,
} from './address-template/evaluate.ts';
import {
  attribute,
  calculated,
  formatted,
  selector,
  sorted,
} from './address-template/interfaces.ts';
import { parseTemplate, TemplateError } from './address-template/parse.ts';

export type { HostInterface } from './address-template/evaluate.ts';

/** The expanded text, or the reason why the template is invalid. */
export type Expansion =
  { readonly ok: true; readonly text: string } | { readonly ok: false; readonly reason: string };

/** Replaces every `{{ … }}` of `text`. */
export function expandTemplate(text: string, interfaces: readonly HostInterface[]): Expansion {
  if (!text.includes('{{')) return { ok: true, text };
  try {
    const scope = {
      functions: functionsFor(interfaces),
      dot: interfaces,
      variables: new Map<string, Value>([['$', interfaces]]),
    };
    return { ok: true, text: evaluateNodes(parseTemplate(text), scope) };
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error;
    const quoted = JSON.stringify(text);
    return { ok: false, reason: `unable to parse template ${quoted}: ${error.message}` };
  }
}

function functionsFor(all: readonly HostInterface[]): ReadonlyMap<string, TemplateFunction> {
  return new Map([...sources(all), ...steps(), ...LANGUAGE]);
}

/** Functions that begin a pipeline. */
function sources(all: readonly HostInterface[]): readonly [string, TemplateFunction][] {
  const one = (found: readonly HostInterface[]): string => found[0]?.address ?? '';
  const several = (found: readonly HostInterface[]): string =>
    found.map((item) => item.address).join(' ');
  const named = (name: Value | undefined): readonly HostInterface[] =>
    all.filter((item) => item.name === name);
  // Other hosts cannot reach an interface without carrier: a template must select it itself.
  const outward = all.filter((item) => !item.internal && !item.noCarrier);
  const privates = outward.filter((item) => isPrivate(item.address));
  const publics = outward.filter((item) => isPublic(item.address));
  const v4 = (items: readonly HostInterface[]): readonly HostInterface[] => {
    const found = items.filter((item) => ipaddr.IPv4.isValid(item.address));
    return found.length > 0 ? found : items;
  };
  return [
    ['GetPrivateIP', () => one(v4(privates))],
    ['GetPrivateIPs', () => several(privates)],
    ['GetPublicIP', () => one(v4(publics))],
    ['GetPublicIPs', () => several(publics)],
    ['GetInterfaceIP', (name) => one(v4(named(name)))],
    ['GetInterfaceIPs', (name) => several(named(name))],
    ['GetAllInterfaces', () => all],
    ['GetPrivateInterfaces', () => privates],
    ['GetPublicInterfaces', () => publics],
    ['GetDefaultInterfaces', () => outward],
  ];
}

/** Functions that take the interfaces of the step before them as their last argument. */
function steps(): readonly [string, TemplateFunction][] {
  return [
    [
      'include',
      (by, wanted, items) => list('include', items).filter(selector(text(by), text(wanted))),
    ],
    [
      'exclude',
      (by, wanted, items) => {
        const test = selector(text(by), text(wanted));
        return list('exclude', items).filter((item) => !test(item));
      },
    ],
    ['sort', (by, items) => sorted(list('sort', items), text(by))],
    ['limit', (count, items) => list('limit', items).slice(0, Number(count))],
    ['offset', (count, items) => list('offset', items).slice(Number(count))],
    ['unique', (by, items) => unique(list('unique', items), text(by))],
    ['attr', (name, item) => attributeOf(text(name), item)],
    [
      'join',
      (name, between, items) =>
        list('join', items)
          .map((item) => attribute(item, text(name)))
          .join(text(between)),
    ],
    [
      'math',
      (operation, value, items) =>
        list('math', items).map((item) => calculated(item, text(operation), text(value))),
    ],
  ];
}

/** The built-in functions of Go's template language that address templates can use. */
export const LANGUAGE: readonly [string, TemplateFunction][] = [
  ['printf', (format, ...values) => formatted(text(format), values)],
  ['print', (...values) => values.map(printed).join('')],
  ['len', (value) => (isList(value) ? value.length : text(value).length)],
  ['index', (items, place) => list('index', items)[Number(place)] ?? fail('index out of range')],
  ['eq', (first, ...others) => others.some((other) => other === first)],
  ['ne', (first, other) => first !== other],
  ['not', (value) => !isTrue(value)],
  ['and', (...values) => values.find((value) => !isTrue(value)) ?? values.at(-1) ?? false],
  ['or', (...values) => values.find(isTrue) ?? values.at(-1) ?? false],
];

function attributeOf(name: string, item: Value | undefined): string {
  if (!isList(item)) {
    if (typeof item === 'object' && 'address' in item) return attribute(item, name);
    return fail(`unable to obtain attribute ${name} from ${JSON.stringify(item)}`);
  }
  const [first] = item;
  return first === undefined ? '' : attribute(first, name);
}

/** Merges adjacent interfaces with the same address or name. */
function unique(items: readonly HostInterface[], by: string): readonly HostInterface[] {
  return items.filter((item, place) => {
    const before = items[place - 1];
    return before === undefined || attribute(before, by) !== attribute(item, by);
  });
}

function list(step: string, value: Value | undefined): readonly HostInterface[] {
  return isList(value) ? value : fail(`${step} needs a list of interfaces before it`);
}

function text(value: Value | undefined): string {
  return value === undefined ? fail('wrong number of args') : printed(value);
}

function fail(reason: string): never {
  throw new TemplateError(reason);
}

/** RFC 6890: private use, shared address space, unique local. */
export function isPrivate(address: string): boolean {
  const range = ipaddr.parse(address).range();
  return range === 'private' || range === 'carrierGradeNat' || range === 'uniqueLocal';
}

/** Whether the address is globally routable. */
export function isPublic(address: string): boolean {
  return ipaddr.parse(address).range() === 'unicast';
}

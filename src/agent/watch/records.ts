/**
 * Records as the handlers of watches expect them: fields in the order of Consul's clients, and
 * empty ones included, although the API leaves some of them out. Fields that Consul 1.9 does not
 * have follow at the end, unless they are empty. The library of these clients has structs of its own
 * with another order, so this form does not follow from the records in `src/model`.
 */

import { JsonNumber, type JsonValue, parseJson } from '../../base/json/parse.ts';
import { jsonString } from '../../base/text/json-escape.ts';

interface Field {
  readonly name: string;
  /** JSON of an absent value. `undefined`: empty values are omitted, except for objects. */
  readonly absent?: string;
  /** The fields of the value, or of each of its elements. */
  readonly inner?: Shape;
}

type Shape = readonly Field[];

const fields =
  (absent?: string) =>
  (...names: readonly string[]): Shape =>
    names.map((name) => ({ name, ...(absent !== undefined && { absent }) }));
const text = fields('""');
const number = fields('0');
const truth = fields('false');
const duration = fields('"0s"');
/** Lists, maps and bytes. */
const nullable = fields('null');
const optional = fields();

/** An object that is written even if it is absent. */
const object = (name: string, inner: Shape): Field => ({ name, absent: '{}', inner });

const INDEXES = number('CreateIndex', 'ModifyIndex');
const MESH_GATEWAY = object('MeshGateway', optional('Mode'));

const PAIR: Shape = [
  ...text('Key'),
  ...INDEXES,
  ...number('LockIndex', 'Flags'),
  ...nullable('Value'),
  ...text('Session'),
];

const EVENT: Shape = [
  ...text('ID', 'Name'),
  ...nullable('Payload'),
  ...text('NodeFilter', 'ServiceFilter', 'TagFilter'),
  ...number('Version', 'LTime'),
];

const NODE: Shape = [
  ...text('ID', 'Node', 'Address', 'Datacenter'),
  ...nullable('TaggedAddresses', 'Meta'),
  ...INDEXES,
];

const CHECK: Shape = [
  ...text('Node', 'CheckID', 'Name', 'Status', 'Notes', 'Output', 'ServiceID', 'ServiceName'),
  ...nullable('ServiceTags'),
  ...text('Type'),
  object('Definition', [
    ...duration('Interval', 'Timeout', 'DeregisterCriticalServiceAfter'),
    ...text('HTTP'),
    ...nullable('Header'),
    ...text('Method', 'Body'),
    ...truth('TLSSkipVerify'),
    ...text('TCP'),
  ]),
  ...INDEXES,
];

const UPSTREAM: Shape = [
  ...optional('DestinationType', 'DestinationNamespace'),
  ...text('DestinationName'),
  ...optional('Datacenter', 'LocalBindAddress', 'LocalBindPort'),
  ...optional('LocalBindSocketPath', 'LocalBindSocketMode', 'Config'),
  MESH_GATEWAY,
];

const EXPOSED_PATH: Shape = [
  ...optional('ListenerPort', 'Path', 'LocalPathPort', 'Protocol'),
  ...truth('ParsedFromCheck'),
];

const PROXY: Shape = [
  ...optional('DestinationServiceName', 'DestinationServiceID'),
  ...optional('LocalServiceAddress', 'LocalServicePort', 'LocalServiceSocketPath', 'Config'),
  { name: 'Upstreams', inner: UPSTREAM },
  MESH_GATEWAY,
  object('Expose', [...optional('Checks'), { name: 'Paths', inner: EXPOSED_PATH }]),
];

const SERVICE: Shape = [
  ...optional('Kind'),
  ...text('ID', 'Service'),
  ...nullable('Tags', 'Meta'),
  ...number('Port'),
  ...text('Address'),
  ...optional('SocketPath', 'TaggedAddresses'),
  object('Weights', number('Passing', 'Warning')),
  ...truth('EnableTagOverride'),
  ...optional('CreateIndex', 'ModifyIndex', 'ContentHash'),
  { name: 'Proxy', inner: PROXY },
  { name: 'Connect', inner: optional('Native') },
  ...optional('Namespace', 'Datacenter'),
];

const INSTANCE: Shape = [
  { name: 'Node', absent: 'null', inner: NODE },
  { name: 'Service', absent: 'null', inner: SERVICE },
  { name: 'Checks', absent: 'null', inner: CHECK },
];

/** By the type of the watch. The API's answers to all others are passed on unchanged. */
const SHAPES: Readonly<Record<string, Shape>> = {
  key: PAIR,
  keyprefix: PAIR,
  event: EVENT,
  nodes: NODE,
  checks: CHECK,
  service: INSTANCE,
  agent_service: SERVICE,
};

/** The answer of the API as a handler gets it. Numbers keep all their digits. */
export function handlerJson(type: string, answer: string): string {
  const shape = SHAPES[type];
  return shape === undefined
    ? answer.trim()
    : shaped(parseJson(answer, Number.POSITIVE_INFINITY), shape);
}

function shaped(value: JsonValue, shape: Shape): string {
  if (Array.isArray(value)) return `[${value.map((one) => shaped(one, shape)).join(',')}]`;
  if (!(value instanceof Map)) return plain(value);
  const known = shape.flatMap(({ name, absent, inner }) => {
    const found: JsonValue = value.get(name) ?? null;
    const isObject = inner !== undefined && found instanceof Map;
    if (absent === undefined && !isObject && isEmpty(found)) return [];
    return [member(name, rendered(found, absent, inner))];
  });
  const others = [...value]
    .filter(([name, other]) => !isEmpty(other) && !shape.some((field) => field.name === name))
    .map(([name, other]) => member(name, plain(other)));
  return `{${[...known, ...others].join(',')}}`;
}

function rendered(value: JsonValue, absent = 'null', inner: Shape | undefined): string {
  if (inner === undefined) return value === null ? absent : plain(value);
  // An absent object is written with its fields.
  return shaped(value === null && absent === '{}' ? new Map() : value, inner);
}

function member(name: string, json: string): string {
  return `${jsonString(name)}:${json}`;
}

function plain(value: JsonValue): string {
  if (value instanceof JsonNumber) return value.text;
  if (typeof value === 'string') return jsonString(value);
  if (Array.isArray(value)) return `[${value.map(plain).join(',')}]`;
  if (value instanceof Map) {
    return `{${[...value].map(([name, one]) => member(name, plain(one))).join(',')}}`;
  }
  return String(value);
}

/** Whether Go's encoder leaves the value out of an optional field. */
function isEmpty(value: JsonValue): boolean {
  if (value instanceof JsonNumber) return Number(value.text) === 0;
  if (Array.isArray(value)) return value.length === 0;
  if (value instanceof Map) return value.size === 0;
  return value === null || value === '' || value === false;
}

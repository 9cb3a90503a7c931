/**
 * Clusters and listeners that users write themselves, in the JSON format of protobuf: field names
 * in either spelling, durations as `1.5s`, optional numbers as numbers, and messages of any type by
 * their `@type`.
 */

import protobuf from 'protobufjs';
import { textOf } from '../../base/errors/text.ts';
import { typeOf } from './codec.ts';
import type { WrittenByUser } from './envoy.ts';

type Json = Readonly<Record<string, unknown>>;

/** Reads a resource of this type. Throws an error that says what is wrong with the text. */
export function readUserResource(url: string, text: string): WrittenByUser {
  const resource = readUserMessage(url, text);
  const { name } = resource;
  if (typeof name !== 'string' || name === '') throw violation(url, new Error('it has no name'));
  return { ...resource, name };
}

/** The same for a message without a name. */
export function readUserMessage(url: string, text: string): Json {
  try {
    const { '@type': named = url, ...fields } = objectOf(JSON.parse(text), 'the text');
    if (named !== url) throw new Error(`its type is ${JSON.stringify(named)}, not ${url}`);
    return messageOf(typeOf(url), fields);
  } catch (cause) {
    throw violation(url, cause);
  }
}

function violation(url: string, cause: unknown): Error {
  const type = url.slice(url.lastIndexOf('.') + 1);
  return new Error(`a ${type} in Envoy's own terms cannot be used: ${textOf(cause)}`, { cause });
}

function messageOf(type: protobuf.Type, json: Json): Record<string, unknown> {
  const message: Record<string, unknown> = {};
  for (const [key, value] of Object.entries(json)) {
    const field = fieldOf(type, key);
    if (field === undefined) throw new Error(`${type.name} has no field ${JSON.stringify(key)}`);
    if (value === null) continue;
    message[field.name] = fieldValue(field, value);
  }
  return message;
}

/** `connectTimeout` and `connect_timeout` are one field. */
function fieldOf(type: protobuf.Type, key: string): protobuf.Field | undefined {
  const plain = (name: string): string => name.replaceAll('_', '').toLowerCase();
  return type.fields[key] ?? type.fieldsArray.find(({ name }) => plain(name) === plain(key));
}

function fieldValue(field: protobuf.Field, value: unknown): unknown {
  if (field instanceof protobuf.MapField) {
    const entries = Object.entries(objectOf(value, field.name));
    return Object.fromEntries(entries.map(([key, one]) => [key, singleValue(field, one)]));
  }
  if (!field.repeated) return singleValue(field, value);
  if (!Array.isArray(value)) throw new Error(`${field.name} is no list`);
  return value.map((one) => singleValue(field, one));
}

function singleValue(field: protobuf.Field, value: unknown): unknown {
  const type = field.resolvedType;
  if (type instanceof protobuf.Enum) {
    const known = typeof value === 'number' || Object.hasOwn(type.values, String(value));
    if (!known) throw new Error(`${field.name} cannot be ${JSON.stringify(value)}`);
    return value;
  }
  if (!(type instanceof protobuf.Type)) return value;
  const name = type.fullName.replace('.google.protobuf.', '');
  if (name === 'Duration') return durationOf(value, field.name);
  if (name === 'Any') return anyOf(objectOf(value, field.name));
  if (name === 'Struct') return structOf(objectOf(value, field.name));
  if (name === 'Value') return structValue(value);
  if (/^\w+Value$/.test(name)) return { value };
  return messageOf(type, objectOf(value, field.name));
}

function durationOf(value: unknown, name: string): object {
  const [, whole, fraction = ''] = /^(-?\d+)(?:\.(\d{1,9}))?s$/.exec(String(value)) ?? [];
  if (whole === undefined) throw new Error(`${name} is no duration such as "5s"`);
  return { seconds: Number(whole), nanos: Number(fraction.padEnd(9, '0')) };
}

/** Messages of unknown types are passed on as JSON, and Envoy itself reads them. */
const TYPED_STRUCT = 'type.googleapis.com/xds.type.v3.TypedStruct';

function anyOf({ '@type': url, ...fields }: Json): object {
  if (typeof url !== 'string') throw new Error('a message without "@type"');
  const type = knownType(url);
  if (type !== undefined) return { '@type': url, ...messageOf(type, fields) };
  return { '@type': TYPED_STRUCT, typeUrl: url, value: structOf(fields) };
}

function knownType(url: string): protobuf.Type | undefined {
  try {
    return typeOf(url);
  } catch {
    // Only the types that this program sends are described here.
    return undefined;
  }
}

function structOf(json: Json): object {
  const fields = Object.entries(json).map(([key, value]) => [key, structValue(value)]);
  return { fields: Object.fromEntries(fields) };
}

function structValue(value: unknown): object {
  if (value === null) return { nullValue: 0 };
  if (typeof value === 'string') return { stringValue: value };
  if (typeof value === 'number') return { numberValue: value };
  if (typeof value === 'boolean') return { boolValue: value };
  if (Array.isArray(value)) return { listValue: { values: value.map(structValue) } };
  return { structValue: structOf(value as Json) };
}

function objectOf(value: unknown, what: string): Json {
  if (value !== null && typeof value === 'object' && !Array.isArray(value)) return value as Json;
  throw new Error(`${what} is no object`);
}

/** JSON Schema (draft 2020-12), as far as the descriptions of JSON need it. */

type JsonType = 'string' | 'boolean' | 'integer' | 'number' | 'array' | 'object' | 'null';

export interface JsonSchema {
  /** The name of a record. */
  readonly title?: string;
  readonly type?: JsonType | readonly JsonType[];
  readonly format?: string;
  readonly contentEncoding?: 'base64';
  readonly minimum?: number;
  readonly items?: JsonSchema;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: JsonSchema;
  readonly anyOf?: readonly JsonSchema[];
  readonly $ref?: string;
}

/** Without a schema, any value fits. */
export function schemaOf(described: { schema?(): JsonSchema }): JsonSchema {
  return described.schema?.() ?? {};
}

export function orNull(schema: JsonSchema): JsonSchema {
  const { type, title, anyOf } = schema;
  if (title !== undefined) return { anyOf: [schema, { type: 'null' }] };
  if (type === undefined || anyOf !== undefined || type.includes('null')) return schema;
  return { ...schema, type: [type, 'null' as const].flat() };
}

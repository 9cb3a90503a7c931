/** The OpenAPI 3.1 document, derived from the descriptions of the operations. */

import type { InputShape } from '../../../model/json/input-shape.ts';
import { type JsonSchema, orNull, schemaOf } from '../../../model/json/schema.ts';
import type { ApiRoute, Content, PlacedOperation } from '../operation.ts';
import type { Parameter } from '../parameters.ts';

const JSON_TYPE = 'application/json';

const ABOUT =
  "Consul's HTTP API, with the routes that mobius adds. Keys of request bodies match in any " +
  'letter case. A name at the end of a path may contain slashes. A parameter of the type boolean ' +
  'counts if it is present.';

const PARAMETER_SCHEMAS = {
  flag: { type: 'boolean', enum: [true] },
  text: { type: 'string' },
  texts: { type: 'array', items: { type: 'string' } },
  whole: { type: 'integer', minimum: 0 },
} as const;

const FAILURE = {
  description:
    'A failure, with its cause as text or without a body. 400: the request is invalid. 403: the ' +
    'token lacks a right. 404: there is no such thing. 429: a limit is reached. 500: any other.',
  content: { 'text/plain': { schema: { type: 'string' } } },
};

/** The operations that appear in the OpenAPI document and in the manual, sorted by path. */
export function offered(routes: readonly ApiRoute[]): readonly PlacedOperation[] {
  return routes
    .flatMap(({ operations }) => operations)
    .filter(({ lacking }) => !lacking)
    .sort((a, b) => Number(a.template > b.template) - Number(a.template < b.template));
}

/**
 * Returns the group under which an operation is listed: the part of its path after `/v1/`, such as
 * `catalog`.
 */
export function subjectOf({ template }: PlacedOperation): string {
  return /^\/v1\/(peering|\w+)/.exec(template)?.[1] ?? 'agent';
}

export function namesIn(template: string): readonly string[] {
  return Array.from(template.matchAll(/\{(\w+)\}/g), ([, name = '']) => name);
}

/**
 * Collects the schema of each record once, for the section `components`. Other schemas refer to
 * them.
 */
export class Components {
  readonly schemas: Record<string, JsonSchema> = {};
  readonly #names = new Map<string, string>();

  /**
   * Stores the named object types within `schema` as components, and returns the schema with `$ref`
   * references in their place.
   */
  add(schema: JsonSchema): JsonSchema {
    const { title, items, properties, additionalProperties, anyOf } = schema;
    const fields = Object.entries(properties ?? {}).map(([key, one]) => [key, this.add(one)]);
    const own: JsonSchema = {
      ...schema,
      ...(items && { items: this.add(items) }),
      ...(properties && { properties: Object.fromEntries(fields) }),
      ...(additionalProperties && { additionalProperties: this.add(additionalProperties) }),
      ...(anyOf && { anyOf: anyOf.map((one) => this.add(one)) }),
    };
    if (title === undefined) return own;
    const text = JSON.stringify(own);
    const name = this.#names.get(text) ?? this.#unused(title.replace(/\W/g, ''));
    this.#names.set(text, name);
    this.schemas[name] = own;
    return { $ref: `#/components/schemas/${name}` };
  }

  #unused(title: string): string {
    let name = title;
    for (let count = 2; name in this.schemas; count++) name = `${title}${count}`;
    return name;
  }
}

const INPUT_SCHEMAS = {
  text: { type: 'string' },
  truth: { type: 'boolean' },
  whole: { type: 'integer' },
  fraction: { type: 'number' },
  duration: { type: ['string', 'number'] },
  any: {},
} as const;

/** The schema of a request's input. As in Go's JSON, each field may be missing or `null`. */
function inputSchema(shape: InputShape = { kind: 'any' }): JsonSchema {
  switch (shape.kind) {
    case 'list':
      return { type: 'array', items: orNull(inputSchema(shape.item)) };
    case 'map':
      return { type: 'object', additionalProperties: orNull(inputSchema(shape.item)) };
    case 'object': {
      const fields = Object.entries(shape.fields);
      const properties = fields.map(([key, field]) => [key, orNull(inputSchema(field.shape))]);
      const title = `${shape.name.charAt(0).toUpperCase()}${shape.name.slice(1)}Input`;
      return { title, type: 'object', properties: Object.fromEntries(properties) };
    }
    default:
      return INPUT_SCHEMAS[shape.kind];
  }
}

/**
 * The schema of an operation's JSON body; `undefined` if it has no body, or one of another type.
 */
export function bodySchema({ body }: PlacedOperation): JsonSchema | undefined {
  return typeof body === 'object' ? inputSchema(body.shape) : undefined;
}

/** The schema of an operation's JSON replies; `undefined` if it has none. */
export function replySchema(operation: PlacedOperation): JsonSchema | undefined {
  const schemas = repliesOf(operation).flatMap((one) =>
    typeof one === 'string' ? [] : [schemaOf(one)],
  );
  return schemas.length > 1 ? { anyOf: schemas } : schemas[0];
}

function repliesOf({ reply = [] }: PlacedOperation): readonly Content[] {
  return [reply].flat();
}

function contentOf(
  json: JsonSchema | undefined,
  others: readonly unknown[],
  components: Components,
) {
  const types = others.filter((one) => typeof one === 'string');
  return {
    ...(json && { [JSON_TYPE]: { schema: components.add(json) } }),
    ...Object.fromEntries(types.map((type) => [type, { schema: { type: 'string' } }])),
  };
}

function queryParameter([name, { type, says }]: readonly [string, Parameter]) {
  return { name, in: 'query', description: says, schema: PARAMETER_SCHEMAS[type] };
}

function operationObject(operation: PlacedOperation, components: Components) {
  const { verb, template, says, parameters = {}, body, reply, statuses, rights, rpc } = operation;
  const content = reply && {
    content: contentOf(replySchema(operation), repliesOf(operation), components),
  };
  const answers = Object.entries({ 200: 'Success.', ...statuses });
  const words = template
    .replace('/v1', '')
    .replaceAll('{', 'by-')
    .match(/[a-z]+/g) ?? ['index'];
  return {
    operationId: [verb.toLowerCase(), ...words].join('-'),
    summary: says,
    tags: [subjectOf(operation)],
    parameters: [
      ...namesIn(template).map((name) => ({
        name,
        in: 'path',
        required: true,
        schema: { type: 'string' },
      })),
      ...Object.entries(parameters).map(queryParameter),
    ],
    ...(body && { requestBody: { content: contentOf(bodySchema(operation), [body], components) } }),
    responses: {
      ...Object.fromEntries(
        answers.map(([status, description]) => [status, { description, ...content }]),
      ),
      default: { $ref: '#/components/responses/Failure' },
    },
    ...(rights && { 'x-agent-rights': rights.says }),
    ...(rpc && { 'x-rpc-method': rpc.name }),
  };
}

export function openApiDocument(routes: readonly ApiRoute[]) {
  const components = new Components();
  const paths: Record<string, Record<string, ReturnType<typeof operationObject>>> = {};
  for (const operation of offered(routes)) {
    const { template, verb } = operation;
    paths[template] = {
      ...paths[template],
      [verb.toLowerCase()]: operationObject(operation, components),
    };
  }
  return {
    openapi: '3.1.0',
    info: { title: 'mobius', version: '1', description: ABOUT },
    security: [{ token: [] }, { bearer: [] }, {}],
    paths,
    components: {
      securitySchemes: {
        token: { type: 'apiKey', in: 'header', name: 'X-Consul-Token' },
        bearer: { type: 'http', scheme: 'bearer' },
      },
      responses: { Failure: FAILURE },
      schemas: components.schemas,
    },
  };
}

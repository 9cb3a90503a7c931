/** Goal: an outside validator accepts the OpenAPI document, and Consul's recorded exchanges fit it. */

import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import type { Recording } from '../../replay/recording.ts';
import { pathOr, pythonPackages } from '../peers/find.ts';
import { BUNDLE, figure, temporaryFolder } from '../program.ts';

const VALIDATOR = pathOr('the OpenAPI document', pythonPackages('openapi-spec-validator==0.9.0'));
const SCRIPT = fileURLToPath(new URL('../peers/python/openapi.py', import.meta.url));
const RECORDINGS = fileURLToPath(new URL('../../vectors/http/', import.meta.url));
const JSON_TYPE = 'application/json';

interface WithContent {
  readonly content?: Readonly<Record<string, { readonly schema: object }>>;
}

interface Operation {
  readonly requestBody?: WithContent;
  readonly responses: Readonly<Record<string, WithContent>>;
}

type Paths = Readonly<Record<string, Readonly<Record<string, Operation>>>>;

const run = promisify(execFile);
const folder = temporaryFolder();
afterAll(() => folder.remove());

/** Of the templates that match, the one with the most text of its own. */
function operationOf(paths: Paths, method: string, target: string): Operation | undefined {
  const path = target.replace(/\?.*/, '');
  const own = (template: string): number => template.replace(/\{\w+\}/g, '').length;
  const [template = ''] = Object.keys(paths)
    .filter((one) => new RegExp(`^${one.replace(/\{\w+\}/g, '.*')}$`).test(path))
    .sort((a, b) => own(b) - own(a));
  return paths[template]?.[method.toLowerCase()];
}

/** The JSON of all exchanges but the failed ones, each with its schema. */
function recordedBodies(paths: Paths) {
  const schemaIn = (part?: WithContent) => part?.content?.[JSON_TYPE]?.schema ?? { not: {} };
  return readdirSync(RECORDINGS).flatMap((file) => {
    // The recordings have placeholders for the ports of the agent.
    const text = readFileSync(join(RECORDINGS, file), 'utf8').replace(
      /Port":"\$\{\w+\}"/g,
      'Port":8300',
    );
    const { exchanges }: Recording = JSON.parse(text);
    return exchanges.flatMap(({ name, request, response, volatile }) => {
      const operation = operationOf(paths, request.method, request.path);
      const answer = operation?.responses[response.status];
      if (request.method === 'OPTIONS' || (response.status !== 200 && answer === undefined))
        return [];
      const about = `${file} "${name}"`;
      const { body } = response;
      // Where the whole body is volatile, only its type was recorded.
      const isKept = !volatile.includes('$') || JSON.stringify(body) !== '{}';
      const isJson = response.headers['Content-Type'] === JSON_TYPE && body !== '' && isKept;
      const reply = { name: `${about}, reply`, schema: schemaIn(answer), body };
      const sent = {
        name: `${about}, request`,
        schema: schemaIn(operation?.requestBody),
        body: request.body,
      };
      const takesJson = operation?.requestBody?.content?.[JSON_TYPE] !== undefined;
      return [
        ...(isJson ? [reply] : []),
        ...(takesJson && typeof request.body === 'object' ? [sent] : []),
      ];
    });
  });
}

it.skipIf(VALIDATOR === null)('the document is valid, and the recordings fit it', async () => {
  const printed = await run(process.execPath, [BUNDLE, 'openapi'], { maxBuffer: 2 ** 24 });
  const document: { readonly paths: Paths } = JSON.parse(printed.stdout);
  const bodies = recordedBodies(document.paths);
  const wrong = { name: 'wrong', schema: { $ref: '#/components/schemas/Node' }, body: {} };
  const input = join(folder.path, 'input.json');
  writeFileSync(input, JSON.stringify({ document, bodies: [...bodies, wrong] }));
  const env = { ...process.env, PYTHONPATH: VALIDATOR ?? '' };
  const faults = JSON.parse((await run('python3', [SCRIPT, input], { env })).stdout);
  expect(faults).toEqual([
    // Consul labels this text as JSON, and so does mobius.
    expect.stringContaining('"local health by id unknown text", reply'),
    expect.stringMatching(/^wrong: /),
  ]);
  expect(bodies.length).toBeGreaterThan(500);
  figure(`${bodies.length} recorded bodies fit the OpenAPI document`);
});

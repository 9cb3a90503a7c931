/** `/v1/config…` */

import { JsonDecodeError, parseJson } from '../../../base/json/parse.ts';
import { configEntryRow, isConfigEntryKind } from '../../../model/config-entry.ts';
import { configEntryOf, type DecodedEntry } from '../../../model/json/config-entry-input.ts';
import { sequence } from '../../../model/json/output.ts';
import * as method from '../../../rpc/methods/config-entry.ts';
import { any as anyCodec, encode } from '../../../wire/msgpack/schema.ts';
import type { HttpContext } from '../context.ts';
import { configEntryJson } from '../json/config-entry.ts';
import {
  badRequest,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
} from '../message.ts';
import { refuseNamespace, requestToken } from '../options.ts';
import { answerRead, shown } from '../read.ts';
import type { Route } from '../router.ts';
import { casIndex } from './kv.ts';
import { rest } from './path.ts';

export const CONFIG_ROUTES: readonly Route<HttpContext>[] = [
  { path: '/v1/config', methods: ['PUT'], handler: put },
  { path: '/v1/config/', methods: ['GET', 'DELETE'], handler: one },
];

const configEntriesJson = sequence(configEntryJson);

async function put(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const entry = decodedEntry((await http.body()).toString('utf8'));
  const asked = http.query.get('cas');
  const cas = asked === '' ? null : casIndex(asked);
  const row = configEntryRow(encode(anyCodec, { ...entry, CreateIndex: 0, ModifyIndex: cas ?? 0 }));
  const applied = await context.rpc.call(
    method.CONFIG_ENTRY_APPLY,
    {
      Kind: row.Kind,
      Datacenter: http.query.get('dc') || context.agent.own.datacenter,
      Op: cas === null ? 'upsert' : 'upsert-cas',
      Token: requestToken(http) || context.agent.defaultToken(),
      Entry: row,
    },
    http.signal,
  );
  return jsonAnswer(applied ? 'true' : 'false');
}

function decodedEntry(text: string): DecodedEntry {
  try {
    return configEntryOf(parseJson(text));
  } catch (error) {
    if (!(error instanceof JsonDecodeError)) throw error;
    throw prefixedBadRequest(`Request decoding failed: ${error.message}`);
  }
}

async function one(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const [kind = '', ...names] = rest(http.path, '/v1/config/').split('/');
  const name = names.join('/');
  if (names.length === 0) {
    if (http.method === 'GET') return list(http, context, kind);
    throw new HttpError(404, 'Must provide both a kind and name to delete');
  }
  if (http.method === 'DELETE') return remove(http, context, kind, name);
  return answerRead(http, context, {
    failedMeta: 'none',
    consistency: 'none',
    cached: 'none',
    method: method.CONFIG_ENTRY_GET,
    request: ({ datacenter, options }) => ({
      ...options,
      Filter: '',
      Datacenter: datacenter,
      Kind: kind,
      Name: name,
    }),
    answer: ({ Entry }, headers) => {
      if (Entry !== null) return jsonAnswer(configEntryJson.text(Entry), headers);
      const asked = `${JSON.stringify(kind)} / ${JSON.stringify(name)}`;
      throw new HttpError(404, `Config entry not found for ${asked}`, headers);
    },
  });
}

/** The entries of a kind, or of all. */
async function list(http: HttpRequest, context: HttpContext, kind: string): Promise<HttpAnswer> {
  return answerRead(http, context, {
    failedMeta: 'none',
    consistency: 'none',
    cached: 'none',
    method: method.CONFIG_ENTRY_LIST,
    request: ({ datacenter, options }) => ({
      ...options,
      Datacenter: datacenter,
      Kind: kind,
      Name: '',
    }),
    answer: shown(configEntriesJson, ({ Entries }) => Entries),
  });
}

async function remove(
  http: HttpRequest,
  context: HttpContext,
  kind: string,
  name: string,
): Promise<HttpAnswer> {
  if (!isConfigEntryKind(kind)) throw badRequest(`invalid config entry kind: ${kind}`);
  // Later clients send `cas`. Ignoring it could delete an entry that has changed since.
  if (http.query.has('cas')) throw badRequest('config entries cannot be deleted by index (cas)');
  const head = { Kind: kind, Name: name, CreateIndex: 0, ModifyIndex: 0 };
  await context.rpc.call(
    method.CONFIG_ENTRY_DELETE,
    {
      Kind: kind,
      Datacenter: http.query.get('dc') || context.agent.own.datacenter,
      Op: 'delete',
      Token: requestToken(http) || context.agent.defaultToken(),
      Entry: configEntryRow(encode(anyCodec, head)),
    },
    http.signal,
  );
  return jsonAnswer('{}');
}

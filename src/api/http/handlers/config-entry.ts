/** `/v1/config…` */

import { any } from '../../../model/json/input.ts';
import { anyObject, sequence } from '../../../model/json/output.ts';
import * as method from '../../../rpc/methods/config-entry.ts';
import type { HttpContext } from '../context.ts';
import { configEntryJson } from '../json/config-entry.ts';
import {
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { refuseNamespace } from '../options.ts';
import { CAS, DC, LIST_FILTER, READ } from '../parameters.ts';
import { TRUE } from '../plain-operations.ts';
import { answerRead, shown } from '../read.ts';
import { deleteEntry, dryRun, putEntry } from './config-entry-write.ts';
import { CHECK_CALLS } from './cut-off-calls.ts';

const WRITE = { ...DC, ...CAS };

const configEntriesJson = sequence(configEntryJson);

export const CONFIG_ROUTES = routesOf(
  {
    'PUT /v1/config': {
      says: 'Writes a config entry, given as JSON or HCL.',
      parameters: { ...WRITE, ...CHECK_CALLS },
      rpc: method.CONFIG_ENTRY_APPLY,
      body: any,
      reply: TRUE,
      handler: putEntry,
    },
    'POST /v1/config-dry-run': {
      says: 'Reports whether a config entry would be accepted.',
      parameters: WRITE,
      writes: 'nothing',
      rpc: method.CONFIG_ENTRY_DRY_RUN,
      body: any,
      reply: anyObject,
      handler: dryRun,
    },
    'GET /v1/config/{kind}': {
      says: 'Lists the config entries of a kind.',
      parameters: { ...READ, ...LIST_FILTER },
      rpc: method.CONFIG_ENTRY_LIST,
      reply: configEntriesJson,
      handler: one,
    },
    'GET /v1/config/{kind}/{name}': {
      says: 'Shows a config entry.',
      parameters: READ,
      rpc: method.CONFIG_ENTRY_GET,
      reply: configEntryJson,
      handler: one,
    },
    'DELETE /v1/config/{kind}/{name}': {
      says: 'Deletes a config entry.',
      parameters: { ...WRITE, ...CHECK_CALLS },
      rpc: method.CONFIG_ENTRY_DELETE,
      reply: [anyObject, TRUE],
      handler: one,
    },
  },
  { check: refuseNamespace },
);

async function one(http: HttpRequest, context: HttpContext, path: string): Promise<HttpAnswer> {
  const [kind = '', ...names] = path.split('/');
  const name = names.join('/');
  if (names.length === 0) {
    if (http.method === 'GET') return list(http, context, kind);
    throw new HttpError(404, 'Must provide both a kind and name to delete');
  }
  if (http.method === 'DELETE') return deleteEntry(http, context, kind, name);
  if (http.query.get('filter') !== '') {
    throw prefixedBadRequest('unsupported parameter "filter": only lists of entries have a filter');
  }
  return answerRead(http, context, {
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

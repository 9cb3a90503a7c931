/** `/v1/config…` */

import { sequence } from '../../../model/json/output.ts';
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
import { refuseNamespace } from '../options.ts';
import { answerRead, shown } from '../read.ts';
import type { Route } from '../router.ts';
import { deleteEntry, dryRun, putEntry } from './config-entry-write.ts';
import { rest } from './path.ts';

export const CONFIG_ROUTES: readonly Route<HttpContext>[] = [
  { path: '/v1/config', methods: ['PUT'], handler: putEntry },
  { path: '/v1/config-dry-run', methods: ['POST'], writes: 'nothing', handler: dryRun },
  { path: '/v1/config/', methods: ['GET', 'DELETE'], handler: one },
];

const configEntriesJson = sequence(configEntryJson);

async function one(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const [kind = '', ...names] = rest(http.path, '/v1/config/').split('/');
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

/** `/v1/operator/backups`: orders, lists and fetches the backups that servers make. */

import { textOf } from '../../../base/errors/text.ts';
import { piecesOf } from '../../../federation/backups/store.ts';
import {
  BackupQuery,
  BackupStatus,
  REFUSED_ORDER,
  StoreContent,
} from '../../../model/federation/backup.ts';
import * as input from '../../../model/json/input.ts';
import { list } from '../../../model/json/output.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import * as method from '../../../rpc/methods/backup.ts';
import type { HttpContext } from '../context.ts';
import { badRequest, type HttpAnswer, HttpError, type HttpRequest } from '../message.ts';
import { type Operation, routesOf } from '../operation.ts';
import { written } from '../options.ts';
import { DC, text, withheld } from '../parameters.ts';
import { ask, call } from '../plain-operations.ts';

const statusJson = jsonOf(BackupStatus);
const contentJson = jsonOf(StoreContent);

const ordering = call({
  says: 'Orders a backup. It is done when `Served` of the status reaches `Ordered` of this answer.',
  parameters: {
    recipients: withheld(
      'Public keys of `age`, with commas between them. They replace the recovery keys.',
    ),
    'add-keeper': text('A datacenter that keeps an encrypted copy from now on.'),
    'remove-keeper': text('A datacenter that gets no more copies.'),
  },
  rpc: method.BACKUP_ORDER,
  fields: ({ http: { query } }) => ({
    Recipients: query.all('recipients').flatMap((keys) => keys.split(',')),
    AddKeeper: query.get('add-keeper'),
    RemoveKeeper: query.get('remove-keeper'),
  }),
  reply: statusJson,
});

const settingProofKeys = call({
  says: 'Gives the servers, for each public recovery key, the key with which they prove their backups.',
  rpc: method.BACKUP_SET_PROOF_KEYS,
  body: input.object({ Keys: input.map(input.str) }, { name: 'ProofKeys', unknown: 'refuse' }),
  fields: ({ body }) => ({ Keys: body.Keys }),
  reply: statusJson,
});

function withRefusals(operation: Operation): Operation {
  return {
    ...operation,
    handler: (...asked) =>
      Promise.resolve(operation.handler(...asked)).catch((error: unknown) => {
        throw textOf(error).includes(REFUSED_ORDER) ? badRequest(textOf(error)) : error;
      }),
  };
}

export const BACKUP_ROUTES = routesOf({
  'GET /v1/operator/backups': call({
    says: 'Lists the backups in each store, and those that are kept for other datacenters.',
    rpc: method.BACKUP_LIST,
    fields: ({ http, context }) => queryOf(http, context),
    reply: list(contentJson),
  }),
  'PUT /v1/operator/backups': withRefusals(ordering),
  'PUT /v1/operator/backups/proof-keys': withRefusals(settingProofKeys),
  'GET /v1/operator/backups/status': ask({
    says: 'Shows the result of the last backup in each store.',
    rpc: method.BACKUP_STATUS,
    reply: statusJson,
  }),
  'GET /v1/operator/backups/file': {
    says: 'Fetches one backup, as it is stored.',
    parameters: { ...DC, name: text('The name of the backup.'), store: text('Only this store.') },
    rpc: method.BACKUP_READ,
    reply: 'application/octet-stream',
    handler: fetchBackup,
  },
});

function queryOf(http: HttpRequest, context: HttpContext): BackupQuery {
  const From = context.agent.own.datacenter;
  return BackupQuery.of({ ...written(http, context), From, AllowStale: true });
}

async function fetchBackup(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const [name, store] = [http.query.get('name'), http.query.get('store')];
  if (name === '') throw badRequest('Missing ?name');
  const query = queryOf(http, context);
  const stores = (await context.rpc.call(method.BACKUP_LIST, query, http.signal)).filter(
    ({ Store }) => store === '' || Store === store,
  );
  const [found] = stores
    .flatMap(({ Store, Backups }) => Backups.map((Backup) => ({ Store, Backup })))
    .filter(({ Backup }) => Backup.Name === name);
  const failures = stores.flatMap((one) => (one.Error === '' ? [] : `${one.Store}: ${one.Error}`));
  if (found === undefined && failures.length > 0) {
    throw new HttpError(503, `the backup may be where it cannot be listed: ${failures.join('; ')}`);
  }
  if (found === undefined) throw new HttpError(404, 'no store has a backup with this name');
  const read = async (Offset: number) =>
    (await context.rpc.call(method.BACKUP_READ, { ...query, ...found, Offset }, http.signal)) ??
    new Uint8Array();
  // A refusal must come before the status is sent.
  const first = await read(0);
  const source = { piece: async (_: unknown, offset: number) => (offset ? read(offset) : first) };
  const headers = { 'Content-Type': 'application/octet-stream' };
  return { status: 200, headers, body: null, chunks: piecesOf(source, found.Backup) };
}

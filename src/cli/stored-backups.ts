/** The backups of a datacenter as its agent's API offers them: a list, and a download of each. */

import { printable } from '../base/text/printable.ts';
import { newestFirst } from '../federation/backups/names.ts';
import type { BackupFile } from '../server/restoring/finding/inspection.ts';
import type { ReplyOf } from '../wire/http/api.ts';
import { type AgentApi, attempt } from './agent-api.ts';
import type { Terminal } from './command.ts';

export type BackupStatus = ReplyOf<'GET /v1/operator/backups/status'>;

export function backupStatus(api: AgentApi): Promise<BackupStatus> {
  return attempt('Error reading the state of backups', () =>
    api.read('GET /v1/operator/backups/status'),
  );
}

export async function storedBackups(api: AgentApi) {
  return backupsIn(
    api,
    await attempt('Error listing backups', () => api.read('GET /v1/operator/backups')),
  );
}

export function backupsIn(api: AgentApi, stores: ReplyOf<'GET /v1/operator/backups'>) {
  const all = stores.flatMap(({ Store, Backups, Kept }) =>
    Backups.map((backup, at) => {
      const chunks: BackupFile['chunks'] = () => downloaded(api, Store, backup);
      return { ...backup, Store, chunks, kept: Kept?.[at] };
    }),
  );
  return {
    backups: newestFirst(all),
    stores: [...new Set(stores.map(({ Store }) => Store))],
    failed: stores.filter((one) => one.Error !== ''),
  };
}

/** As `storedBackups`, and says which stores cannot be listed. */
export async function reportedBackups(api: AgentApi, terminal: Terminal) {
  const { backups, failed } = await storedBackups(api);
  for (const { Store, Error: error } of failed) {
    terminal.err(`${printable(`The store ${Store} cannot be listed: ${error}`)}\n`);
  }
  return { backups, unlisted: failed.map(({ Store }) => Store) };
}

/** The download ends when its reader does. */
async function* downloaded(
  api: AgentApi,
  store: string,
  { Name: name, Bytes }: { readonly Name: string; readonly Bytes: number },
): AsyncGenerator<Uint8Array> {
  const path = `/v1/operator/backups/file?${new URLSearchParams({ name, store })}`;
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
  const [writer, ended] = [writable.getWriter(), new AbortController()];
  api
    .download(path, (piece) => writer.write(piece), ended.signal)
    .then(
      () => writer.close(),
      (error: unknown) => writer.abort(error),
    )
    // Only the reader can have closed the stream, and it wants no more.
    .catch(() => {});
  let size = 0;
  try {
    for await (const piece of readable) {
      size += piece.length;
      yield piece;
    }
  } finally {
    ended.abort();
  }
  if (size !== Bytes) throw new Error(`${size} of its ${Bytes} bytes have arrived`);
}

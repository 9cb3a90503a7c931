/**
 * Checks and repairs the files in `federation/` before a node starts.
 *
 * A damaged or missing file is restored from its spare copy. If that is unusable too, a file that
 * the servers can send again is removed, and any other is reported as lost.
 */

import { checkedJson, hasChecksum, readCheckedJson } from '../../agent/data/checked-json.ts';
import {
  type FileState,
  hasLostChecksum,
  isSoundUuid,
  mendFile,
  type RepairLog,
  type SparedFile,
  textIn,
} from '../../agent/data/spare.ts';
import { programCommand } from '../../base/shell/command.ts';
import { advice, remedyText } from '../../base/shell/remedy.ts';
import { randomUuid } from '../../model/uuid.ts';
import type { World } from '../../world/world.ts';
import { KeptSecrets } from '../secrets/delivery.ts';
import { NODE_FILES, type NodeFile } from './node-files.ts';
import { type NodeFolder, NodeRecord } from './node-folder.ts';
import { areSoundAuthorities, isSoundChain, isSoundKey, isSoundTrust } from './soundness.ts';

export interface Mending {
  readonly world: Pick<World, 'disk' | 'random'>;
  readonly files: NodeFolder;
  readonly log: RepairLog;
}

export interface Mended {
  /** The content of `node.json`; absent if that file is lost. */
  readonly record?: NodeRecord;
  /** The first file without which the node cannot start. */
  readonly lost?: { readonly path: string; readonly kind: 'absent' | 'damaged' };
}

export async function mendNodeFiles(given: Mending): Promise<Mended> {
  const { files, world } = given;
  // A directory of an older format has no spare copies yet. They are all written now, which is
  // not logged.
  const hadSpares =
    (await world.disk.exists(files.spareDirectory)) ||
    hasChecksum((await textIn(world.disk, files.path('record'))) ?? '');
  const mending = hadSpares ? given : { ...given, log: { ...given.log, info: () => {} } };
  const state = await mendJson(mending, 'record', NodeRecord);
  if (state.kind !== 'usable') return { lost: { path: files.path('record'), kind: state.kind } };
  const record = NodeRecord.parse(readCheckedJson(state.text));
  if ((await mendJson(mending, 'secrets', KeptSecrets)).kind === 'damaged') {
    await drop(mending, 'secrets');
  }
  const lost = await mendCertificates(mending, record);
  if (lost !== undefined) return { record, lost };
  if (record.role === 'server') await mendTokens(mending, record, given.log);
  return { record };
}

function mend({ world, files, log }: Mending, file: NodeFile, isSound: SparedFile['isSound']) {
  const place = { path: files.path(file), sparePath: files.sparePath(file) };
  return mendFile(world.disk, log, { ...place, mode: NODE_FILES[file][1], isSound });
}

async function mendJson(
  mending: Mending,
  file: NodeFile,
  schema: typeof NodeRecord | typeof KeptSecrets,
): Promise<FileState> {
  const state = await mend(
    mending,
    file,
    (text, spare) =>
      schema.safeParse(readCheckedJson(text)).success && !hasLostChecksum(text, spare),
  );
  if (state.kind !== 'usable' || hasChecksum(state.text)) return state;
  const text = checkedJson(readCheckedJson(state.text) ?? {}, 'indented');
  await mending.files.write(file, text).catch((error: unknown) => {
    mending.log.warn('a file cannot be written', { path: mending.files.path(file), error });
  });
  return state;
}

async function drop({ world, files, log }: Mending, file: NodeFile): Promise<void> {
  await world.disk.remove(files.path(file));
  await world.disk.remove(files.sparePath(file));
  log.warn('a file that cannot be used was removed, and is fetched from the servers again', {
    path: files.path(file),
  });
}

/**
 * Checks the CAs first, then the certificates against them, and then each key against its
 * certificate.
 */
async function mendCertificates(mending: Mending, record: NodeRecord): Promise<Mended['lost']> {
  const textOf = (state: FileState) => (state.kind === 'usable' ? state.text : undefined);
  const authority = await mend(mending, 'authority', areSoundAuthorities);
  const trusted = await mend(mending, 'trusted', (text, spare) =>
    isSoundTrust(text, spare, textOf(authority)),
  );
  const issuers = [trusted, authority].map(textOf).join('');
  const isChain: SparedFile['isSound'] = (text, spare) => isSoundChain(text, spare, issuers);
  const ofAuthority = {
    authority,
    authorityKey: await mend(mending, 'authorityKey', (key) => isSoundKey(key, textOf(authority))),
    authorityChain: await mend(mending, 'authorityChain', isChain),
  };
  const certificate = await mend(mending, 'certificate', isChain);
  const key = await mend(mending, 'key', (text) => isSoundKey(text, textOf(certificate)));
  const needed: readonly (readonly [NodeFile, FileState])[] = [
    ['trusted', trusted],
    ['certificate', certificate],
    ['key', key],
    // Until the first leader has written the CA to the store, these files are its only copy.
    ...(record.founding ? (['authority', 'authorityKey'] as const) : []).map(
      (file) => [file, ofAuthority[file]] as const,
    ),
  ];
  for (const [file, { kind }] of needed) {
    if (kind !== 'usable') return { path: mending.files.path(file), kind };
  }
  const isBroken =
    Object.values(ofAuthority).some(({ kind }) => kind === 'damaged') ||
    authority.kind !== ofAuthority.authorityKey.kind;
  if (!isBroken) return undefined;
  for (const file of ['authority', 'authorityKey', 'authorityChain'] as const) {
    if (file !== 'authorityChain' || ofAuthority[file].kind !== 'absent') await drop(mending, file);
  }
  return undefined;
}

/**
 * Puts a random secret into a token file that is lost. The leader sends a server its tokens at each
 * start, and the server then replaces secrets that the leader does not know.
 */
async function mendTokens(mending: Mending, record: NodeRecord, log: RepairLog) {
  const { world, files } = mending;
  const replace = async (file: NodeFile) => {
    await files.write(file, `${randomUuid(world.random)}\n`);
    log.warn('a token was missing or damaged, and is replaced', { path: files.path(file) });
  };
  if ((await mend(mending, 'gatewayToken', isSoundUuid)).kind !== 'usable') {
    await replace('gatewayToken');
  }
  // The management token has no spare copy, because operators move the file away to keep it off
  // this host.
  const path = files.path('managementToken');
  const token = await textIn(world.disk, path);
  const isFirst = record.invitation === '';
  if (isFirst && record.founding && !isSoundUuid(token ?? '')) await replace('managementToken');
  else if (token === undefined && (isFirst || record.replaces !== undefined)) {
    const remedy = advice`To get it back, run ${programCommand('touch', '--', path)}, and restart the server.`;
    log.info('the management token is not on this host', { path, remedy: remedyText(remedy) });
  }
}

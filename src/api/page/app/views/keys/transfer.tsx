/** The first step of copy, move, import, export and deletion: from where, and to where. */

import { useState } from 'preact/hooks';
import { counted } from '../../../../../base/text/counted.ts';
import { keyBelow } from '../../../../../model/kv/imported-key.ts';
import { useDatacenters } from '../../data/live.ts';
import { command, intoFile } from '../../editor/command.ts';
import { download, FileButton, SelectField, TextField } from '../../editor/fields.tsx';
import { useAttempt } from '../../editor/use-attempt.ts';
import { Button } from '../../parts/controls.tsx';
import { Dialog, toast } from '../../parts/dialog.tsx';
import { Command } from '../../parts/marks.tsx';
import { Failure } from '../../parts/states.tsx';
import { go } from '../../shell/address.ts';
import { type Proposal, proposeSteps } from './changes.tsx';
import {
  type Entry,
  exportText,
  FOLDER_KEYS_MAX,
  importedEntries,
  requireReadable,
} from './pairs.ts';
import { keyHref, parentOf } from './places.ts';
import { copying, deleting, moving, type Place, renamed, writing } from './plan.ts';
import { isFolder, readKeys, readPairs } from './store.ts';

export type Transfer = 'Copy' | 'Move' | 'Import' | 'Export' | 'Delete';

interface Options {
  readonly dc: string;
  readonly path: string;
  readonly toDc: string;
  readonly toPath: string;
  readonly file: { readonly name: string; readonly bytes: Uint8Array } | undefined;
}

/** What follows when the form has closed. */
type Next = () => unknown;

const keysOf = (entries: readonly Entry[]) => entries.map(({ key }) => key);
const nameOf = (path: string): string => path || 'all keys';
const fileOf = ({ dc, path }: Options) =>
  `${`${dc}-${path}`.replace(/\W+/g, '-').replace(/-$/, '')}.json`;
const exporting = ({ dc, path }: Options) =>
  command('kv export', { datacenter: dc }, ...(path ? [path] : []));

async function source({ dc, path }: Options): Promise<Place> {
  const pairs = await readPairs(dc, path);
  if (pairs.length === 0) throw new Error(`${dc} has no key at ${path || '/'} that you may read.`);
  return { datacenter: dc, path, pairs };
}

function destinationOf({ path, toPath }: Options): string {
  const given = toPath.replace(/^\/+/, '');
  if (isFolder(path)) return isFolder(given) ? given : `${given}/`;
  return isFolder(given) ? given + path.slice(parentOf(path).length) : given;
}

async function prepareCopy(options: Options, verb: 'Copy' | 'Move'): Promise<Next> {
  const { dc, path, toDc } = options;
  const toPath = destinationOf(options);
  if (dc === toDc && path === toPath) throw new Error('Choose another path or datacenter.');
  if (toPath !== path) requireReadable(toPath);
  const from = await source(options);
  const pairs = await readKeys(toDc, keysOf(renamed(from, { path: toPath })));
  const steps = (verb === 'Copy' ? copying : moving)(from, {
    datacenter: toDc,
    path: toPath,
    pairs,
  });
  if (steps.length === 0) throw new Error('The destination has these values already.');
  const piped = `${exporting(options)} | ${command('kv import', { datacenter: toDc }, '-')}`;
  const proposal: Proposal = {
    name: 'copy-or-move-keys',
    verb,
    subject: `${nameOf(path)} to ${path === toPath ? toDc : toPath || '/'}`,
    done: `${verb === 'Copy' ? 'Copied' : 'Moved'} ${counted(from.pairs.length, 'key')}`,
    summary: verb === 'Copy' && path === toPath ? piped : undefined,
    steps,
  };
  return async () => (await proposeSteps(proposal)) && go(keyHref(toPath, { dc: toDc }));
}

async function prepareImport({ dc, toPath: prefix, file }: Options): Promise<Next> {
  if (file === undefined) throw new Error('Choose a file first.');
  requireReadable(prefix);
  const entries = importedEntries(file.bytes).map((one) => ({
    ...one,
    key: keyBelow(prefix, one.key),
  }));
  if (entries.length > FOLDER_KEYS_MAX) {
    throw new Error(
      `The file has more than ${counted(FOLDER_KEYS_MAX, 'key')}. Use \`mobius kv import\`.`,
    );
  }
  const steps = writing(dc, entries, await readKeys(dc, keysOf(entries)));
  if (steps.length === 0) throw new Error(`${dc} has all keys of this file already.`);
  const summary = command('kv import', { datacenter: dc, prefix }, `@${file.name}`);
  const done = `Imported ${counted(steps.length, 'key')}`;
  return () =>
    proposeSteps({ name: 'import-keys', verb: 'Import', subject: file.name, done, steps, summary });
}

async function prepareExport(options: Options): Promise<Next> {
  const { pairs } = await source(options);
  download(exportText(pairs), fileOf(options));
  return () => toast(`Exported ${counted(pairs.length, 'key')}`);
}

async function prepareDeletion(options: Options): Promise<Next> {
  const { dc, path } = options;
  const steps = deleting(dc, (await source(options)).pairs);
  const summary = command(
    'kv delete',
    { datacenter: dc, recurse: true, all: path === '' },
    ...(path ? [path] : []),
  );
  const done = `Deleted ${counted(steps.length, 'key')}`;
  const proposal: Proposal = {
    name: 'delete-folder',
    verb: 'Delete',
    subject: nameOf(path),
    done,
    steps,
    summary,
  };
  return async () => (await proposeSteps(proposal)) && go(keyHref(parentOf(path)));
}

const PREPARE: Readonly<Record<Transfer, (options: Options) => Promise<Next>>> = {
  Copy: (options) => prepareCopy(options, 'Copy'),
  Move: (options) => prepareCopy(options, 'Move'),
  Import: prepareImport,
  Export: prepareExport,
  Delete: prepareDeletion,
};

interface TransferProps {
  readonly transfer: Transfer;
  readonly dc: string;
  readonly path: string;
  readonly onClose: () => void;
}

export function TransferDialog({ transfer, dc, path, onClose }: TransferProps) {
  const datacenters = useDatacenters();
  const toPath = transfer === 'Import' ? '' : path;
  const [options, setOptions] = useState<Options>({ dc, path, toDc: dc, toPath, file: undefined });
  const change = (changes: Partial<Options>) => setOptions((before) => ({ ...before, ...changes }));
  const attempt = useAttempt(async () => {
    const next = await PREPARE[transfer](options);
    onClose();
    next();
  }, [options]);
  const isCopy = transfer === 'Copy' || transfer === 'Move';
  return (
    <Dialog
      title={transfer === 'Import' ? 'Import keys' : `${transfer} ${nameOf(path)}`}
      onClose={onClose}
      onSubmit={attempt.run}
      actions={
        <>
          <Button onClick={onClose}>Cancel</Button>
          <Button submit kind="primary" disabled={attempt.isRunning}>
            {transfer === 'Export' ? 'Download' : 'Review'}
          </Button>
        </>
      }
    >
      <div class="form-row">
        <SelectField
          label={isCopy ? 'From datacenter' : 'Datacenter'}
          value={options.dc}
          choices={datacenters}
          onChange={(name) => change({ dc: name })}
        />
        {isCopy && (
          <SelectField
            label="To datacenter"
            value={options.toDc}
            choices={datacenters}
            onChange={(toDc) => change({ toDc })}
          />
        )}
      </div>
      {transfer === 'Import' && (
        <div class="row">
          <FileButton onFile={(bytes, name) => change({ file: { bytes, name } })}>
            Choose a file
          </FileButton>
          <span class="muted">
            {options.file?.name ?? 'As Export or mobius kv export writes it'}
          </span>
        </div>
      )}
      {(isCopy || transfer === 'Import') && (
        <TextField
          label={isCopy ? 'To path' : 'Prefix'}
          hint={isCopy ? undefined : 'A folder, which is put before each key of the file.'}
          autofocus={isCopy}
          value={options.toPath}
          onChange={(text) => change({ toPath: text })}
        />
      )}
      {transfer === 'Export' && <Command text={intoFile(exporting(options), fileOf(options))} />}
      {attempt.error !== undefined && <Failure error={attempt.error} />}
    </Dialog>
  );
}

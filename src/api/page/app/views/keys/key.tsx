/** One key: read first, edited on purpose. Also the form for a new key. */

import { useMemo, useState } from 'preact/hooks';
import { merged } from '../../../../../base/text/difference.ts';
import { api } from '../../../../../wire/http/api.ts';
import { type Part, useDatacenters, useEverywhere, useLive } from '../../data/live.ts';
import { settings } from '../../data/settings.ts';
import { base64Of, bytesOf, hexOf, sizeOf, sizeText, textOf } from '../../editor/bytes.ts';
import { Code, CodeEditor } from '../../editor/code.tsx';
import { ABSENT, type Outcome, type Version, type Write } from '../../editor/editing.ts';
import { download, FileButton, SelectField, TextField } from '../../editor/fields.tsx';
import { languageOf } from '../../editor/language.ts';
import { DraftButtons, Review } from '../../editor/review.tsx';
import { type Editing, editingHook } from '../../editor/use-editing.ts';
import { useResult } from '../../editor/use-result.ts';
import { Button } from '../../parts/controls.tsx';
import { CopyButton } from '../../parts/marks.tsx';
import { Facts, Page, Section, Tabs } from '../../parts/page.tsx';
import { Empty, Failure, Gaps, Loading, Notice } from '../../parts/states.tsx';
import { go, href, parameter } from '../../shell/address.ts';
import { historyHref } from '../history/places.ts';
import { announce, contentText, proposeSteps, undoable } from './changes.tsx';
import { stepsCommand } from './commands.ts';
import { type Content, fitsInPath, isFlags, type Pair, requireReadable } from './pairs.ts';
import { headOf, keyHref } from './places.ts';
import { deleting, type MadeStep, type Step } from './plan.ts';
import { isFolder, keyRoute, makeSteps, readKey, StaleError } from './store.ts';
import { type Transfer, TransferDialog } from './transfer.tsx';

const HEX_BYTES_MAX = 512;

interface Draft extends Content {
  readonly datacenter: string;
  readonly key: string;
}

/** The stream rounds large flags, so it only signals a change, and the key is then read exactly. */
type Watched = readonly { readonly Value: string | null; readonly ModifyIndex: number }[];

const useKeyEditing = editingHook<Draft>();

function versionOf(datacenter: string, pair: Pair | null): Version<Draft> {
  if (pair === null) return ABSENT;
  const { key, value, flags, index } = pair;
  return { content: { datacenter, key, value, flags }, index };
}

function stepOf({ base: { content, index }, draft }: Write<Draft>): Step {
  const { datacenter, key, value, flags } = draft;
  return {
    datacenter,
    key,
    before: content && { ...content, index },
    after: { value, flags },
  };
}

async function write(options: Write<Draft>): Promise<Outcome<Draft>> {
  const { datacenter, key } = options.draft;
  const made: MadeStep[] = [];
  try {
    await makeSteps([stepOf(options)], made);
  } catch (error) {
    if (!(error instanceof StaleError)) throw error;
    return { written: false, stored: versionOf(datacenter, await readKey(datacenter, key)) };
  }
  announce(`Saved ${key}`, made);
  return { written: true, stored: { content: options.draft, index: made[0]?.index ?? 0 } };
}

async function check({ base, draft }: Write<Draft>): Promise<void> {
  if (!isFlags(draft.flags)) throw new Error('Flags are a whole number from 0 to 2⁶⁴ − 1.');
  if (base.content !== null) return;
  if (isFolder(draft.key)) throw new Error('The key needs a name after its folder.');
  requireReadable(draft.key);
}

function merge(base: Draft, mine: Draft, theirs: Draft): Draft | null {
  const [a, b, c] = [textOf(base.value), textOf(mine.value), textOf(theirs.value)];
  const text = a === null || b === null || c === null ? null : merged(a, b, c);
  const flags = mine.flags === base.flags ? theirs.flags : mine.flags;
  return text === null ? null : { ...mine, value: base64Of(text), flags };
}

export function NewKey({ folder }: { readonly folder: string }) {
  const dc = parameter('dc');
  const editing = useKeyEditing({
    id: `new ${folder}`,
    stored: ABSENT,
    first: { datacenter: dc || settings.datacenter, key: folder, value: '', flags: '0' },
    check,
    write,
    onSaved: ({ content }) =>
      go(keyHref(content?.key ?? '', { dc: content?.datacenter }), 'replace'),
  });
  const { title, trail } = headOf(folder, dc);
  const back = keyHref(folder, { dc });
  return (
    <Page
      title="New key"
      trail={[...trail, { title, href: back }]}
      actions={<DraftButtons editing={editing} leaveTo={back} />}
    >
      <Form editing={editing} name="open" />
    </Page>
  );
}

export function Key({ path }: { readonly path: string }) {
  const dc = parameter('dc') || settings.datacenter;
  const parts = useEverywhere<Watched>(fitsInPath(path) ? keyRoute(path) : undefined);
  const own = parts.find((part) => part.dc === dc);
  const { value: pair, error } = useResult(
    () => readKey(dc, path),
    [undoable.value, own?.value?.[0]?.ModifyIndex],
  );
  if (pair !== undefined) return <StoredKey {...{ dc, path, pair, parts }} />;
  return (
    <Page {...headOf(path, '')} tools={parts.length > 1 && <Places {...{ dc, path, parts }} />}>
      {error ? <Failure error={error} /> : <Loading />}
    </Page>
  );
}

interface PlacesProps {
  readonly dc: string;
  readonly path: string;
  readonly parts: readonly Part<Watched>[];
}

/** A tab for each datacenter, which says how its value relates to the one shown. */
function Places({ dc, path, parts }: PlacesProps) {
  const shown = parts.find((part) => part.dc === dc)?.value?.[0];
  const wordOf = ({ value, error }: Part<Watched>): string => {
    if (error)
      return error.status === 404 ? 'no such key' : error.status === 403 ? 'refused' : 'no answer';
    if (value === undefined || shown === undefined) return '';
    return value[0]?.Value === shown.Value ? 'same' : 'differs';
  };
  const tabs = parts.map((part) => ({
    title: [part.dc, part.dc !== dc && wordOf(part)].filter(Boolean).join(' · '),
    href: keyHref(path, { dc: part.dc }),
    current: part.dc === dc,
  }));
  return <Tabs label="Datacenters" tabs={tabs} />;
}

function StoredKey({ dc, path, pair, parts }: PlacesProps & { readonly pair: Pair | null }) {
  const [transfer, setTransfer] = useState<Transfer>();
  const stored = versionOf(dc, pair);
  const editing = useKeyEditing({ id: `${dc}/${path}`, stored, check, write });
  const { content, index } = editing.stored;
  const needs = { resource: 'key', access: 'write', name: path, dc } as const;
  const edit = () =>
    editing.send({
      type: 'edit',
      draft: content ?? { datacenter: dc, key: path, value: '', flags: '0' },
    });
  const remove = (): void => {
    const steps = deleting(
      dc,
      content ? [{ ...content, index, session: pair?.session ?? '' }] : [],
    );
    void proposeSteps({
      name: 'delete-key',
      verb: 'Delete',
      subject: path,
      done: `Deleted ${path}`,
      steps,
    });
  };
  const actions = content && (
    <>
      <Button onClick={() => setTransfer('Copy')}>Copy</Button>
      <Button needs={needs} onClick={() => setTransfer('Move')}>
        Move
      </Button>
      <Button needs={needs} onClick={remove}>
        Delete
      </Button>
      <Button kind="primary" icon="edit" needs={needs} onClick={edit}>
        Edit
      </Button>
    </>
  );
  return (
    <Page
      {...headOf(path, '')}
      actions={
        editing.draft ? (
          <DraftButtons editing={editing} needs={needs} />
        ) : (
          <>
            <Button icon="history" href={historyHref('key', path, dc)}>
              Versions
            </Button>
            {actions}
          </>
        )
      }
      tools={parts.length > 1 && <Places {...{ dc, path, parts }} />}
    >
      {parts.some((part) => part.dc === dc && part.value) && (
        <Gaps parts={parts.filter((part) => part.dc === dc)} />
      )}
      {pair?.session && <Lock dc={dc} session={pair.session} />}
      {editing.draft ? (
        <Form editing={editing} name="fixed" />
      ) : content ? (
        <Value content={content} index={index} />
      ) : (
        <Empty icon="keys" title={`${dc} has no such key`}>
          <Button icon="plus" needs={needs} onClick={edit}>
            Create it
          </Button>
        </Empty>
      )}
      {transfer && (
        <TransferDialog {...{ transfer, dc, path }} onClose={() => setTransfer(undefined)} />
      )}
    </Page>
  );
}

interface Session {
  readonly Name: string;
  readonly Node: string;
  readonly TTL: string;
}

function Lock({ dc, session }: { readonly dc: string; readonly session: string }) {
  const route = api('GET /v1/session/info/{id}', { id: session, dc });
  const holder = useLive<readonly Session[]>(route).value?.[0];
  return (
    <Notice>
      Locked by the session {holder?.Name && <strong>{holder.Name}</strong>} <code>{session}</code>
      {holder && (
        <>
          {' '}
          of <a href={href(['nodes', holder.Node], { dc })}>{holder.Node}</a>
          {holder.TTL && `, with a TTL of ${holder.TTL}`}
        </>
      )}
      . The lock does not prevent a change of the value.
    </Notice>
  );
}

function Value({ content, index }: { readonly content: Draft; readonly index: number }) {
  const { key, value, flags } = content;
  const text = useMemo(() => textOf(value), [value]);
  const save = () => download(bytesOf(value), key.split('/').at(-1) ?? 'value');
  return (
    <>
      <Facts
        facts={{
          Key: <code>{key}</code>,
          Datacenter: content.datacenter,
          Size: sizeText(sizeOf(value)),
          Flags: flags,
          'Modify index': index,
        }}
      />
      <Section
        title="Value"
        note={text === null ? 'binary' : text === '' ? 'empty' : undefined}
        actions={
          <>
            {text && <CopyButton text={text} label="Copy the value" />}
            <Button kind="quiet" icon="download" label="Download the value" onClick={save} />
          </>
        }
      >
        {text === null ? (
          <Hex value={value} />
        ) : (
          <Code label="Value" text={text} language={languageOf(key, text)} />
        )}
      </Section>
    </>
  );
}

function Hex({ value }: { readonly value: string }) {
  const bytes = bytesOf(value);
  const rest = bytes.length - HEX_BYTES_MAX;
  return (
    <section class="code hex" aria-label="Value in hexadecimal" tabIndex={0}>
      <pre>
        {hexOf(bytes.subarray(0, HEX_BYTES_MAX))}
        {rest > 0 && `\n… and ${sizeText(rest)}`}
      </pre>
    </section>
  );
}

function Form({
  editing,
  name,
}: {
  readonly editing: Editing<Draft>;
  readonly name: 'open' | 'fixed';
}) {
  const datacenters = useDatacenters();
  const { draft, send } = editing;
  const text = useMemo(() => textOf(draft?.value ?? ''), [draft?.value]);
  // Each file gets a new editor, which keeps the line ends of that file.
  const [files, setFiles] = useState(0);
  if (draft === null) return null;
  const change = (changes: Partial<Draft>) =>
    send({ type: 'draft.changed', draft: { ...draft, ...changes } });
  const replace = (bytes: Uint8Array): void => {
    change({ value: base64Of(bytes) });
    setFiles(files + 1);
  };
  const disabled = name === 'fixed';
  return (
    <>
      <Review
        change="save-key"
        editing={editing}
        name={draft.key}
        textOf={contentText}
        merge={merge}
        command={(options) => stepsCommand([stepOf(options)])}
      />
      <div class="key-form">
        <TextField
          label="Key"
          disabled={disabled}
          autofocus
          value={draft.key}
          onChange={(key) => change({ key })}
        />
        <SelectField
          label="Datacenter"
          disabled={disabled}
          value={draft.datacenter}
          choices={datacenters}
          onChange={(datacenter) => change({ datacenter })}
        />
        <TextField label="Flags" value={draft.flags} onChange={(flags) => change({ flags })} />
      </div>
      <Section
        title="Value"
        note={text === null ? 'binary: only a file can replace it' : sizeText(sizeOf(draft.value))}
        actions={<FileButton onFile={replace}>From a file</FileButton>}
      >
        {text === null ? (
          <Hex value={draft.value} />
        ) : (
          <CodeEditor
            key={files}
            label="Value"
            autofocus={disabled}
            text={text}
            language={languageOf(draft.key, text)}
            onChange={(typed) => change({ value: base64Of(typed) })}
            onSubmit={() => send({ type: 'review' })}
          />
        )}
      </Section>
    </>
  );
}

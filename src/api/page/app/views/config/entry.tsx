/** One config entry, as HCL or JSON. The server checks a draft before the review. */

import { merged } from '../../../../../base/text/difference.ts';
import { listDoubts } from '../../../../../model/config-entry/doubts.ts';
import { isShared } from '../../../../../model/config-entry/shared-kinds.ts';
import { reportEffect } from '../../data/access-effect.ts';
import { messageOf } from '../../data/client.ts';
import { checkCalls } from '../../data/cut-off.ts';
import { type Part, useDatacenters, useEverywhere } from '../../data/live.ts';
import { rightToWrite } from '../../data/rights.ts';
import { settings } from '../../data/settings.ts';
import { Code, CodeEditor, Difference } from '../../editor/code.tsx';
import { Copies, isWaiting } from '../../editor/copies.tsx';
import { ABSENT, type Outcome, type Version, type Write } from '../../editor/editing.ts';
import { Select } from '../../editor/fields.tsx';
import { DraftButtons, Review } from '../../editor/review.tsx';
import { useAttempt } from '../../editor/use-attempt.ts';
import { type Editing, editingHook } from '../../editor/use-editing.ts';
import { useResult } from '../../editor/use-result.ts';
import { Button } from '../../parts/controls.tsx';
import { proposeChange, toast } from '../../parts/dialog.tsx';
import { CopyButton } from '../../parts/marks.tsx';
import { Facts, Page, Section, Tabs } from '../../parts/page.tsx';
import { Empty, Failure, Gaps, Loading, Notice } from '../../parts/states.tsx';
import { go, href, hrefWith, parameter, setParameters } from '../../shell/address.ts';
import { historyHref } from '../history/places.ts';
import { deleteEntryCommand, writeEntryCommand } from './commands.ts';
import {
  type ConfigEntry,
  describeLosses,
  entryText,
  type Format,
  faultLine,
  nameOf,
  ownersText,
  settingsOf,
  writableOf,
} from './entry-text.ts';
import { Forecast } from './forecast.tsx';
import { KINDS } from './kinds.ts';
import { deleteEntry, entryRoute, parseEntry, readEntry, tryEntry, writeEntry } from './store.ts';

const useEntryEditing = editingHook<string>();

export const digestOf = (entry: ConfigEntry): string => JSON.stringify(settingsOf(entry));
const chosenFormat = (): Format => (parameter('format') === 'json' ? 'json' : 'hcl');
const textOf = (entry: ConfigEntry): string => entryText(settingsOf(entry), chosenFormat());
const draftOf = (entry: ConfigEntry): string => entryText(writableOf(entry), chosenFormat());
const trail = () => [{ title: 'Config entries', href: href(['config']) }];

function versionOf(entry: ConfigEntry | null | undefined): Version<string> {
  return entry ? { content: draftOf(entry), index: entry.ModifyIndex ?? 0 } : ABSENT;
}

/** `shown` is called with the entry after it was written. */
async function write(
  { base, draft }: Write<string>,
  shown: (entry: ConfigEntry) => void,
): Promise<Outcome<string>> {
  const entry = await tryEntry(draft);
  const written = await reportEffect({ Kind: entry.Kind, Name: nameOf(entry) }, () =>
    writeEntry(draft, base.index),
  );
  const stored = versionOf(await readEntry(entry.Kind, nameOf(entry)));
  if (written) {
    toast(`Saved ${entry.Kind}/${nameOf(entry)}`);
    void checkCalls({ Kind: entry.Kind, Name: nameOf(entry) });
    shown(entry);
  }
  return { written, stored };
}

function Formats() {
  const tabs = (['hcl', 'json'] as const).map((format) => ({
    title: format.toUpperCase(),
    href: hrefWith({ format: format === 'hcl' ? '' : format }),
    current: format === chosenFormat(),
  }));
  return <Tabs label="Format" tabs={tabs} />;
}

/** What the difference does not show: likely typing errors, what the stored entry loses, and who loses a call. */
function Doubts({ draft }: { readonly draft: string }) {
  const datacenters = useDatacenters();
  const { value, error } = useResult(async () => {
    const entry = await parseEntry(draft);
    const stored = await readEntry(entry.Kind, nameOf(entry));
    const doubts = [...listDoubts(entry, datacenters), describeLosses(stored)].filter(Boolean);
    return { entry, doubts };
  }, [draft, datacenters]);
  if (error !== undefined) return <Failure error={error} />;
  if (value === undefined) return null;
  return (
    <>
      {value.doubts.map((text) => (
        <Notice key={text} tone="warning">
          {text}
        </Notice>
      ))}
      <Forecast entry={{ ...value.entry, Name: nameOf(value.entry) }} />
    </>
  );
}

function Form({ editing, name }: { readonly editing: Editing<string>; readonly name: string }) {
  const { draft, refusal, send, state } = editing;
  if (draft === null) return null;
  return (
    <>
      <Review
        change="save-entry"
        editing={editing}
        name={name}
        textOf={(text) => text}
        merge={merged}
        command={({ base }) => writeEntryCommand(draft, base.index)}
      >
        {state === 'reviewing' && <Doubts draft={draft} />}
      </Review>
      <CodeEditor
        label="Config entry"
        autofocus
        text={draft}
        language={draft.trimStart().startsWith('{') ? 'json' : 'hcl'}
        faultLine={refusal === null ? null : faultLine(draft, messageOf(refusal))}
        onChange={(text) => send({ type: 'draft.changed', draft: text })}
        onSubmit={() => send({ type: 'review' })}
      />
    </>
  );
}

export function NewEntry({ kind }: { readonly kind: string }) {
  const format = parameter('format');
  const id = `new ${kind}`;
  const editing = useEntryEditing({
    id,
    stored: ABSENT,
    first: textOf({ Kind: kind, ...KINDS[kind]?.example }),
    check: async ({ draft }) => void (await tryEntry(draft)),
    write: (options) =>
      write(options, (entry) =>
        go(href(['config', entry.Kind, nameOf(entry)], { format }), 'replace'),
      ),
  });
  const other = editing.draft?.trimStart().startsWith('{') ? 'hcl' : 'json';
  const conversion = useAttempt(async () => {
    const entry = writableOf(await parseEntry(editing.draft ?? ''));
    editing.send({ type: 'draft.changed', draft: entryText(entry, other) });
    setParameters({ format: other === 'json' ? other : '' });
  }, [editing.draft]);
  return (
    <Page
      title="New entry"
      trail={trail()}
      actions={<DraftButtons editing={editing} leaveTo={href(['config'])} />}
      tools={
        <>
          <Select
            label="Kind"
            value={kind}
            choices={Object.keys(KINDS)}
            onChange={(other) => go(href(['config', other], { format }), 'replace')}
          />
          <Button onClick={conversion.run}>Convert to {other.toUpperCase()}</Button>
          <span class="muted">{KINDS[kind]?.purpose}</span>
        </>
      }
    >
      {conversion.error !== undefined && <Failure error={conversion.error} />}
      <Form key={`${id} ${format}`} editing={editing} name="the config entry" />
    </Page>
  );
}

function proposeDeletion(entry: ConfigEntry): void {
  const name = `${entry.Kind}/${nameOf(entry)}`;
  void proposeChange({
    name: 'delete-entry',
    title: `Delete ${name}`,
    verb: 'Delete',
    danger: true,
    shown: (
      <>
        <p>It is deleted in all datacenters.</p>
        <Difference label="The change" before={textOf(entry)} after="" />
        <Forecast entry={{ Kind: entry.Kind, Name: nameOf(entry) }} />
      </>
    ),
    command: deleteEntryCommand(entry),
    done: `Deleted ${name}`,
    async run() {
      if (
        !(await reportEffect({ Kind: entry.Kind, Name: nameOf(entry) }, () => deleteEntry(entry)))
      )
        throw new Error('Another client has changed this entry. Cancel to see it.');
      void checkCalls({ Kind: entry.Kind, Name: nameOf(entry) });
      go(href(['config']));
    },
  });
}

export function Entry({ kind, name }: { readonly kind: string; readonly name: string }) {
  const parts = useEverywhere<ConfigEntry>(entryRoute(kind, name));
  const primary = parts.find(({ dc }) => dc === settings.primary)?.value;
  const editing = useEntryEditing({
    id: `${kind}/${name} ${chosenFormat()}`,
    stored: versionOf(primary),
    async check({ draft }) {
      const entry = await tryEntry(draft);
      if (entry.Kind === kind && nameOf(entry) === name) return;
      throw new Error(
        `The ${entry.Kind === kind ? '"Name"' : '"Kind"'} of an entry cannot change. Create a new entry instead.`,
      );
    },
    write: (options) => write(options, () => {}),
  });
  const needs = rightToWrite(kind, name);
  const { content } = editing.stored;
  const actions = primary && content !== null && kind in KINDS && (
    <>
      <Button needs={needs} onClick={() => proposeDeletion(primary)}>
        Delete
      </Button>
      <Button
        kind="primary"
        icon="edit"
        needs={needs}
        onClick={() => editing.send({ type: 'edit', draft: content })}
      >
        Edit
      </Button>
    </>
  );
  return (
    <Page
      title={name}
      trail={trail()}
      note={kind}
      actions={
        editing.draft === null ? (
          <>
            <Button
              icon="history"
              href={historyHref('config', `${kind}/${name}`, settings.primary)}
            >
              Versions
            </Button>
            {actions}
          </>
        ) : (
          <DraftButtons editing={editing} needs={needs} />
        )
      }
    >
      <Gaps parts={parts} />
      {editing.draft === null ? (
        <Stored parts={parts} />
      ) : (
        <Form editing={editing} name={`${kind}/${name}`} />
      )}
    </Page>
  );
}

function Stored({ parts }: { readonly parts: readonly Part<ConfigEntry>[] }) {
  const copies = new Map(parts.flatMap(({ dc, value }) => (value ? [[dc, value] as const] : [])));
  const [dc, entry] =
    [...copies].find(([name]) => name === settings.primary) ?? [...copies][0] ?? [];
  if (entry === undefined) {
    if (isWaiting(parts)) return <Loading />;
    return parts.some(({ error }) => error?.status === 404) ? (
      <Empty icon="config" title="There is no such entry" />
    ) : null;
  }
  const text = textOf(entry);
  const behind = [...copies].filter(([, copy]) => digestOf(copy) !== digestOf(entry));
  return (
    <>
      <Facts
        facts={{
          Purpose: KINDS[entry.Kind]?.purpose,
          [`Modify index in ${dc}`]: entry.ModifyIndex,
          Datacenters: ownersText(entry, copies.keys()) ?? (
            <Copies parts={parts} copies={copies} digest={digestOf} />
          ),
        }}
      />
      <Section
        title="Settings"
        actions={
          <>
            <Formats />
            <CopyButton text={text} label="Copy the entry" />
          </>
        }
      >
        <Code label="Config entry" text={text} language={chosenFormat()} />
      </Section>
      {behind.map(([other, copy]) =>
        isShared(entry) ? (
          <Section
            key={other}
            title={`Not yet in ${other}`}
            actions={<a href={href([''])}>See the replication</a>}
          >
            <Difference label={`Not yet in ${other}`} before={textOf(copy)} after={text} />
          </Section>
        ) : (
          <Section key={other} title={`Settings in ${other}`}>
            <Code
              label={`Config entry in ${other}`}
              text={textOf(copy)}
              language={chosenFormat()}
            />
          </Section>
        ),
      )}
    </>
  );
}

/** One intention, and the form that creates or changes it. */

import { parseCaller, recordedIntention } from '../../../../../model/intention/caller.ts';
import { api } from '../../../../../wire/http/api.ts';
import { useDatacenters, useEverywhere, useLive } from '../../data/live.ts';
import { rightToWrite } from '../../data/rights.ts';
import { settings } from '../../data/settings.ts';
import { Difference } from '../../editor/code.tsx';
import { Copies, isWaiting } from '../../editor/copies.tsx';
import { ABSENT } from '../../editor/editing.ts';
import { TextField } from '../../editor/fields.tsx';
import { DraftButtons, Review } from '../../editor/review.tsx';
import { type Editing, editingHook } from '../../editor/use-editing.ts';
import { Button } from '../../parts/controls.tsx';
import { proposeChange, toast } from '../../parts/dialog.tsx';
import { Facts, Page, Section } from '../../parts/page.tsx';
import { Empty, Gaps, Loading, Notice } from '../../parts/states.tsx';
import { go, href, parameter } from '../../shell/address.ts';
import { Forecast } from '../config/forecast.tsx';
import { entryRoute } from '../config/store.ts';
import { historyHref } from '../history/places.ts';
import { ActionBadge, intentionHref, serviceName, Verdict } from './marks.tsx';
import { BLANK_RULE, Permissions } from './permissions.tsx';
import { planIntention } from './plan.ts';
import { useServiceNames } from './question.tsx';
import {
  entryWith,
  type Intention,
  type IntentionsEntry,
  intentionIn,
  intentionText,
  matchText,
  mistakesIn,
  sourceText,
  withSource,
} from './rules.ts';
import {
  checkIntention,
  deleteIntention,
  deletionCommand,
  KIND,
  useEntry,
  versionIn,
  writeIntention,
} from './store.ts';

const useIntentionEditing = editingHook<Intention>();
const trail = () => [{ title: 'Intentions', href: href(['intentions']) }];
const nameOf = (one: Intention) =>
  `${serviceName(sourceText(one))} → ${serviceName(one.DestinationName)}`;

export function NewIntention() {
  const [source, DestinationName] = [parameter('from'), parameter('to')];
  const editing = useIntentionEditing({
    id: `new ${source} ${DestinationName}`,
    stored: ABSENT,
    first: withSource({ DestinationName, Action: 'allow' as const }, source),
    check: checkIntention,
    write: writeIntention,
    onSaved({ content }) {
      toast('Saved the intention');
      go(content ? intentionHref(content) : href(['intentions']), 'replace');
    },
  });
  const name = editing.draft?.DestinationName;
  return (
    <Page
      title="New intention"
      trail={trail()}
      actions={
        <DraftButtons
          editing={editing}
          needs={name ? rightToWrite(KIND, name) : undefined}
          leaveTo={href(['intentions'])}
        />
      }
    >
      {editing.draft && <Form editing={editing} draft={editing.draft} names="open" />}
    </Page>
  );
}

/** `draft` is `null` for a deletion. */
function IntentionForecast({
  named,
  draft,
}: {
  readonly named: Intention;
  readonly draft: Intention | null;
}) {
  const { value = null, error } = useEntry(named.DestinationName);
  if (value === null && error?.status !== 404) return null;
  return <Forecast entry={{ ...entryWith(value, named, draft), Name: named.DestinationName }} />;
}

function proposeDeletion(entry: IntentionsEntry | null, intention: Intention): void {
  void proposeChange({
    name: 'delete-intention',
    title: `Delete ${nameOf(intention)}`,
    verb: 'Delete',
    danger: true,
    shown: (
      <>
        <p>
          An intention with * or the default then decides about these calls, in all datacenters.
        </p>
        <Difference label="The change" before={intentionText(intention)} after="" />
        <IntentionForecast named={intention} draft={null} />
      </>
    ),
    command: deletionCommand(entry, intention),
    done: 'Deleted the intention',
    run: () => deleteIntention(intention).then(() => go(href(['intentions']))),
  });
}

export function OneIntention({
  source,
  destination,
}: {
  readonly source: string;
  readonly destination: string;
}) {
  const parts = useEverywhere<IntentionsEntry>(entryRoute(KIND, destination));
  const entry = parts.find(({ dc }) => dc === settings.primary)?.value ?? null;
  const editing = useIntentionEditing({
    id: JSON.stringify([source, destination]),
    stored: versionIn(entry, source),
    check: checkIntention,
    write: writeIntention,
    onSaved: () => toast('Saved the intention'),
  });
  const copies = new Map(
    parts.flatMap(({ dc, value = null }) =>
      [intentionIn(value, source) ?? []].flat().map((one) => [dc, one] as const),
    ),
  );
  const { content } = editing.stored;
  const shown = content ?? [...copies.values()][0];
  const needs = rightToWrite(KIND, destination);
  const actions = content && (
    <>
      <Button needs={needs} onClick={() => proposeDeletion(entry, content)}>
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
  const service = (name: string) =>
    name === '*' || parseCaller(name).Peer !== '' ? (
      serviceName(name)
    ) : (
      <a href={href(['services', name])}>{name}</a>
    );
  return (
    <Page
      title={nameOf(withSource({ DestinationName: destination }, source))}
      trail={trail()}
      actions={
        editing.draft ? (
          <DraftButtons editing={editing} needs={needs} />
        ) : (
          <>
            <Button
              icon="history"
              href={historyHref(
                'intention',
                recordedIntention(parseCaller(source), destination),
                settings.primary,
              )}
            >
              Versions
            </Button>
            {actions}
          </>
        )
      }
    >
      <Gaps parts={parts} />
      {editing.draft ? (
        <Form editing={editing} draft={editing.draft} names="fixed" />
      ) : shown ? (
        <>
          <div class="call">
            <div class="card">
              <small class="muted">Source</small>
              {service(source)}
            </div>
            <span class="call-line">
              <Verdict intention={shown} />
            </span>
            <div class="card">
              <small class="muted">Destination</small>
              {service(destination)}
            </div>
          </div>
          <Facts
            facts={{
              Description: shown.Description,
              Datacenters: (
                <Copies parts={parts} copies={copies} digest={(one) => JSON.stringify(one)} />
              ),
              'Config entry': (
                <a href={href(['config', KIND, destination])}>
                  {KIND}/{destination}
                </a>
              ),
            }}
          />
          {shown.Permissions && (
            <Section
              title="HTTP rules"
              note="The first that matches decides; if none does, the default."
            >
              <ol class="rules">
                {shown.Permissions.map((rule) => (
                  <li>
                    <ActionBadge action={rule.Action} />
                    <code>{matchText(rule)}</code>
                  </li>
                ))}
              </ol>
            </Section>
          )}
        </>
      ) : isWaiting(parts) ? (
        <Loading />
      ) : (
        parts.some(({ error }) => error?.status !== 403) && (
          <Empty icon="intentions" title="There is no such intention">
            <Button
              icon="plus"
              needs={needs}
              href={href(['intentions', 'create'], { from: source, to: destination })}
            >
              Create it
            </Button>
          </Empty>
        )
      )}
    </Page>
  );
}

const CHOICES = [
  ['allow', 'Allow', 'All connections.'],
  ['deny', 'Deny', 'No connection.'],
  ['rules', 'By request', 'By path, method and header, for HTTP and gRPC services.'],
] as const;

interface FormProps {
  readonly editing: Editing<Intention>;
  readonly draft: Intention;
  readonly names: 'open' | 'fixed';
}

function Form({ editing, draft, names }: FormProps) {
  const suggestions = ['*', ...useServiceNames()];
  const catalog = useLive(api('GET /v1/catalog/services')).value ?? {};
  const mistakes = mistakesIn(draft, Object.keys(catalog), useDatacenters());
  const entry = useEntry(editing.state === 'editing' ? undefined : draft.DestinationName);
  const plan = planIntention(entry.value ?? null, draft);
  const set = (next: Intention) => editing.send({ type: 'draft.changed', draft: next });
  const { Action, Permissions: rules, ...rest } = draft;
  const disabled = names === 'fixed';
  return (
    <div class="form">
      <Review
        change="save-intention"
        editing={editing}
        name={nameOf(draft)}
        textOf={intentionText}
        command={() => plan.command}
      >
        {mistakes.map((mistake) => (
          <Notice key={mistake} tone="warning">
            This intention may have no effect. {mistake}
          </Notice>
        ))}
        <IntentionForecast named={draft} draft={draft} />
        {plan.losses && <Notice tone="warning">{plan.losses}</Notice>}
      </Review>
      <div class="form-row">
        <TextField
          label="Source"
          hint="The service that calls; * for all. NAME@SITE for one in a site or a peer."
          autofocus
          {...{ disabled, suggestions }}
          value={sourceText(draft)}
          onChange={(text) => set(withSource(draft, text))}
        />
        <TextField
          label="Destination"
          hint="The service that is called; * for all."
          {...{ disabled, suggestions }}
          value={draft.DestinationName}
          onChange={(DestinationName) => set({ ...draft, DestinationName })}
        />
      </div>
      <div class="form-row" role="radiogroup" aria-label="Action">
        {CHOICES.map(([choice, title, text]) => (
          <label key={choice} class="choice">
            <input
              type="radio"
              name="action"
              checked={choice === (Action ?? 'rules')}
              onChange={() =>
                set(
                  choice === 'rules'
                    ? { ...rest, Permissions: editing.base.content?.Permissions ?? [BLANK_RULE] }
                    : { ...rest, Action: choice },
                )
              }
            />
            <strong>{title}</strong>
            <small class="muted">{text}</small>
          </label>
        ))}
      </div>
      {rules && (
        <Permissions rules={rules} onChange={(next) => set({ ...rest, Permissions: next })} />
      )}
      <TextField
        label="Description"
        value={draft.Description}
        onChange={(Description) => set({ ...draft, Description })}
      />
    </div>
  );
}

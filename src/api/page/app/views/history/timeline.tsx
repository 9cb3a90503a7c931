/** Entries of the history by day. A write opens to its author and its difference, a command to its writes. */

import './history.css';
import { useState } from 'preact/hooks';
import { counted } from '../../../../../base/text/counted.ts';
import { shownRecordName } from '../../../../../model/intention/caller.ts';
import { type Entry, folded, localUserOf, summaryOf } from '../../../../http/history-lines.ts';
import { ApiError } from '../../data/client.ts';
import { isUnsupported } from '../../data/overview.ts';
import { type Right, rightToWrite } from '../../data/rights.ts';
import { Button } from '../../parts/controls.tsx';
import { Icon, type IconName } from '../../parts/icon.tsx';
import { asHealth, Badge, Status } from '../../parts/marks.tsx';
import { Facts } from '../../parts/page.tsx';
import { Failure, Notice } from '../../parts/states.tsx';
import { href } from '../../shell/address.ts';
import { keyHref } from '../keys/places.ts';
import { historyHref } from './places.ts';
import { UndoDialog } from './undo.tsx';
import type { HistoryState } from './use-history.ts';
import { Reversal, Values } from './values.tsx';

/** More datacenters without an answer share one line. */
const NAMED_MAX = 3;
const DAY = new Intl.DateTimeFormat('en', { dateStyle: 'full' });
const TIME = new Intl.DateTimeFormat('en', { timeStyle: 'medium', hourCycle: 'h23' });

const ICONS: ReadonlyMap<string, IconName> = new Map([
  ['key', 'keys'],
  ['lock', 'lock'],
  ['config', 'config'],
  ['intention', 'intentions'],
  ['acl', 'access'],
  ['login', 'user'],
  ['node', 'nodes'],
  ['service', 'services'],
  ['backup', 'backups'],
] as const);

const AUTHORS: ReadonlyMap<string, string> = new Map([
  ['server', 'the servers'],
  ['replication', 'replication from the primary'],
  ['unknown', 'not known'],
]);

/** A copy has the author of its original, where that is known. */
function authorOf(entry: Entry): string {
  const { By = '', TokenName, Token, Origin } = entry;
  const caller = localUserOf(entry) ?? (TokenName || Token?.slice(0, 8) || '');
  if (Origin) return [caller, `copied from ${Origin}`].filter(Boolean).join(', ');
  return AUTHORS.get(By) ?? caller;
}

function keyOf({ Datacenter, ID, Time, Text }: Entry): string {
  return `${Datacenter} ${ID} ${Time} ${Text}`;
}

interface TimelineProps {
  readonly history: HistoryState;
  /** So many of the newest writes show their differences from the start. */
  readonly opened?: number;
}

export function Timeline({ history, opened = 0 }: TimelineProps) {
  const [undone, setUndone] = useState<Entry>();
  const days = new Map<string, Entry[]>();
  // The versions of one object are the subject of their list, so none is folded away.
  const entries = opened > 0 ? (history.entries ?? []) : folded(history.entries ?? []);
  for (const entry of entries) {
    const day = DAY.format(new Date(entry.Time));
    days.set(day, days.get(day) ?? []);
    days.get(day)?.push(entry);
  }
  const first = entries.slice(0, opened);
  return (
    <>
      <Lacking sources={history.sources} />
      {Array.from(days, ([day, ofDay]) => (
        <div key={day} class="stack">
          <h3 class="muted">{day}</h3>
          <ul class="lines timeline" aria-label={day}>
            {ofDay.map((entry) => (
              <Line
                key={keyOf(entry)}
                entry={entry}
                startsOpen={first.includes(entry)}
                onUndo={setUndone}
              />
            ))}
          </ul>
        </div>
      ))}
      {undone && (
        <Undo entry={undone} onChange={history.reload} onClose={() => setUndone(undefined)} />
      )}
    </>
  );
}

interface UndoProps {
  readonly entry: Entry;
  readonly onChange: () => void;
  readonly onClose: () => void;
}

function Undo({ entry, ...more }: UndoProps) {
  const { ID = '', Datacenter: dc, Text, Count } = entry;
  // The ID of one change among several of a write is `WRITE.PART`.
  const [write = '', part] = ID.split('.');
  const [isWhole, setWhole] = useState(false);
  const difference = ({ Index }: { readonly Index: number }) => (
    <Reversal entry={entry} version={Index} />
  );
  return (
    <UndoDialog
      title={isWhole ? `Undo the write ${write}` : `Undo: ${Text}`}
      what={{ id: isWhole ? write : ID, dc }}
      difference={Count || isWhole ? undefined : difference}
      {...more}
    >
      {part !== undefined && (
        <label class="option">
          <input
            type="checkbox"
            checked={isWhole}
            onChange={(event) => setWhole(event.currentTarget.checked)}
          />
          Also undo the other changes of the same write
        </label>
      )}
    </UndoDialog>
  );
}

/** Servers without a history are no failure: it can be switched off. */
export function HistoryFailure({ error }: { readonly error: unknown }) {
  if (!(error instanceof ApiError && isUnsupported({ error }))) return <Failure error={error} />;
  return (
    <Notice>
      <p class="sentence">{error.message}.</p>
    </Notice>
  );
}

function Lacking({ sources }: Pick<HistoryState, 'sources'>) {
  const lacking = sources.filter(({ Error: error }) => error);
  if (lacking.length === 0) return null;
  const more = lacking.slice(NAMED_MAX).map(({ Datacenter }) => Datacenter);
  return (
    <Notice tone="warning">
      {lacking.slice(0, NAMED_MAX).map(({ Datacenter, Error: error }) => (
        <p key={Datacenter}>
          The history of <strong>{Datacenter}</strong> is missing: {error}
        </p>
      ))}
      {more.length > 0 && (
        <p title={more.join(', ')}>So is that of {counted(more.length, 'other datacenter')}.</p>
      )}
    </Notice>
  );
}

interface LineProps {
  readonly entry: Entry;
  readonly startsOpen: boolean;
  readonly onUndo: (entry: Entry) => void;
}

function Line({ entry, startsOpen, onUndo }: LineProps) {
  const { Time, TimeIsApproximate, Kind, Health, Text, Datacenter, By, CanUndo } = entry;
  const [isOpen, setOpen] = useState(startsOpen);
  const isWrite = By !== undefined;
  return (
    <li>
      <time class="muted" dateTime={Time} title={TimeIsApproximate ? `About ${Time}` : Time}>
        {TimeIsApproximate && '≈'}
        {TIME.format(new Date(Time))}
      </time>
      {Health ? (
        <Status health={asHealth(Health)} />
      ) : (
        <span class="status muted">
          <Icon name={ICONS.get(Kind) ?? 'operate'} />
        </span>
      )}
      <div>
        {isWrite ? (
          <button
            type="button"
            class="opener"
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            {Text} <Icon name="chevron" />
          </button>
        ) : (
          Text
        )}
      </div>
      <span class="row entry-end">
        <span class="muted cut">{authorOf(entry)}</span>
        <Badge>{Datacenter}</Badge>
        {CanUndo && (
          <Button
            kind="quiet"
            needs={rightToUndo(entry)}
            label={`Undo: ${Text}`}
            onClick={() => onUndo(entry)}
          >
            Undo
          </Button>
        )}
      </span>
      {isWrite && isOpen && <Details entry={entry} />}
      {entry.writes && <Writes writes={entry.writes} onUndo={onUndo} />}
    </li>
  );
}

/** The writes that have followed from a command: their number, which opens to their lines. */
function Writes({
  writes,
  onUndo,
}: { readonly writes: readonly Entry[] } & Pick<LineProps, 'onUndo'>) {
  const [isOpen, setOpen] = useState(false);
  // The oldest first, as the command line counts them.
  const summary = `changed ${summaryOf(writes.toReversed(), () => '')}`;
  return (
    <div class="entry-writes">
      <button
        type="button"
        class="opener muted"
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      >
        {summary} <Icon name="chevron" />
      </button>
      {isOpen && (
        <ul class="lines timeline" aria-label={summary}>
          {writes.map((entry) => (
            <Line key={keyOf(entry)} entry={entry} startsOpen={false} onUndo={onUndo} />
          ))}
        </ul>
      )}
    </div>
  );
}

/** `undefined` for a line of several changes, whose plan says what is refused. */
function rightToUndo({ Kind, Name, Count, Datacenter: dc }: Entry): Right | undefined {
  if (Count) return undefined;
  if (Kind === 'key') return { resource: 'key', access: 'write', name: Name, dc };
  const [kind = '', name = ''] = Name.split(/\/(.*)/s, 2);
  if (Kind === 'config') return rightToWrite(kind, name);
  const [, destination] = shownRecordName(Kind, Name).split(' -> ');
  return Kind === 'intention' && destination
    ? rightToWrite('service-intentions', destination)
    : undefined;
}

/** The view of the object as it is now. */
function objectHref({ Kind, Name, Datacenter: dc }: Entry): string | undefined {
  if (Kind === 'key') return keyHref(Name, { dc });
  if (Kind === 'config') return href(['config', ...Name.split(/\/(.*)/s, 2)]);
  const ends = shownRecordName(Kind, Name).split(' -> ');
  return Kind === 'intention' && ends.length === 2 ? href(['intentions', ...ends]) : undefined;
}

function Details({ entry }: { readonly entry: Entry }) {
  const {
    ID,
    Kind,
    Name,
    Datacenter: dc,
    Token,
    TokenName,
    From,
    Via,
    Count,
    Action,
    By = '',
  } = entry;
  const now = Count ? undefined : objectHref(entry);
  return (
    <div class="entry-details stack">
      <Facts
        facts={{
          By:
            (entry.Origin ? undefined : AUTHORS.get(By)) ??
            (Token ? (
              <a href={href(['history'], { by: Token })}>{TokenName || 'a token'}</a>
            ) : (
              'a caller; its token is not known or not shown to you'
            )),
          'Copied from': entry.Origin,
          'Token ID': Token && <code>{Token}</code>,
          From: From && <code>{From}</code>,
          Through: Via?.length ? <code>{Via.join(', ')}</code> : undefined,
          ID: ID && <code>{ID}</code>,
        }}
      />
      {!Count && Action && <Values entry={entry} />}
      <div class="row">
        {Count && ID ? (
          <Button href={href(['history'], { id: ID, dc })}>
            List all {counted(Count, 'change')}
          </Button>
        ) : null}
        {now && <Button href={now}>Open it</Button>}
        {now && <Button href={historyHref(Kind, Name, dc)}>All its versions</Button>}
      </div>
    </div>
  );
}

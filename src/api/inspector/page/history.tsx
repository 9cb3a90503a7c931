/** The latest messages and changes of state, newest first. Routine ones are shown on request. */

import { useRef, useState } from 'preact/hooks';
import { fieldsOf } from '../drawing/context.ts';
import { eventMatches, eventRows, type SeenEvent } from '../drawing/process-model.ts';
import { stateWords } from '../words.ts';
import { useKeys } from './canvas.tsx';
import { Fields } from './fields.tsx';
import type { Process } from './source.ts';

/** How many rows are shown at first, and how many more with each click. */
const ROWS_STEP = 60;

/** What a process had recorded at one moment. */
type Recorded = Pick<Process['model'], 'messages' | 'states' | 'routine' | 'innerEvents'> & {
  readonly name: string;
};

/** With `actor`, it lists only what that actor has sent, received and done. */
export function History({
  processes,
  actor,
  only = () => true,
}: {
  readonly processes: readonly Process[];
  readonly actor: string;
  readonly only?: (event: SeenEvent) => boolean;
}) {
  const [filter, setFilter] = useState('');
  const [hasRoutine, setRoutine] = useState(false);
  const [hasInner, setInner] = useState(false);
  const [held, setHeld] = useState<readonly Recorded[]>();
  const [rowsMax, setRowsMax] = useState(ROWS_STEP);
  const field = useRef<HTMLInputElement>(null);
  const current = processes.map(({ name, model }) => ({ ...model, name }));
  const pause = (): void => setHeld(held ? undefined : current.map(copyOf));
  useKeys((key, event) => {
    if (key === 'p') pause();
    if (key !== '/') return;
    event.preventDefault();
    field.current?.select();
  });
  const words = filter.toLowerCase().split(/\s+/).filter(Boolean);
  const isWanted = (event: SeenEvent): boolean =>
    (actor === '' || event.from === actor || (event.kind !== 'state' && event.to === actor)) &&
    only(event) &&
    eventMatches(event, words);
  const rows = (held ?? current)
    .flatMap(({ name, messages, states, routine, innerEvents }) => {
      const events = [messages, states, hasRoutine ? routine : [], hasInner ? innerEvents : []];
      const found = events
        .flat()
        .filter(isWanted)
        .sort((a, b) => a.number - b.number);
      return eventRows(found).map((row) => ({ ...row, name }));
    })
    .sort((a, b) => b.event.at - a.event.at);
  return (
    <section class="history" aria-label="History">
      <div class="bar">
        <h2>History</h2>
        <input
          ref={field}
          type="search"
          placeholder="word, -word"
          aria-label="Filter the history"
          value={filter}
          onInput={(event) => setFilter(event.currentTarget.value)}
        />
        <button type="button" aria-pressed={held !== undefined} title="Pause (p)" onClick={pause}>
          {held ? 'Go on' : 'Pause'}
        </button>
      </div>
      <div class="bar options">
        <label>
          <input type="checkbox" checked={hasRoutine} onChange={() => setRoutine(!hasRoutine)} />{' '}
          routine messages
        </label>
        <label>
          <input type="checkbox" checked={hasInner} onChange={() => setInner(!hasInner)} /> events
          within actors
        </label>
      </div>
      <div class="scrolls">
        {rows.length === 0 && <p class="empty">Nothing is recorded that fits.</p>}
        {rows.slice(0, rowsMax).map(({ event, times, name }) => (
          <Row
            key={`${name} ${event.id}`}
            event={event}
            times={times}
            process={processes.length > 1 ? name : ''}
          />
        ))}
        {rows.length > rowsMax && (
          <button type="button" class="more" onClick={() => setRowsMax(rowsMax + ROWS_STEP)}>
            Show older ({rows.length - rowsMax})
          </button>
        )}
      </div>
    </section>
  );
}

function copyOf({ name, messages, states, routine, innerEvents }: Recorded): Recorded {
  return {
    name,
    messages: [...messages],
    states: [...states],
    routine: [...routine],
    innerEvents: [...innerEvents],
  };
}

function Row({
  event,
  times,
  process,
}: {
  readonly event: SeenEvent;
  readonly times: number;
  readonly process: string;
}) {
  const [isOpen, setOpen] = useState(false);
  const { at, kind, from, to, says, body } = event;
  const isState = kind === 'state';
  const detail = isState ? says : `${from === '' ? '' : `${from} `}→ ${to}`;
  return (
    <details
      class={`event ${kind}-event`}
      onToggle={(toggled) => setOpen(toggled.currentTarget.open)}
    >
      <summary>
        <time>{new Date(at).toLocaleTimeString('en-GB')}</time>
        <span>
          <span class="what">
            {isState ? (
              <>
                {from}: <b>{stateWords(to)}</b>
              </>
            ) : (
              says
            )}
            {times > 1 && <span class="muted"> {times}×</span>}
          </span>
          <span class="muted">{[process, detail].filter((part) => part !== '').join(' · ')}</span>
        </span>
      </summary>
      {isOpen && <Fields fields={fieldsOf({ time: new Date(at).toISOString(), ...body }, at)} />}
    </details>
  );
}

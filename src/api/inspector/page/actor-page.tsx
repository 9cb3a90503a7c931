/** The view of one actor, or of one machine: a drawing on the left, and its texts on the right. */

import { useState } from 'preact/hooks';
import { actorGroups, keyOf } from '../drawing/actor-groups.ts';
import type { KnownActor } from '../drawing/process-model.ts';
import { drawChart } from '../drawing/statechart.ts';
import { activeStates, isWithin, statesBelow, troubleIn } from '../drawing/states.ts';
import type { Chart } from '../stream.ts';
import { Canvas } from './canvas.tsx';
import { ActorDetails, StateDetails, StateList } from './details.tsx';
import { History } from './history.tsx';
import { goTo, linkTo, type Place } from './place.ts';
import type { Player } from './player.ts';
import { RouteDrawing, RouteList, routesHere } from './routes.tsx';
import type { Process } from './source.ts';
import { StepList } from './step-list.tsx';
import { TOOLS } from './tools.ts';

interface PageProps {
  readonly process: Process;
  readonly place: Place;
}

export function ActorPage({
  process,
  place,
  player,
}: PageProps & { readonly player: Player | undefined }) {
  const { model } = process;
  const [chosen, setChosen] = useState('');
  const charts = model.hello?.charts ?? [];
  const isMachine = place.view === 'charts';
  const machine = place.machine || charts[0]?.id;
  const actor = [...model.actors.values()].find((one) =>
    isMachine ? one.machine === machine : keyOf(one, model) === place.actor,
  );
  // An actor that has ended, or waits for its restart, keeps its chart on the screen.
  const [lastMachine, setLastMachine] = useState<string | null>(place.actor);
  if (actor && actor.machine !== lastMachine) setLastMachine(actor.machine);
  const chart = charts.find(
    ({ id }) => id === (isMachine ? machine : (actor?.machine ?? lastMachine)),
  );
  const name = actor?.name ?? place.actor;
  const showsRoutes = place.view === 'routes' || (!isMachine && chart === undefined);
  const state = chart && statesBelow(chart.root).find(({ id }) => id === chosen);
  return (
    <>
      <main>
        <div class="bar">
          {isMachine ? (
            <MachineChoice process={process} place={{ ...place, machine: machine ?? '' }} />
          ) : (
            <ActorChoice process={process} place={place} />
          )}
          {!isMachine && (
            <nav class="tabs" aria-label="Views of the actor">
              {chart && (
                <a href={linkTo({ ...place, view: 'actors' })} aria-current={!showsRoutes}>
                  Chart
                </a>
              )}
              <a href={linkTo({ ...place, view: 'routes' })} aria-current={showsRoutes}>
                Its routes ({routesHere(model, name).length})
              </a>
            </nav>
          )}
          {isMachine && actor && (
            <a href={linkTo({ process: process.name, actor: keyOf(actor, model) })}>
              as {name} runs it
            </a>
          )}
        </div>
        <p class="purpose">{chart?.root.description}</p>
        {showsRoutes && <RouteDrawing process={process} actor={name} />}
        {!showsRoutes && chart && (
          <ChartDrawing chart={chart} actor={actor} chosen={chosen} onChoose={setChosen} />
        )}
        {isMachine && !chart && <p class="empty">There is no machine named {machine}.</p>}
      </main>
      <aside>
        <section class="scrolls details" aria-label="Details">
          {chart && state && (
            <StateDetails chart={chart} state={state} onClose={() => setChosen('')} />
          )}
          {actor === undefined && (
            <p class="muted">
              No such actor runs in this process {player ? 'at this moment' : 'now'}.
            </p>
          )}
          {place.view === 'routes' && <RouteList process={process} actor={name} />}
          {place.view !== 'routes' && actor && (
            <ActorDetails process={process} actor={actor} chart={chart} />
          )}
          {!showsRoutes && chart && <StateList chart={chart} onChoose={setChosen} />}
        </section>
        {player && <StepList player={player} />}
        {!player && name !== '' && <History processes={[process]} actor={name} />}
      </aside>
    </>
  );
}

function ChartDrawing(props: {
  readonly chart: Chart;
  readonly actor: KnownActor | undefined;
  readonly chosen: string;
  onChoose(id: string): void;
}) {
  const { chart, actor, chosen, onChoose } = props;
  const [isWhole, setWhole] = useState(false);
  const show = isWhole ? 'everything' : 'legible';
  const active = actor ? activeStates(chart.id, actor.snapshot.value) : new Set<string>();
  // A bad state may be folded into its parent, so the states around it are marked too.
  const bad = troubleIn(chart, actor?.snapshot.value);
  const trouble = new Set([...active].filter((id) => bad.some((one) => isWithin(one.id, id))));
  return (
    <Canvas
      title={`The statechart ${chart.id}`}
      subject={`${chart.id} ${show}`}
      draw={(room) => drawChart(chart, { room, show }, TOOLS)}
      marks={{ active, trouble, chosen }}
      onChoose={(id) => onChoose(id.replace(/\.\*$/, ''))}
    >
      <label>
        <input type="checkbox" checked={isWhole} onChange={() => setWhole(!isWhole)} /> all details,
        however small
      </label>
      <span class="muted">
        ● initial · thick border: final · ↻ enters it again · ▸ inner states · → leads to
      </span>
    </Canvas>
  );
}

function ActorChoice({ process, place }: PageProps) {
  const groups = actorGroups(process.model).map(({ supervisor, actors }) => [
    supervisor,
    ...actors.filter(({ id }) => !id.endsWith('/…')),
  ]);
  const isListed = groups.flat().some(({ key }) => key === place.actor);
  return (
    <select
      aria-label="Actor"
      value={place.actor}
      onChange={(event) => goTo({ ...place, actor: event.currentTarget.value })}
    >
      {!isListed && <option>{place.actor}</option>}
      {groups.map((group) => (
        <optgroup key={group[0]?.key} label={group[0]?.name}>
          {group.map(({ key, name }) => (
            <option key={key} value={key}>
              {name}
            </option>
          ))}
        </optgroup>
      ))}
    </select>
  );
}

function MachineChoice({ process, place }: PageProps) {
  const running = new Set([...process.model.actors.values()].map(({ machine }) => machine));
  const ids = (process.model.hello?.charts ?? []).map(({ id }) => id).sort();
  const options = (list: readonly string[]) => list.map((id) => <option key={id}>{id}</option>);
  return (
    <select
      aria-label="Machine"
      value={place.machine}
      onChange={(event) => goTo({ ...place, machine: event.currentTarget.value })}
    >
      <optgroup label="Running in this process">
        {options(ids.filter((id) => running.has(id)))}
      </optgroup>
      <optgroup label="Others">{options(ids.filter((id) => !running.has(id)))}</optgroup>
    </select>
  );
}

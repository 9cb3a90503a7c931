/** The view of one actor, or of one machine: a drawing on the left, and its texts on the right. */

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { actorGroups, keyOf } from '../drawing/actor-groups.ts';
import { countCrowd, countWords, crowdChart, drawWithCrowd } from '../drawing/crowd.ts';
import { drawFocus } from '../drawing/focus.ts';
import type { KnownActor, ProcessModel } from '../drawing/process-model.ts';
import type { Scene, Size } from '../drawing/scene.ts';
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
  controls,
}: PageProps & { readonly player: Player | undefined; readonly controls: ComponentChildren }) {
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
  const chosenIn = [chart, crowdChart(model, chart)].find((one) => one && isWithin(chosen, one.id));
  const state = chosenIn && statesBelow(chosenIn.root).find(({ id }) => id === chosen);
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
          <span class="gap" />
          {controls}
        </div>
        <p class="purpose">{chart?.root.description}</p>
        {showsRoutes && <RouteDrawing process={process} actor={name} />}
        {!showsRoutes && chart && (
          <ChartDrawing
            model={model}
            chart={chart}
            actor={actor}
            chosen={chosen}
            onChoose={setChosen}
          />
        )}
        {isMachine && !chart && <p class="empty">There is no machine named {machine}.</p>}
      </main>
      <aside>
        <section class="scrolls details" aria-label="Details">
          {chosenIn && state && (
            <StateDetails chart={chosenIn} state={state} onClose={() => setChosen('')} />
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
  readonly model: ProcessModel;
  readonly chart: Chart;
  readonly actor: KnownActor | undefined;
  readonly chosen: string;
  onChoose(id: string): void;
}) {
  const { model, chart, actor, chosen, onChoose } = props;
  const [isWhole, setWhole] = useState(false);
  const show = isWhole ? 'everything' : 'legible';
  const own = actor ? [...activeStates(chart.id, actor.snapshot.value)] : [];
  // A bad state may be folded into its parent, so the states around it are marked too.
  const bad = troubleIn(chart, actor?.snapshot.value);
  const crowd = crowdChart(model, chart);
  const counts = actor ? countCrowd(model, actor) : new Map<string, number>();
  const occupied = (crowd ? statesBelow(crowd.root) : []).filter(
    ({ id, kind }) => kind !== 'final' && (counts.get(id) ?? 0) > 0,
  );
  const marks = {
    active: new Set([...own, ...occupied.map(({ id }) => id)]),
    trouble: new Set([
      ...own.filter((id) => bad.some((one) => isWithin(one.id, id))),
      ...occupied.filter(({ isTrouble }) => isTrouble).map(({ id }) => id),
    ]),
    chosen,
    trail: actor?.trail.map(({ taken }) => taken) ?? [],
    ...(crowd && { counts: countWords(crowd, counts) }),
  };
  const isOutOfFocus = chart.focus !== undefined && own.length > 0 && !own.includes(chart.focus);
  const draw = (room: Size): Promise<Scene> => {
    if (crowd) return drawWithCrowd({ own: chart, crowd }, { room, show }, TOOLS);
    if (isWhole || isOutOfFocus) return drawChart(chart, { room, show }, TOOLS);
    return drawFocus(chart, room, TOOLS);
  };
  return (
    <Canvas
      title={`The statechart ${chart.id}`}
      subject={`${chart.id} ${show}${isOutOfFocus ? ', whole' : ''}`}
      draw={draw}
      marks={marks}
      onChoose={(id) => onChoose(id.replace(/\.\*$/, ''))}
    >
      <label>
        <input type="checkbox" checked={isWhole} onChange={() => setWhole(!isWhole)} /> all details
      </label>
      <span class="muted">
        ● initial · thick border: final · ↻ enters it again · ▸ inner states · → leads to · blue:
        the way here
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

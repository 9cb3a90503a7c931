/** The buttons with which the demo's page stops a leader or a gateway, and starts it again. */

import { useState } from 'preact/hooks';
import { activeStates } from '../drawing/states.ts';
import type { Json, Switchable } from '../stream.ts';
import type { Process, Source } from './source.ts';
import { leads } from './story.tsx';

/**
 * With `only`, it has the buttons of that process's datacenter alone. They keep their places and their
 * texts, so that a second click never hits another one.
 */
export function DemoControls({ source, only }: { readonly source: Source; readonly only: string }) {
  const [failure, setFailure] = useState('');
  const processes = source.processes();
  const [{ model, status }] = processes;
  const all = model.hello?.switchable ?? [];
  const demo = model.byName('demo')?.snapshot;
  const isReady = status === 'live' && activeStates('demo', demo?.value).has('demo.standing');
  const stopped = stoppedIn(demo?.context);
  const wanted = all.find(({ name }) => name === only)?.datacenter;
  const datacenters = [...new Set(all.map(({ datacenter }) => datacenter))];
  const button = (text: string, order: 'stop' | 'start', name: string | undefined) => (
    <button
      key={text}
      type="button"
      disabled={!isReady || name === undefined}
      title={name ?? 'There is no such process at the moment.'}
      onClick={() => {
        setFailure('');
        source
          .switchProcess?.(order, name ?? '')
          .catch(({ message }: Error) => setFailure(message));
      }}
    >
      {text}
    </button>
  );
  const groupOf = (datacenter: string) => {
    const own = all.filter((one) => one.datacenter === datacenter);
    const running = own.filter(({ name }) => !stopped.includes(name));
    const gateway = running.find(({ kind }) => kind === 'gateway');
    return (
      <fieldset key={datacenter} class="controls" aria-label={datacenter}>
        <b>{datacenter}</b>
        {button('Stop the leader', 'stop', leaderAmong(running, processes))}
        {button('Stop the gateway', 'stop', gateway?.name)}
        {button('Start again', 'start', own.find(({ name }) => stopped.includes(name))?.name)}
      </fieldset>
    );
  };
  const isLone = all.filter(({ kind }) => kind === 'server').length === datacenters.length;
  return (
    <>
      {datacenters.filter((one) => only === '' || one === wanted).map(groupOf)}
      {only === '' && isLone && (
        <span class="muted">To watch an election among several, run the demo with -servers=3.</span>
      )}
      {failure !== '' && (
        <span role="alert" class="warning">
          {failure}
        </span>
      )}
    </>
  );
}

function leaderAmong(running: readonly Switchable[], processes: readonly Process[]) {
  return processes.find(
    ({ name, status, model }) =>
      status === 'live' && running.some((one) => one.name === name) && leads(model.byName('raft')),
  )?.name;
}

/** The processes that the user has stopped, from the context of the demo's machine. */
function stoppedIn(context: Json | undefined): readonly unknown[] {
  const stopped: unknown = Reflect.get(Object(context), 'stopped');
  return Array.isArray(stopped) ? stopped : [];
}

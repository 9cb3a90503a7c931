import type { FunctionComponent } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { Button } from '../parts/controls.tsx';
import { Empty, Loading } from '../parts/states.tsx';

type Load = () => Promise<{ readonly View: FunctionComponent }>;

const loaded = new Map<Load, FunctionComponent>();

function NotLoaded() {
  return (
    <Empty icon="refresh" title="This view could not be loaded">
      <p>The agent does not answer, or now runs another version.</p>
      <Button onClick={() => location.reload()}>Load the page again</Button>
    </Empty>
  );
}

/** Draws a component whose script is loaded when it is first needed. */
export function Later({
  load,
  waiting = Loading,
}: {
  readonly load: Load;
  readonly waiting?: FunctionComponent;
}) {
  const [, redraw] = useState({});
  useLayoutEffect(() => {
    if (loaded.has(load)) return;
    void load()
      .catch(() => ({ View: NotLoaded }))
      .then(({ View }) => {
        loaded.set(load, View);
        redraw({});
      });
  }, [load]);
  const View = loaded.get(load) ?? waiting;
  return <View />;
}

/** The newest entries of the history. */

import { Button } from '../../parts/controls.tsx';
import { Section } from '../../parts/page.tsx';
import { Loading } from '../../parts/states.tsx';
import { href } from '../../shell/address.ts';
import { HistoryFailure, Timeline } from '../history/timeline.tsx';
import { useHistory } from '../history/use-history.ts';

const SHOWN = 8;
/** Each read asks all datacenters, and this screen may stay open all day. */
const READ_MS = 30_000;

/** It reads again at once when `version` changes. */
export function Changes({ version }: { readonly version: string }) {
  const history = useHistory({ limit: SHOWN }, READ_MS, version);
  const { entries, error } = history;
  return (
    <Section
      title="Recent history"
      actions={<Button href={href(['history'])}>Show the history</Button>}
    >
      {error !== undefined && <HistoryFailure error={error} />}
      {entries === undefined ? error === undefined && <Loading /> : <Timeline history={history} />}
      {entries?.length === 0 && <p class="muted">None that your token may read.</p>}
    </Section>
  );
}

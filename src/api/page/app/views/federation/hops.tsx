/** One direction in detail: what its link says now, and a walk of `/v1/federation/explain`. */

import type { SentPart } from '../../../../../base/shell/remedy.ts';
import { api, type Target } from '../../../../../wire/http/api.ts';
import { useRead } from '../../data/live.ts';
import { command } from '../../editor/command.ts';
import { Button } from '../../parts/controls.tsx';
import { Dialog } from '../../parts/dialog.tsx';
import { Icon, type IconName } from '../../parts/icon.tsx';
import { Age, Command, type Health, Status } from '../../parts/marks.tsx';
import { Facts, Section } from '../../parts/page.tsx';
import { Remedy } from '../../parts/remedy.tsx';
import { Loaded, Notice } from '../../parts/states.tsx';
import { setParameters } from '../../shell/address.ts';
import { type Path, roundTrip, STATIONS, type Station } from './status.ts';

interface Explanation {
  readonly healthy: boolean;
  readonly cause: string;
  readonly remedyParts?: readonly SentPart[];
  readonly hops: readonly Readonly<Record<'from' | 'to' | 'hop' | 'status' | 'text', string>>[];
}

const HOP_HEALTH: Readonly<Record<string, Health>> = {
  ok: 'passing',
  failed: 'critical',
  note: 'warning',
};

interface HopsProps {
  readonly path: Path;
  readonly hasGateways: boolean;
}

export function Hops({ path, hasGateways }: HopsProps) {
  const { from, to, link, broken } = path;
  // The walk is repeated when the link changes, so that the two never disagree for long.
  const walk = useRead(
    api('GET /v1/federation/explain', { from, to }) as Target<Explanation>,
    path.health,
  );
  const since = broken?.finding.Since;
  return (
    <Dialog
      title={`${from} to ${to}`}
      size="wide"
      onClose={() => setParameters({ from: '', to: '' })}
    >
      <Stations path={path} hasGateways={hasGateways} />
      <Facts
        facts={{
          State: (
            <Status health={path.health}>{path.health === 'passing' ? 'up' : path.label}</Status>
          ),
          For: since && <Age at={since} />,
          'Round trip':
            path.health !== 'critical' && link?.RoundTripMs != null && roundTrip(link.RoundTripMs),
          'Dialed address': link?.Via,
          'Last answer': path.health === 'critical' && link?.LastSuccess && (
            <>
              <Age at={link.LastSuccess} /> ago
            </>
          ),
        }}
      />
      <Section
        title="Every hop, tried just now"
        actions={
          <Button icon="refresh" onClick={walk.reload}>
            Try again
          </Button>
        }
      >
        <Loaded live={walk}>{(found) => <Walk found={found} />}</Loaded>
        <Command text={command('federation explain', {}, from, to)} />
      </Section>
    </Dialog>
  );
}

function Stations({ path: { from, to, link, broken, health }, hasGateways }: HopsProps) {
  const shown: Record<Station, readonly [IconName, string]> = {
    caller: ['nodes', link?.Node || `Server of ${from}`],
    exit: ['gateway', `Gateway of ${from}`],
    network: ['federation', 'Network'],
    entry: ['gateway', `Gateway of ${to}`],
    callee: ['nodes', link?.Server || `Server of ${to}`],
  };
  const brokenAt = broken === undefined ? STATIONS.length : STATIONS.indexOf(broken.at);
  const healthAt = (at: number): Health => {
    if (at === brokenAt) return health;
    return health === 'unknown' || (at > brokenAt && health === 'critical') ? 'unknown' : 'passing';
  };
  return (
    <ol class="stations">
      {STATIONS.map((station, at) => {
        const [icon, name] = shown[station];
        if (icon === 'gateway' && !hasGateways && at !== brokenAt) return null;
        const state = healthAt(at);
        return (
          <li key={station} class={`is-${state}`}>
            <span role="img" aria-label={state}>
              <Icon name={at === brokenAt ? state : icon} />
            </span>
            {name}
          </li>
        );
      })}
    </ol>
  );
}

function Walk({ found: { healthy, cause, remedyParts, hops } }: { readonly found: Explanation }) {
  const directions = [...new Set(hops.map(({ from, to }) => `${from} to ${to}`))];
  return (
    <>
      {!healthy && (
        <Notice tone="critical">
          <strong>{cause}</strong>
          <Remedy parts={remedyParts} />
        </Notice>
      )}
      <div class="walks">
        {directions.map((direction) => (
          <div key={direction}>
            <h3>{direction}</h3>
            <ol class="walk">
              {hops
                .filter(({ from, to }) => `${from} to ${to}` === direction)
                .map(({ hop, status, text }) => (
                  <li key={hop + text}>
                    <Status health={HOP_HEALTH[status] ?? 'unknown'}>{hop}</Status>
                    <span class={status === 'failed' ? 'critical' : 'muted'}>{text}</span>
                  </li>
                ))}
            </ol>
          </div>
        ))}
      </div>
    </>
  );
}

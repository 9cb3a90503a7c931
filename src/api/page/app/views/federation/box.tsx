/** One datacenter: its servers, gateways, replication from the primary, and the certificate that ends first. */

import type { ComponentChildren } from 'preact';
import { counted } from '../../../../../base/text/counted.ts';
import { DAY_MS } from '../../../../../base/time.ts';
import { api } from '../../../../../wire/http/api.ts';
import { useLive } from '../../data/live.ts';
import { byText, span } from '../../data/words.ts';
import { Icon, type IconName } from '../../parts/icon.tsx';
import { Age, Badge, type Health, Status } from '../../parts/marks.tsx';
import { href } from '../../shell/address.ts';
import { type Datacenter, type Federation, healthOf, type Path, worst } from './status.ts';

interface BoxProps {
  readonly one: Datacenter;
  readonly status: Federation;
  readonly paths: readonly Path[];
}

export function Boxes({ status, paths }: Omit<BoxProps, 'one'>) {
  return (
    <div class="boxes">
      {status.Datacenters.map((one) => (
        <Box key={one.Name} one={one} status={status} paths={paths} />
      ))}
    </div>
  );
}

export function Box({ one, status, paths }: BoxProps) {
  const health = healthOf(one);
  const isPrimary = one.Name === status.Primary;
  return (
    <section class={`box is-${health}`} aria-label={one.Name}>
      <header>
        <h3>
          <Status health={health}>
            <a href={href(['services'], { dc: one.Name })}>{one.Name}</a>
          </Status>
        </h3>
        {isPrimary && <Badge tone="accent">Primary</Badge>}
        <small class="muted push cut">
          <Standing one={one} />
        </small>
      </header>
      <Servers one={one} />
      <Gateways one={one} paths={paths} />
      <Copies one={one} status={status} />
      <Certificates one={one} />
    </section>
  );
}

function Standing({ one }: { readonly one: Datacenter }) {
  const isCurrent = one.Report === 'current';
  const path = api('GET /v1/operator/autopilot/state', { dc: one.Name });
  const { value, error } = useLive(isCurrent ? path : undefined);
  if (one.Report === 'unsupported') return <span title="Its servers make no report.">Consul</span>;
  if (one.Report === 'old' && one.ReportedAt) {
    return (
      <>
        as of <Age at={one.ReportedAt} /> ago
      </>
    );
  }
  if (!isCurrent) return <>{one.Report === 'apart' ? 'apart' : 'no report'}</>;
  if (value === undefined || error !== undefined) return null;
  const spare = value.FailureTolerance;
  return (
    <span title="Servers that may fail before the datacenter loses its leader">
      {spare === 0 ? 'no spare server' : counted(spare, 'spare server')}
    </span>
  );
}

interface LineProps {
  readonly icon: IconName;
  readonly name: string;
  readonly health?: Health;
  readonly title?: string;
  readonly children: ComponentChildren;
}

function Line({ icon, name, health = 'passing', title, children }: LineProps) {
  const isWell = health === 'passing' || health === 'unknown';
  return (
    <p class={`box-line ${health === 'passing' ? '' : health}`} title={title}>
      <Icon name={isWell ? icon : health} />
      <span class="box-name">{name}</span>
      <span class="cut">{children}</span>
    </p>
  );
}

function Servers({ one: { Name, Report, Servers, Leader } }: { readonly one: Datacenter }) {
  const members = Servers.filter((server) => server.Status !== 'left');
  const alive = members.filter((server) => server.Status === 'alive').length;
  const title = members
    .map(({ Node, Status }) => `${Node}: ${Node === Leader ? 'leader' : Status}`)
    .join('\n');
  const isCurrent = Report === 'current';
  const trouble = Leader === '' ? 'critical' : alive < members.length ? 'warning' : 'passing';
  return (
    <Line icon="nodes" name="Servers" health={isCurrent ? trouble : 'unknown'} title={title}>
      {alive < members.length ? `${alive} of ${members.length}` : alive}
      {Leader === '' ? (
        isCurrent && ', no leader'
      ) : (
        <>
          , led by <a href={href(['nodes', Leader], { dc: Name })}>{Leader}</a>
        </>
      )}
    </Line>
  );
}

function Gateways({ one, paths }: Omit<BoxProps, 'status'>) {
  const { Name, Report, Gateways: all } = one;
  const working = all.filter(({ Health }) => Health === 'passing');
  // An old report says that the gateway works; the datacenters that dial it know better.
  const isRefusing = paths.some(({ to, broken }) => to === Name && broken?.at === 'entry');
  const health = Report === 'current' ? worst(all) : isRefusing ? 'critical' : 'unknown';
  const [first] = [...working, ...all];
  const title = all
    .map(
      (gateway) =>
        `${gateway.DialsOut ? 'dials out' : gateway.WANAddress}: ${gateway.ID} on ${gateway.Node}`,
    )
    .join('\n');
  const count = working.length < all.length ? `${working.length} of ${all.length}` : all.length;
  return (
    <Line
      icon="gateway"
      name={all.length > 1 ? 'Gateways' : 'Gateway'}
      health={health}
      title={title}
    >
      {all.length > 1 && `${count}, `}
      {first?.DialsOut ? 'dials out' : (first?.WANAddress ?? 'none')}
    </Line>
  );
}

function Copies({ one, status }: Omit<BoxProps, 'paths'>) {
  const { Name, Report, Copies: all } = one;
  const behind = all.filter(({ State }) => State !== 'current');
  const lagMs = Math.max(0, ...behind.map(({ LagMs }) => LagMs));
  const title = all.map(({ Kind, State }) => `${Kind}: ${State}`).join('\n');
  const line = { icon: 'refresh', name: 'Replication', title } as const;
  if (Name === status.Primary) {
    const others = status.Datacenters.length - 1;
    return <Line {...line}>{others === 0 ? 'none' : `source for ${others}`}</Line>;
  }
  if (Report !== 'current' || all.length === 0) {
    return (
      <Line {...line} health="unknown">
        unknown
      </Line>
    );
  }
  return (
    <Line {...line} health={worst(all)}>
      {behind.length === 0 ? 'up to date' : lagMs > 0 ? `${span(lagMs)} behind` : behind[0]?.State}
    </Line>
  );
}

function Certificates({ one: { Report, Certificates: all } }: { readonly one: Datacenter }) {
  const [first] = [...all].sort((a, b) => byText(a.NotAfter, b.NotAfter));
  const isRenewed = first?.Renews && first.Health === 'passing';
  const leftMs = first && Date.parse(first.NotAfter) - Date.now();
  const isCurrent = Report === 'current';
  return (
    <Line
      icon="access"
      name="Certificate"
      health={isCurrent ? (first?.Health ?? 'passing') : 'unknown'}
      title={first ? `The first to end: ${first.Kind} ${first.Node}, ${first.NotAfter}` : ''}
    >
      {leftMs === undefined && (isCurrent ? 'none' : 'unknown')}
      {leftMs !== undefined && (isRenewed ? 'renews itself' : lifeText(leftMs))}
    </Line>
  );
}

/** Whole days are rounded down, as `federation status` does it. */
function lifeText(leftMs: number): string {
  if (leftMs < 0) return `ended ${span(-leftMs)} ago`;
  return `${span(leftMs < 2 * DAY_MS ? leftMs : leftMs - (leftMs % DAY_MS))} left`;
}

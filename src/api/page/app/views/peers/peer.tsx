/** One peer or site: why it fails if it does, its line, the services and calls in both directions, and the end of the peering. */

import { blank } from '../../../../../base/shell/command.ts';
import { counted } from '../../../../../base/text/counted.ts';
import { serviceOfRecord } from '../../../../../model/calls/listed.ts';
import { api, type Target } from '../../../../../wire/http/api.ts';
import { healthOfSummary, type ServiceSummary } from '../../data/catalog.ts';
import { send } from '../../data/client.ts';
import { useFollowing, useLive } from '../../data/live.ts';
import { useOverview, useStandings } from '../../data/overview.ts';
import { settings } from '../../data/settings.ts';
import { byText } from '../../data/words.ts';
import { command } from '../../editor/command.ts';
import { Button } from '../../parts/controls.tsx';
import { proposeChange } from '../../parts/dialog.tsx';
import { Age, Command, Status } from '../../parts/marks.tsx';
import { Facts, Page, Section } from '../../parts/page.tsx';
import { Problems, SiteState } from '../../parts/problems.tsx';
import { Empty, Loaded, Notice } from '../../parts/states.tsx';
import { Table } from '../../parts/table.tsx';
import { go, href, hrefWith, parameter } from '../../shell/address.ts';
import { RecordedCalls } from '../calls/recorded.tsx';
import { DeviceDialog } from './device.tsx';
import { RoundTrip, roundTripsOf } from './round-trip.tsx';
import { isEndable, type Peering, stateOf } from './state.tsx';

export function endPeering(name: string): void {
  void proposeChange({
    name: 'end-peering',
    title: `End the peering with ${name}`,
    shown: (
      <p>
        Both clusters lose the services that they have imported from each other. To peer again, one
        of them must make a new token.
      </p>
    ),
    command: command('peering delete', { name }),
    verb: 'End the peering',
    danger: true,
    run: () => send('DELETE /v1/peering/{name}', { name }),
    done: `The peering with ${name} is ending.`,
  }).then((isMade) => isMade && go(href(['peers'])));
}

const importsOf = (peer: string) =>
  api('GET /v1/internal/ui/services', { peer }) as Target<readonly ServiceSummary[] | null>;
const exportsOf = (peer: string) => api('GET /v1/internal/ui/exported-services', { peer });

export function PeerView({ name }: { readonly name: string }) {
  const dc = parameter('dc') || settings.datacenter;
  const live = useLive(
    dc === settings.datacenter ? api('GET /v1/peering/{name}', { name }) : undefined,
  );
  const services = dc === settings.datacenter ? [importsOf(name), exportsOf(name)] : [];
  useFollowing([...services, roundTripsOf(name, dc)]);
  const { row } = useStandings()(name, dc);
  const isSite = row?.Kind === 'site';
  const isManaged = dc === settings.datacenter && live.error?.status !== 404;
  return (
    <Page
      title={name}
      trail={[{ title: 'Peers', href: href(['peers']) }]}
      note={`${isSite ? 'site of' : 'peered with'} ${dc}`}
      actions={
        live.value &&
        isEndable(live.value) && (
          <Button
            icon="trash"
            needs={{ resource: 'peering', access: 'write' }}
            onClick={() => endPeering(name)}
          >
            End the peering
          </Button>
        )
      }
    >
      {isManaged ? (
        <Loaded live={live}>{(peering) => <Details peering={peering} isSite={isSite} />}</Loaded>
      ) : (
        <Distant name={name} dc={dc} />
      )}
      {(isSite || row?.Line) && <RoundTrip name={name} dc={dc} line={row?.Line} />}
      <RecordedCalls
        title={`Calls from ${name}`}
        question={{ caller: `*@${name}`, dc }}
        by="pair"
        isOptional={!isSite}
      />
      {isSite && <RecordedCalls title={`Calls to ${name}`} question={{ dc: name }} by="pair" />}
    </Page>
  );
}

function Distant({ name, dc }: { readonly name: string; readonly dc: string }) {
  return (
    <Loaded live={useOverview()}>
      {({ Sites, Problems: problems }) => {
        const site = Sites?.find(({ Name, PeerOf }) => Name === name && PeerOf === dc);
        if (site === undefined) return <Empty icon="peers" title={`${dc} has no such peer`} />;
        return (
          <>
            <Facts facts={{ State: <SiteState site={site} />, Kind: site.Kind }} />
            <Problems problems={(problems ?? []).filter(({ Site }) => Site === name)} />
            {dc !== settings.datacenter && (
              <Notice>
                Each datacenter manages its own peerings. To change this one, open the page of an
                agent in {dc}.
              </Notice>
            )}
          </>
        );
      }}
    </Loaded>
  );
}

/** The peering counts its services for every token, but a list has only those that the token may read. */
function NoneShown({ count = 0 }: { readonly count: number | undefined }) {
  const isHidden = count > 0 && settings.acls;
  return <p class="muted">{isHidden ? 'None that this token may read.' : 'None.'}</p>;
}

function Details({ peering, isSite }: { readonly peering: Peering; readonly isSite: boolean }) {
  const { Name: name, StreamStatus: stream, Remote, PeerServerAddresses: dialed = [] } = peering;
  const [imported, exported] = [useLive(importsOf(name)), useLive(exportsOf(name))];
  const standing = useStandings()(name, settings.datacenter);
  const { health, text, isOnline: isActive } = stateOf(peering, standing);
  const byName = <Row extends { readonly Name: string }>(rows: readonly Row[]) =>
    rows.toSorted((a, b) => byText(a.Name, b.Name));
  return (
    <>
      <Problems problems={standing.problems} />
      {stream.Fault && standing.row === undefined && (
        <Notice tone={health === 'critical' ? 'critical' : 'warning'}>
          <p>{stream.Fault.Cause}</p>
          <p class="muted">{stream.Fault.Remedy}</p>
        </Notice>
      )}
      <Facts
        facts={{
          State: <Status health={health}>{text}</Status>,
          // The stream of a site is quiet while its link is alive.
          'Last heard': !isSite && stream.LastReceive && (
            <>
              <Age at={stream.LastReceive} /> ago
            </>
          ),
          'Its datacenter': Remote.Datacenter,
          Connection:
            dialed.length > 0 ? (
              <>
                {settings.datacenter} dials <code>{dialed.join(', ')}</code>
              </>
            ) : (
              `${name} dials ${settings.datacenter}`
            ),
        }}
      />
      <Section
        title={isSite ? `Devices and services of ${name}` : `Imported from ${name}`}
        note={!isActive && 'Their health is not known while the peer is not online.'}
      >
        <Loaded live={imported}>
          {(all) => (
            <Table
              label="Imported services"
              rows={byName((all ?? []).filter(({ Kind }) => !Kind))}
              rowKey={(row) => row.Name}
              isOld={() => !isActive}
              href={(row) => hrefWith({ open: row.Name })}
              columns={[
                {
                  title: 'Service',
                  cell: (row) => (
                    <Status health={isActive ? healthOfSummary(row) : 'unknown'}>{row.Name}</Status>
                  ),
                },
                {
                  title: 'Opened as',
                  cell: (row) => <code>{serviceOfRecord({ Service: row.Name, Site: name })}</code>,
                },
                {
                  title: 'Instances',
                  wide: true,
                  cell: (row) => counted(row.InstanceCount, 'instance'),
                },
              ]}
              empty={<NoneShown count={stream.ImportedServices?.length} />}
            />
          )}
        </Loaded>
      </Section>
      {parameter('open') !== '' && <DeviceDialog service={parameter('open')} site={name} />}
      <Section title={`Exported to ${name}`}>
        <Loaded live={exported}>
          {(all) => (
            <Table
              label="Exported services"
              rows={byName(all)}
              rowKey={(row) => row.Name}
              href={(row) => href(['services', row.Name])}
              columns={[{ title: 'Service', cell: (row) => row.Name }]}
              empty={<NoneShown count={stream.ExportedServices?.length} />}
            />
          )}
        </Loaded>
        <div class="form">
          <Command
            text={command('services export', { name: blank('SERVICE'), 'consumer-peers': name })}
          />
        </div>
      </Section>
    </>
  );
}

/** The backups of one datacenter: its stores, its files, and how to restore it. */

import { useState } from 'preact/hooks';
import { blank, commandLine } from '../../../../../base/shell/command.ts';
import {
  type FirstKeeper,
  firstKeeperCommand,
  restoreCommand,
} from '../../../../../federation/backups/commands.ts';
import { factsOf, newestFirst } from '../../../../../federation/backups/names.ts';
import { namesOfAble } from '../../../../../model/federation/place-kinds.ts';
import { api, type ValuesOf } from '../../../../../wire/http/api.ts';
import { request, send } from '../../data/client.ts';
import { useLive, usePlaces, useRead, useSites } from '../../data/live.ts';
import { useStandings } from '../../data/overview.ts';
import { settings } from '../../data/settings.ts';
import { sizeText } from '../../editor/bytes.ts';
import { command } from '../../editor/command.ts';
import { download, Select } from '../../editor/fields.tsx';
import { Button } from '../../parts/controls.tsx';
import { proposeChange } from '../../parts/dialog.tsx';
import { Age, Command, Status } from '../../parts/marks.tsx';
import { Page, Section } from '../../parts/page.tsx';
import { Problems } from '../../parts/problems.tsx';
import { Failure, Loaded, Notice } from '../../parts/states.tsx';
import { Table, TwoLines } from '../../parts/table.tsx';
import { href } from '../../shell/address.ts';
import {
  type BackupStatus,
  causeOf,
  keeperOf,
  ofBackups,
  type Store,
  storeName,
  verdictOf,
} from './rows.ts';

interface StatusProps {
  readonly dc: string;
  readonly status: BackupStatus;
}

const mayOrder = (dc: string) => ({ resource: 'acl', access: 'write', dc }) as const;
const order = (values: ValuesOf<'PUT /v1/operator/backups'>) =>
  send('PUT /v1/operator/backups', values);

function backUp(dc: string): void {
  void proposeChange({
    name: 'back-up',
    title: `Back up ${dc} now`,
    shown: <p>The leader makes a backup, and saves it in every store.</p>,
    command: command('backup now', { datacenter: dc }),
    verb: 'Back up',
    run: () => order({ dc }),
    done: 'The backup is ordered.',
  });
}

export function DatacenterBackups({ dc }: { readonly dc: string }) {
  const standing = useStandings()(dc);
  const hub = useSites().find(({ Name }) => Name === dc)?.Hub;
  const isOff = hub !== undefined && standing.row?.State === 'offline';
  const live = useLive(isOff ? undefined : api('GET /v1/operator/backups/status', { dc }));
  const problems = ofBackups(standing.problems);
  const { health, text } = verdictOf(standing);
  return (
    <Page
      title={dc}
      trail={[{ title: 'Backups', href: href(['backups']) }]}
      actions={
        <Button
          kind="primary"
          needs={mayOrder(dc)}
          disabled={!live.value?.Enabled}
          onClick={() => backUp(dc)}
        >
          Back up now
        </Button>
      }
    >
      <Problems problems={[...problems, ...ofBackups(standing.accepted)]} />
      {problems.length === 0 && <Notice tone={health}>{text}</Notice>}
      {!isOff && <Loaded live={live}>{(status) => <Stores dc={dc} status={status} />}</Loaded>}
      {hub === undefined ? (
        live.value && <Restore status={live.value} />
      ) : (
        <SiteRestore site={dc} hub={hub} />
      )}
      {live.value ? (
        <Files dc={dc} asked={dc} version={live.value.Stores.map(({ Name }) => Name).join()} />
      ) : (
        hub !== undefined && (isOff || live.error) && <Files dc={dc} asked={hub} version="" />
      )}
    </Page>
  );
}

function Stores({ dc, status }: StatusProps) {
  return (
    <>
      {!status.Enabled && <Notice tone="warning">Backups are off: set backup.enabled.</Notice>}
      {status.Enabled && status.Served < status.Ordered && <Notice>A backup is being made.</Notice>}
      <Section title="Stores">
        <ul class="lines">
          {status.Stores.map((store) => (
            <StoreLine key={store.Store} dc={dc} store={store} />
          ))}
        </ul>
        <AddKeeper dc={dc} status={status} />
      </Section>
    </>
  );
}

function StoreLine({ dc, store }: { readonly dc: string; readonly store: Store }) {
  const { Store: id, Name, Error: error, Warning, Lack, Remark } = store;
  const atMs = factsOf(Name)?.atMs;
  const keeper = keeperOf(id);
  const stop = (): void =>
    void proposeChange({
      name: 'remove-keeper',
      title: `Send no more backups to ${keeper}`,
      shown: <p>The backups that {keeper} already has stay there.</p>,
      command: command('backup to', { stop: true, datacenter: dc }, keeper ?? ''),
      verb: 'Stop',
      danger: true,
      run: () => order({ dc, 'remove-keeper': keeper ?? '' }),
    });
  return (
    <li>
      <Status
        health={error ? 'critical' : Warning || Lack ? 'warning' : atMs ? 'passing' : 'unknown'}
      />
      <div>
        <p>
          <strong>{id === 'local' ? 'Its own servers' : storeName(id)}</strong>:{' '}
          {atMs === undefined ? (
            'no backup yet'
          ) : (
            <>
              the newest is <Age at={atMs} /> old
              {store.CurrentMs > 0 && (
                <>
                  , and still had all data <Age at={store.CurrentMs} /> ago
                </>
              )}
            </>
          )}
        </p>
        {error && <p class="critical">The last try has failed: {causeOf(error)}</p>}
        {[Warning, Lack, Remark].filter(Boolean).map((text) => (
          <p key={text} class="muted sentence">
            {text}.
          </p>
        ))}
      </div>
      {keeper && (
        <Button kind="quiet" needs={mayOrder(dc)} onClick={stop}>
          Stop
        </Button>
      )}
    </li>
  );
}

function AddKeeper({ dc, status }: StatusProps) {
  const keepers = status.Stores.map(({ Store: store }) => keeperOf(store));
  const [places, site] = [usePlaces(), useSites().find(({ Name }) => Name === dc)];
  // A site has only the link to its hub.
  const others = (site ? [site.Hub] : namesOfAble(places, 'keepsBackups')).filter(
    (name) => name !== dc && !keepers.includes(name),
  );
  const [chosen, setChosen] = useState(settings.primary);
  const keeper = others.includes(chosen) ? chosen : others[0];
  if (keeper === undefined || !status.Enabled) return null;
  const add = (): void =>
    void proposeChange({
      name: 'add-keeper',
      title: `Let ${keeper} keep the backups of ${dc}`,
      shown: <p>It gets each backup, encrypted to the recovery key of {dc}, and cannot read it.</p>,
      command: command('backup to', { datacenter: dc }, keeper),
      verb: 'Add the keeper',
      run: () => order({ dc, 'add-keeper': keeper }),
    });
  if (status.RecoveryKeys === 0) {
    // Only a command can make the key, as a file. This is the advice of the first screen.
    const fields = { datacenter: dc, candidate: keeper, isPrimary: dc === settings.primary };
    return <KeyAdvice {...fields} isSite={site !== undefined} />;
  }
  return (
    <div class="row">
      Let
      <Select label="Keeper" value={keeper} choices={others} onChange={setChosen} />
      keep encrypted backups
      <Button needs={mayOrder(dc)} onClick={add}>
        Add
      </Button>
    </div>
  );
}

function KeyAdvice(first: FirstKeeper) {
  const { command: line, runsIn } = firstKeeperCommand(first);
  return (
    <div class="form">
      <p class="muted">
        {first.datacenter} has no recovery key yet. Run this on a server of {runsIn}: it makes the
        key as a file, which you keep away from the servers.
      </p>
      <Command text={commandLine(line)} />
    </div>
  );
}

function Restore({ status }: Pick<StatusProps, 'status'>) {
  const [source] = status.RestoreFrom;
  if (source === undefined) return null;
  const files = status.HasConfigFile ? ' and the -config-file, which no backup contains' : '';
  return (
    <Section
      title={`If ${status.Datacenter} is lost`}
      note={`Keep this command with the recovery key${files}.`}
    >
      <Command text={commandLine(restoreCommand(status, source, 'recovery.key'))} />
    </Section>
  );
}

/** The steps depend on the key of the site's group, and on whether the computer was stolen. */
function SiteRestore({ site, hub }: { readonly site: string; readonly hub: string }) {
  return (
    <Section title={`If ${site} is lost`} note={`On a server of ${hub}, this prints each step.`}>
      <Command
        text={command('backup how-to-restore', { 'recovery-key': blank('KEY_FILE') }, site)}
      />
    </Section>
  );
}

interface FilesProps {
  readonly dc: string;
  /** The place that lists them: `dc` itself, or the hub of a site that cannot be asked. */
  readonly asked: string;
  /** A list may ask S3 and each keeper, so it is read again only when this changes. */
  readonly version: string;
}

function Files({ dc, asked, version }: FilesProps) {
  const live = useRead(api('GET /v1/operator/backups', { dc: asked }), version);
  const [failure, setFailure] = useState<unknown>();
  const save = async (name: string, store: string): Promise<void> => {
    setFailure(undefined);
    const response = await request(
      'GET',
      api('GET /v1/operator/backups/file', { dc: asked, name, store }),
    );
    download(await response.blob(), name);
  };
  const stores = live.value ?? [];
  const rows = newestFirst(
    stores.flatMap(({ Store: store, Backups }) => Backups.map((one) => ({ ...one, store }))),
  ).filter(({ datacenter }) => asked === dc || datacenter === dc);
  return (
    <Section
      title={asked === dc ? 'Files' : `Copies that ${asked} keeps`}
      note={live.value && rows.length}
    >
      {stores
        .filter((one) => one.Error !== '')
        .map((one) => (
          <Notice key={one.Store} tone="warning">
            The list lacks files in {storeName(one.Store)}: {one.Error}
          </Notice>
        ))}
      {failure !== undefined && <Failure error={failure} />}
      <Loaded live={live}>
        {() => (
          <Table
            label="Files"
            rows={rows}
            rowKey={(row) => `${row.store} ${row.Node} ${row.Name}`}
            columns={[
              {
                title: 'Made',
                width: '96px',
                cell: (row) => (
                  <TwoLines below={sizeText(row.Bytes)}>
                    <Age at={row.atMs} /> ago
                  </TwoLines>
                ),
              },
              { title: 'Name', width: '2fr', wide: true, cell: (row) => <code>{row.Name}</code> },
              { title: 'Size', width: '72px', wide: true, cell: (row) => sizeText(row.Bytes) },
              {
                title: 'Store',
                cell: (row) =>
                  row.datacenter === asked ? storeName(row.store) : `kept for ${row.datacenter}`,
              },
              { title: 'Server', width: '0.6fr', wide: true, cell: (row) => row.Node },
              {
                title: '',
                width: '28px',
                cell: (row) => (
                  <Button
                    kind="quiet"
                    icon="download"
                    label={`Download ${row.Name}`}
                    needs={mayOrder(asked)}
                    onClick={() => void save(row.Name, row.store).catch(setFailure)}
                  />
                ),
              },
            ]}
            empty={<p class="muted">No store that answers has a backup.</p>}
          />
        )}
      </Loaded>
    </Section>
  );
}

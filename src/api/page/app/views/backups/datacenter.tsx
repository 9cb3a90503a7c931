/** The backups of one datacenter: its stores, its files, and how to restore it. */

import { useState } from 'preact/hooks';
import { blank } from '../../../../../base/shell/command.ts';
import { factsOf, newestFirst } from '../../../../../federation/backups/names.ts';
import { namesOfAble } from '../../../../../model/federation/place-kinds.ts';
import { api, type ValuesOf } from '../../../../../wire/http/api.ts';
import { request, send } from '../../data/client.ts';
import { useLive, usePlaces, useRead, useSites } from '../../data/live.ts';
import { useOverview } from '../../data/overview.ts';
import { settings } from '../../data/settings.ts';
import { sizeText } from '../../editor/bytes.ts';
import { command } from '../../editor/command.ts';
import { download, Select } from '../../editor/fields.tsx';
import { Button } from '../../parts/controls.tsx';
import { proposeChange } from '../../parts/dialog.tsx';
import { Age, Command, Status } from '../../parts/marks.tsx';
import { Page, Section } from '../../parts/page.tsx';
import { Failure, Loaded, Notice } from '../../parts/states.tsx';
import { Table, TwoLines } from '../../parts/table.tsx';
import { href } from '../../shell/address.ts';
import { type BackupStatus, causeOf, keeperOf, type Store, storeName, verdictOf } from './rows.ts';

interface StatusProps {
  readonly dc: string;
  readonly status: BackupStatus;
}

const mayOrder = (dc: string) => ({ resource: 'acl', access: 'write', dc }) as const;
const order = (values: ValuesOf<'PUT /v1/operator/backups'>) =>
  send('PUT /v1/operator/backups', values);

function backUp(dc: string): void {
  void proposeChange({
    title: `Back up ${dc} now`,
    shown: <p>The leader makes a backup, and saves it in every store.</p>,
    command: command('backup now', { datacenter: dc }),
    verb: 'Back up',
    run: () => order({ dc }),
    done: 'The backup is ordered.',
  });
}

export function DatacenterBackups({ dc }: { readonly dc: string }) {
  const live = useLive(api('GET /v1/operator/backups/status', { dc }));
  const problem = useOverview().value?.Problems?.find(
    ({ Site, Kind }) => Site === dc && Kind.startsWith('backup.'),
  );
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
      <Loaded live={live}>
        {(status) => {
          const { health, text } = verdictOf(status, problem?.Cause);
          return (
            <>
              {status.Enabled && status.Served < status.Ordered ? (
                <Notice>A backup is being made.</Notice>
              ) : (
                !live.error && <Notice tone={health}>{text}</Notice>
              )}
              <Section title="Stores">
                <ul class="lines">
                  {status.Stores.map((store) => (
                    <StoreLine key={store.Store} dc={dc} store={store} />
                  ))}
                </ul>
                <AddKeeper dc={dc} status={status} />
              </Section>
              <Restore dc={dc} status={status} />
              <Files dc={dc} status={status} />
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}

function StoreLine({ dc, store }: { readonly dc: string; readonly store: Store }) {
  const { Store: id, Name, Error: error, Warning, Lack, Remark } = store;
  const atMs = factsOf(Name)?.atMs;
  const keeper = keeperOf(id);
  const stop = (): void =>
    void proposeChange({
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
      title: `Let ${keeper} keep the backups of ${dc}`,
      shown: <p>It gets each backup, encrypted to the recovery key of {dc}, and cannot read it.</p>,
      command: command('backup to', { datacenter: dc }, keeper),
      verb: 'Add the keeper',
      run: () => order({ dc, 'add-keeper': keeper }),
    });
  const hasKey = status.RecoveryKeys > 0;
  return (
    <>
      <div class="row">
        Let
        <Select label="Keeper" value={keeper} choices={others} onChange={setChosen} />
        keep encrypted backups
        {hasKey && (
          <Button needs={mayOrder(dc)} onClick={add}>
            Add
          </Button>
        )}
      </div>
      {!hasKey && (
        <div class="form">
          <p class="muted">
            {dc} has no recovery key yet. Run this on one of its servers: it makes the key as a
            file, which you keep away from the servers.
          </p>
          <Command
            text={command(
              'backup to',
              dc === settings.primary ? {} : { 'token-file': blank('MANAGEMENT_TOKEN_FILE') },
              keeper,
            )}
          />
        </div>
      )}
    </>
  );
}

function Restore({ dc, status: { RestoreFrom, Signer, DialsOut } }: StatusProps) {
  const [restore] = RestoreFrom;
  if (restore === undefined) return null;
  const text = command('start', {
    restore,
    datacenter: dc,
    'recovery-key': 'recovery.key',
    signer: Signer,
    address: blank('IP'),
    ...(DialsOut ? { 'dial-out': true } : { 'wan-address': blank('HOST:8443') }),
  });
  return (
    <Section title={`If ${dc} is lost`} note="Keep this command with the recovery key.">
      <Command text={text} />
    </Section>
  );
}

function Files({ dc, status }: StatusProps) {
  // A list may ask S3 and each keeper, so it is read again only when a store has a new backup.
  const live = useRead(
    api('GET /v1/operator/backups', { dc }),
    status.Stores.map(({ Name }) => Name).join(),
  );
  const [failure, setFailure] = useState<unknown>();
  const save = async (name: string, store: string): Promise<void> => {
    setFailure(undefined);
    const response = await request(
      'GET',
      api('GET /v1/operator/backups/file', { dc, name, store }),
    );
    download(await response.blob(), name);
  };
  const stores = live.value ?? [];
  const rows = newestFirst(
    stores.flatMap(({ Store: store, Backups }) => Backups.map((one) => ({ ...one, store }))),
  );
  return (
    <Section title="Files" note={live.value && rows.length}>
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
                  row.datacenter === dc ? storeName(row.store) : `kept for ${row.datacenter}`,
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
                    needs={mayOrder(dc)}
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

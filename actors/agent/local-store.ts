/**
 * Stores services and checks on disk, so that they survive a restart of the agent: one file each,
 * named by the hash of the ID and changed together. The last result of a TTL check is stored
 * separately until its TTL ends, so that a restart does not make its service critical. Of the
 * services in configuration files, only the ports of their sidecars are stored.
 */

import { createHash } from 'node:crypto';
import { CheckedFiles } from '../../src/agent/data/checked-files.ts';
import { checkedJson, readCheckedJson } from '../../src/agent/data/checked-json.ts';
import { type FileEdit, JournaledFiles } from '../../src/agent/data/journaled-files.ts';
import { textIn } from '../../src/agent/data/spare.ts';
import {
  EMPTY_LOCAL_VIEW,
  type LocalCheck,
  type LocalService,
  type LocalView,
} from '../../src/agent/local/definitions.ts';
import { storedRegistrations } from '../../src/agent/local/loading.ts';
import type { CheckResult } from '../../src/agent/local/state.ts';
import {
  CHECKS,
  FedState,
  SERVICES,
  type StoredCheck,
  startingResult,
  startingVerdict,
} from '../../src/agent/local/stored.ts';
import { deriveSelection, listChangedKeys } from '../../src/base/derived-maps.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { HealthCheck } from '../../src/model/catalog/health-check.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Clock, Disk } from '../../src/world/world.ts';
import { adoptFromConsul } from './consul-registrations.ts';

type Ports = readonly (readonly [id: string, port: number])[];

const selectSidecarPorts = deriveSelection(({ origin, service }: LocalService) =>
  origin === 'file' && service.LocallyRegisteredAsSidecar ? service.Port : null,
);

/** Registrations of clients from before the last restart. */
export interface KeptView extends LocalView {
  /** Results of TTL checks that have not expired, also of checks defined in files. */
  readonly fed: readonly CheckResult[];
  /** The ports of the sidecars that are defined in files, by their IDs. */
  readonly sidecarPorts: ReadonlyMap<string, number>;
}

/** It takes one call at a time. While the agent runs, only `agent-files` calls it. */
export interface LocalStore {
  /** `defined` are the IDs of the services in configuration files, which stored checks may be of. */
  load(defined?: ReadonlySet<string>): Promise<KeptView>;
  /** Writes the differences from the last view as one. If that fails, the next call writes them too. */
  save(view: LocalView): Promise<void>;
  /** As `save`, for `sidecarPorts` alone. */
  savePorts(view: LocalView): Promise<void>;
  /** Writes the last result of a TTL check. Rejects on disk errors. */
  saveFed(check: LocalCheck): Promise<void>;
}

/** Stores nothing: for agents without a data directory. */
export const forgetfulStore: LocalStore = {
  load: async () => ({ ...EMPTY_LOCAL_VIEW, fed: [], sidecarPorts: new Map() }),
  savePorts: async () => {},
  save: async () => {},
  saveFed: async () => {},
};

export interface LocalStoreDeps {
  readonly disk: Disk;
  readonly clock: Clock;
  /** The agent's data directory. */
  readonly folder: string;
  readonly log: Log;
  /** The size of the heap, of which a share is loaded; absent: everything is loaded. */
  readonly heapBytes?: number | undefined;
}

export function createLocalStore(deps: LocalStoreDeps): LocalStore {
  return new FolderStore(deps);
}

class FolderStore implements LocalStore {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #folder: string;
  readonly #files: CheckedFiles;
  readonly #journaled: JournaledFiles;
  readonly #heapBytes: number;
  readonly #fed: string;
  readonly #portsFile: string;
  #ports: Ports = [];
  /** What the files hold once their unfinished edits are made. */
  #saved: LocalView = EMPTY_LOCAL_VIEW;

  constructor({ disk, clock, folder, log, heapBytes = Infinity }: LocalStoreDeps) {
    this.#heapBytes = heapBytes;
    this.#disk = disk;
    this.#clock = clock;
    this.#log = log;
    this.#folder = folder;
    this.#files = new CheckedFiles(disk, log, folder);
    this.#journaled = new JournaledFiles(disk, log, this.#files);
    this.#fed = `${folder}/checks/state`;
    this.#portsFile = `${folder}/sidecar-ports.json`;
  }

  async load(defined: ReadonlySet<string> = new Set()): Promise<KeptView> {
    await adoptFromConsul(
      { disk: this.#disk, log: this.#log, folder: this.#folder },
      {
        service: (local) => this.#putNew(SERVICES, local.service.ID, local),
        check: (definition) =>
          this.#putNew(CHECKS, definition.id, {
            definition,
            status: definition.status,
            output: '',
          }),
        result: (state) => this.#writeFed(state),
      },
    );
    await this.#journaled.recover();
    const found = await storedRegistrations(this.#journaled, this.#log, this.#heapBytes);
    const services = new Map(found.services.map((local) => [local.service.ID, local]));
    const now = this.#clock.now();
    const fed = await this.#loadFed();
    const checks = new Map<string, LocalCheck>();
    for (const [name, stored] of found.checks) {
      const { definition } = stored;
      const { id, serviceId } = definition;
      // Such a check would fail every sync with the servers.
      if (serviceId !== '' && !services.has(serviceId) && !defined.has(serviceId)) {
        const file = this.#files.path(pathOf(SERVICES, serviceId));
        const cause = `the check ${id} is of the service ${serviceId}, and ${file} is missing`;
        await this.#files.setAside(name, stored, cause);
        continue;
      }
      const { status, output } = startingResult(stored, fed.get(id), now);
      const check = HealthCheck.of({ CheckID: id, Status: status, Output: output });
      checks.set(id, { definition, check, verdict: startingVerdict(stored) });
    }
    this.#saved = { ...EMPTY_LOCAL_VIEW, services, checks, absent: found.absent };
    this.#ports = await this.#loadPorts();
    const lasting = [...fed.values()].filter(({ expiresAtMs }) => expiresAtMs > now);
    return { ...this.#saved, fed: lasting, sidecarPorts: new Map(this.#ports) };
  }

  async #loadPorts(): Promise<Ports> {
    const stored = Object.entries((await this.#readOrDrop(this.#portsFile)) ?? {});
    return stored.flatMap(([id, port]) => (Number.isInteger(port) ? [[id, Number(port)]] : []));
  }

  async savePorts({ services }: LocalView): Promise<void> {
    const ports: Ports = [...selectSidecarPorts(services)];
    if (sameValue(ports, this.#ports)) return;
    const text = checkedJson(Object.fromEntries(ports));
    await this.#disk.makeDirectory(this.#folder);
    await this.#disk.writeFileAtomic(this.#portsFile, Buffer.from(text));
    this.#ports = ports;
  }

  async save(view: LocalView): Promise<void> {
    const before = this.#saved;
    for (const id of listChangedKeys(before.checks, view.checks)) {
      if (!view.checks.has(id)) await this.#disk.remove(pathOf(this.#fed, id));
    }
    this.#saved = view;
    await this.#journaled.change(listEdits(before, view, this.#clock.now()));
    await this.savePorts(view);
  }

  saveFed({ definition, check }: LocalCheck): Promise<void> {
    const { run, id } = definition;
    if (run.kind !== 'ttl') throw new Error(`${id} is no TTL check`);
    const expiresAtMs = this.#clock.now() + run.ttlMs;
    const state: FedState = { id, status: check.Status, output: check.Output, expiresAtMs };
    return this.#writeFed(state);
  }

  /** By check ID, with the expired ones. */
  async #loadFed(): Promise<ReadonlyMap<string, FedState>> {
    const states = new Map<string, FedState>();
    const names = (await this.#disk.exists(this.#fed)) ? await this.#disk.list(this.#fed) : [];
    for (const name of names.filter((one) => one.endsWith('.json'))) {
      const { data } = FedState.safeParse(await this.#readOrDrop(`${this.#fed}/${name}`));
      if (data !== undefined) states.set(data.id, data);
    }
    return states;
  }

  /** Written without a sync, since results are frequent: a power failure may lose the latest. */
  async #writeFed(state: FedState): Promise<void> {
    await this.#disk.makeDirectory(this.#fed);
    const path = pathOf(this.#fed, state.id);
    const file = await this.#disk.open(`${path}.new`, 'create');
    try {
      await file.truncate(0);
      await file.write(0, [Buffer.from(checkedJson(state))]);
    } finally {
      await file.close();
    }
    await this.#disk.rename(`${path}.new`, path);
  }

  async #putNew(folder: string, id: string, value: LocalService | StoredCheck): Promise<void> {
    const name = pathOf(folder, id);
    if (!(await this.#disk.exists(this.#files.path(name)))) await this.#files.write(name, value);
  }

  /** For files whose loss does no harm. A damaged one is removed. */
  async #readOrDrop(path: string): Promise<Readonly<Record<string, unknown>> | undefined> {
    const text = await textIn(this.#disk, path);
    const fields = text === undefined ? undefined : readCheckedJson(text);
    if (text === undefined || fields !== undefined) return fields;
    this.#log.warn('a damaged file was removed, and is written again when it is needed', { path });
    await this.#disk.remove(path);
    return undefined;
  }
}

/**
 * Lists the files that differ between two views. A check is written before its service and removed after
 * it, so that a release that reads no journal never finds a service without its checks either.
 */
function listEdits(before: LocalView, view: LocalView, nowMs: number): readonly FileEdit[] {
  const edits: FileEdit[] = [];
  const checkIds = listChangedKeys(before.checks, view.checks);
  const serviceIds = listChangedKeys(before.services, view.services);
  for (const id of checkIds) {
    const local = view.checks.get(id);
    if (local === undefined) continue;
    const { definition, check, verdict } = local;
    const { run, origin } = definition;
    const saved = before.checks.get(id);
    const isSaved = saved?.definition === definition && saved.verdict === verdict;
    if (isSaved || run.kind === 'proxy') continue;
    const end = run.kind === 'ttl' && { expiresAtMs: nowMs + run.ttlMs };
    const rights = run.kind === 'alias' && { verdict: verdict ?? null };
    const result = { status: check.Status, output: check.Output };
    const stored: StoredCheck = { definition, ...result, ...end, ...rights };
    edits.push([pathOf(CHECKS, id), origin === 'file' ? null : stored]);
  }
  for (const id of serviceIds) {
    const service = view.services.get(id);
    if (service === undefined) continue;
    edits.push([pathOf(SERVICES, id), service.origin === 'client' ? service : null]);
  }
  for (const id of serviceIds) {
    if (!view.services.has(id)) edits.push([pathOf(SERVICES, id), null]);
  }
  for (const id of checkIds) {
    if (!view.checks.has(id)) edits.push([pathOf(CHECKS, id), null]);
  }
  return edits;
}

function pathOf(folder: string, id: string): string {
  return `${folder}/${createHash('sha256').update(id).digest('hex')}.json`;
}

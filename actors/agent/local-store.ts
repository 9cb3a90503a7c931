/**
 * Stores services and checks on disk, so that they survive a restart of the agent: one file each,
 * named by the hash of the ID and replaced atomically. The last result of a TTL check is stored
 * separately until its TTL ends, so that a restart does not make its service critical. Of the
 * services in configuration files, only the ports of their sidecars are stored.
 */

import { createHash } from 'node:crypto';
import {
  type CheckDefinition,
  EMPTY_LOCAL_VIEW,
  type LocalCheck,
  type LocalService,
  type LocalView,
} from '../../src/agent/local/definitions.ts';
import type { CheckResult } from '../../src/agent/local/state.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { NodeService } from '../../src/model/catalog.ts';
import { completed } from '../../src/model/completed.ts';
import { HealthCheck } from '../../src/model/health-check.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Clock, Disk } from '../../src/world/world.ts';
import { adoptFromConsul } from './consul-registrations.ts';

interface StoredCheck {
  readonly definition: CheckDefinition;
  readonly status: string;
  readonly output: string;
}

/** The last result that a client sent for a TTL check. */
interface FedState {
  readonly id: string;
  readonly status: string;
  readonly output: string;
  /** Wall clock time at which the result expires. */
  readonly expiresAtMs: number;
}

type Ports = readonly (readonly [id: string, port: number])[];

/** Registrations of clients from before the last restart. */
export interface KeptView extends LocalView {
  /** Results of TTL checks that have not expired, also of checks defined in files. */
  readonly fed: readonly CheckResult[];
  /** The ports of the sidecars that are defined in files, by their IDs. */
  readonly sidecarPorts: ReadonlyMap<string, number>;
}

export interface LocalStore {
  load(): Promise<KeptView>;
  /** Writes the differences from the last view. Rejects on disk errors. */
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
}

export function createLocalStore(deps: LocalStoreDeps): LocalStore {
  return new FolderStore(deps);
}

class FolderStore implements LocalStore {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #folder: string;
  readonly #services: string;
  readonly #checks: string;
  readonly #fed: string;
  readonly #portsFile: string;
  #ports: Ports = [];
  #saved: LocalView = EMPTY_LOCAL_VIEW;
  #saving: Promise<void> = Promise.resolve();

  constructor({ disk, clock, folder, log }: LocalStoreDeps) {
    this.#disk = disk;
    this.#clock = clock;
    this.#log = log;
    this.#folder = folder;
    this.#services = `${folder}/services`;
    this.#checks = `${folder}/checks`;
    this.#fed = `${folder}/checks/state`;
    this.#portsFile = `${folder}/sidecar-ports.json`;
  }

  async load(): Promise<KeptView> {
    await adoptFromConsul(
      { disk: this.#disk, log: this.#log, folder: this.#folder },
      {
        service: (local) => this.#putNew(this.#services, local.service.ID, local),
        check: (definition) =>
          this.#putNew(this.#checks, definition.id, {
            definition,
            status: definition.status,
            output: '',
          }),
        result: (state) => this.#writeFed(state),
      },
    );
    const services = new Map<string, LocalService>();
    for (const text of await this.#readAll(this.#services)) {
      const stored = this.#parse<LocalService>(text);
      if (stored === null) continue;
      const service = completed(NodeService, stored.service);
      services.set(service.ID, { ...stored, service, origin: 'client' });
    }
    const fed = await this.#loadFed();
    const checks = new Map<string, LocalCheck>();
    for (const text of await this.#readAll(this.#checks)) {
      const stored = this.#parse<StoredCheck>(text);
      if (stored === null) continue;
      const definition = completedDefinition(stored.definition);
      const { status, output } = fed.get(definition.id) ?? stored;
      const check = HealthCheck.of({ CheckID: definition.id, Status: status, Output: output });
      checks.set(definition.id, { definition, check });
    }
    this.#saved = { ...EMPTY_LOCAL_VIEW, services, checks };
    this.#ports = await this.#loadPorts();
    return { ...this.#saved, fed: [...fed.values()], sidecarPorts: new Map(this.#ports) };
  }

  savePorts(view: LocalView): Promise<void> {
    return this.#inTurn(() => this.#writePorts(view));
  }

  async #loadPorts(): Promise<Ports> {
    if (!(await this.#disk.exists(this.#portsFile))) return [];
    const text = Buffer.from(await this.#disk.readFile(this.#portsFile)).toString('utf8');
    const stored = Object.entries(this.#parse<Record<string, number>>(text) ?? {});
    return stored.filter(([, port]) => Number.isInteger(port));
  }

  async #writePorts({ services }: LocalView): Promise<void> {
    const ports: Ports = [...services.values()]
      .filter(({ origin, service }) => origin === 'file' && service.LocallyRegisteredAsSidecar)
      .map(({ service }) => [service.ID, service.Port]);
    if (sameValue(ports, this.#ports)) return;
    const text = JSON.stringify(Object.fromEntries(ports));
    await this.#disk.makeDirectory(this.#folder);
    await this.#disk.writeFileAtomic(this.#portsFile, Buffer.from(text));
    this.#ports = ports;
  }

  save(view: LocalView): Promise<void> {
    return this.#inTurn(() => this.#write(view));
  }

  saveFed({ definition, check }: LocalCheck): Promise<void> {
    const { run, id } = definition;
    if (run.kind !== 'ttl') throw new Error(`${id} is no TTL check`);
    const expiresAtMs = this.#clock.now() + run.ttlMs;
    const state: FedState = { id, status: check.Status, output: check.Output, expiresAtMs };
    return this.#inTurn(() => this.#writeFed(state));
  }

  #inTurn(write: () => Promise<void>): Promise<void> {
    const done = this.#saving.then(write);
    this.#saving = done.catch(() => {});
    return done;
  }

  /** By check ID, without expired ones. */
  async #loadFed(): Promise<ReadonlyMap<string, FedState>> {
    const now = this.#clock.now();
    const states = (await this.#readAll(this.#fed)).flatMap((text) => {
      const state = this.#parse<FedState>(text);
      return state === null || state.expiresAtMs <= now ? [] : [state];
    });
    return new Map(states.map((state) => [state.id, state]));
  }

  /** Written without a sync, since results are frequent: a power failure may lose the latest. */
  async #writeFed(state: FedState): Promise<void> {
    await this.#disk.makeDirectory(this.#fed);
    const path = pathOf(this.#fed, state.id);
    const file = await this.#disk.open(`${path}.new`, 'create');
    try {
      await file.truncate(0);
      await file.write(0, [Buffer.from(JSON.stringify(state))]);
    } finally {
      await file.close();
    }
    await this.#disk.rename(`${path}.new`, path);
  }

  async #write(view: LocalView): Promise<void> {
    const before = this.#saved;
    for (const [id, service] of view.services) {
      if (before.services.get(id) === service) continue;
      if (service.origin === 'client') await this.#put(this.#services, id, service);
      else await this.#disk.remove(pathOf(this.#services, id));
    }
    for (const [id, { definition, check }] of view.checks) {
      if (before.checks.get(id)?.definition === definition || definition.run.kind === 'proxy')
        continue;
      if (definition.origin === 'file') {
        await this.#disk.remove(pathOf(this.#checks, id));
        continue;
      }
      const stored: StoredCheck = { definition, status: check.Status, output: check.Output };
      await this.#put(this.#checks, id, stored);
    }
    for (const id of before.services.keys()) {
      if (!view.services.has(id)) await this.#disk.remove(pathOf(this.#services, id));
    }
    for (const id of before.checks.keys()) {
      if (view.checks.has(id)) continue;
      await this.#disk.remove(pathOf(this.#checks, id));
      await this.#disk.remove(pathOf(this.#fed, id));
    }
    await this.#writePorts(view);
    this.#saved = view;
  }

  async #put(folder: string, id: string, value: LocalService | StoredCheck): Promise<void> {
    await this.#disk.makeDirectory(folder);
    await this.#disk.writeFileAtomic(pathOf(folder, id), Buffer.from(JSON.stringify(value)));
  }

  async #putNew(folder: string, id: string, value: LocalService | StoredCheck): Promise<void> {
    if (!(await this.#disk.exists(pathOf(folder, id)))) await this.#put(folder, id, value);
  }

  async #readAll(folder: string): Promise<readonly string[]> {
    if (!(await this.#disk.exists(folder))) return [];
    const texts: string[] = [];
    for (const name of await this.#disk.list(folder)) {
      if (!name.endsWith('.json')) continue;
      texts.push(Buffer.from(await this.#disk.readFile(`${folder}/${name}`)).toString('utf8'));
    }
    return texts;
  }

  #parse<T>(text: string): T | null {
    try {
      return JSON.parse(text) as T;
    } catch (error) {
      this.#log.warn('ignoring a damaged registration', { error });
      return null;
    }
  }
}

/** Adds fields that older versions did not write. */
function completedDefinition(stored: CheckDefinition): CheckDefinition {
  const { run } = stored;
  const http = { redirects: 'follow', tlsServerName: '' } as const;
  return {
    ...stored,
    origin: 'client',
    failuresBeforeWarning: stored.failuresBeforeWarning ?? 0,
    run: run.kind === 'http' ? { ...http, ...run } : run,
  };
}

function pathOf(folder: string, id: string): string {
  return `${folder}/${createHash('sha256').update(id).digest('hex')}.json`;
}

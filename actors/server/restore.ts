/** Runs the chart of `start -restore`, and binds its phases to the steps of the restore. */

import { createActor, fromPromise, type InspectionEvent, toPromise } from 'xstate';
import { type CheckedRestore, restoreMachine } from '../../machines/server/restore.ts';
import { NodeFolder } from '../../src/federation/joining/node-folder.ts';
import { hasFleet } from '../../src/federation/sites/fleet.ts';
import { lostSidecars } from '../../src/mesh/own/restored.ts';
import { APPLY_AGAIN } from '../../src/model/fleet/keys.ts';
import { PLAIN_DATACENTER } from '../../src/server/restoring/contents.ts';
import * as federated from '../../src/server/restoring/datacenter.ts';
import { type Draft, openDraft } from '../../src/server/restoring/draft.ts';
import {
  type FoundBackup,
  loadBackup,
  refuseIfRenamed,
  timeOf,
} from '../../src/server/restoring/finding/found.ts';
import { keeperIn } from '../../src/server/restoring/finding/sources.ts';
import { keptState, type LaterSearch, laterBackup } from '../../src/server/restoring/later.ts';
import * as marks from '../../src/server/restoring/marks.ts';
import { deregisterServers, lostServers } from '../../src/server/restoring/servers.ts';
import { askHub, forgetSecrets } from '../../src/server/restoring/site.ts';
import { keepRemovals, lostCopiesNotes } from '../../src/server/restoring/sites.ts';
import { forgetUnfinished } from '../../src/server/restoring/succession.ts';
import { keepExpulsions, type RestoreRisk } from '../../src/server/restoring/unconfirmed.ts';
import { keepWithdrawals } from '../../src/server/restoring/withdrawals.ts';
import type { World } from '../../src/world/world.ts';
import { writeClients, writeRaft, writeSidecars } from './restored-directory.ts';

export interface RestoreRequest {
  readonly folder: string;
  /** The value of `-restore`. A later start with the same value keeps the restored data. */
  readonly source: string;
  /** The value of `-address`; empty if it is not given. */
  readonly address: string;
  readonly find: () => Promise<FoundBackup>;
  /**
   * What the flags ask for, if the backup is of a federation; else `undefined`. Rejects if they do
   * not fit the backup.
   */
  readonly orderFor: (draft: Draft) => Promise<federated.RestoreOrder | undefined>;
  /** Shows the operator what a restore risks if no other datacenter answers. Rejects unless it may go on. */
  readonly agreeTo: (risk: RestoreRisk) => Promise<void>;
  readonly inspect?: ((event: InspectionEvent) => void) | undefined;
}

/** The text that the operator reads after a restore. */
export interface RestoreReport {
  readonly datacenter: string;
  readonly found: FoundBackup;
  /** When the backup was made; `undefined` if that is not known. */
  readonly atMs: number | undefined;
  /** Whole sentences. */
  readonly notes: readonly string[];
}

/**
 * What the steps hand to each other. It holds the state of the backup and private keys, so it is
 * neither in the chart's context nor in an event.
 */
interface Materials {
  found: FoundBackup;
  draft: Draft;
  order: federated.RestoreOrder;
  sidecars: ReturnType<typeof lostSidecars>;
  standing: federated.Standing;
  present: federated.Present;
  later: Promise<LaterSearch>;
  risk: RestoreRisk;
  probeNotes: readonly string[];
  removalNotes: readonly string[];
  withdrawalNotes: readonly string[];
  /** Why the hub of a site could not confirm that it is lost. */
  hubDoubts: readonly string[];
  siteNotes: readonly string[];
  server: federated.RestoredNode;
  before: marks.BeforeMark;
  report: RestoreReport;
}

/** Resolves with `undefined` if the directory was restored before. Rejects with the refusal. */
export async function runRestore(world: World, request: RestoreRequest) {
  const steps = new RestoreSteps(world, request);
  const logic = restoreMachine.provide({
    actors: {
      needsRestore: fromPromise(() => marks.needsRestore(world.disk, request)),
      find: fromPromise(() => steps.find()),
      load: fromPromise(() => steps.load()),
      check: fromPromise(() => steps.check()),
      probeAndAsk: fromPromise(() => steps.probeAndAsk()),
      probe: fromPromise(() => steps.probe()),
      recall: fromPromise(() => steps.recall()),
      warn: fromPromise(() => request.agreeTo(steps.made('risk'))),
      mark: fromPromise(() => steps.mark()),
      join: fromPromise(() => steps.join()),
      ask: fromPromise(() => steps.ask()),
      dropServers: fromPromise(() => steps.dropServers()),
      forgetSecrets: fromPromise(() => steps.forgetSecrets()),
      update: fromPromise(() => steps.update()),
      replaceServers: fromPromise(() => steps.replaceServers()),
      writeCredentials: fromPromise(() => steps.writeCredentials()),
      writeRaft: fromPromise(() => writeRaft(world, steps.made('draft'), request)),
      writeAgentFiles: fromPromise(() => steps.writeAgentFiles()),
      finish: fromPromise(() => marks.markDone(world.disk, request.folder)),
      unmark: fromPromise(() => marks.unmark(world.disk, request.folder, steps.made('before'))),
    },
  });
  const { inspect } = request;
  const options = { id: 'restore', systemId: 'restore', clock: world.clock };
  try {
    const ending = await toPromise(
      createActor(logic, { ...options, ...(inspect && { inspect }) }).start(),
    );
    if (ending.kind === 'failed') throw ending.error;
    return ending.kind === 'restored' ? steps.made('report') : undefined;
  } finally {
    steps.release();
  }
}

class RestoreSteps {
  readonly #world: World;
  readonly #request: RestoreRequest;
  readonly #files: NodeFolder;
  #made: Partial<Materials> = {};

  constructor(world: World, request: RestoreRequest) {
    this.#world = world;
    this.#request = request;
    this.#files = new NodeFolder(world.disk, request.folder);
  }

  made<Name extends keyof Materials>(name: Name): Materials[Name] {
    const value: Materials[Name] | undefined = this.#made[name];
    if (value === undefined) throw new Error(`no earlier phase of the restore has made ${name}`);
    return value;
  }

  /** The inspector keeps the actor for its history, and must not keep the whole state with it. */
  release(): void {
    this.#made = {};
  }

  async find(): Promise<string> {
    this.#made.found = await this.#request.find();
    return this.#made.found.name;
  }

  async load(): Promise<void> {
    const found = this.made('found');
    this.#made.draft = await this.#draftOf(found);
    refuseIfRenamed(found, this.#made.draft.meta.Index);
  }

  async check(): Promise<CheckedRestore> {
    const draft = this.made('draft');
    const order = await this.#request.orderFor(draft);
    const servers = lostServers(draft).map(({ Node }) => Node);
    this.#made.sidecars = lostSidecars(draft.store.view(), servers);
    if (order === undefined) return { kind: 'no federation', datacenter: PLAIN_DATACENTER };
    this.#made.order = { ...order, keeper: keeperIn(this.#request.source) };
    const { datacenter } = order.place;
    const standing = await federated.standingIn(this.#files, draft, order);
    if (order.invitation?.kind === 'site') return { kind: 'new site', datacenter };
    if (standing === undefined) return { kind: 'invitation', datacenter };
    this.#made.standing = standing;
    return { kind: 'key in the backup', datacenter };
  }

  /** Both wait for hosts that are gone, so they run at the same time. The probe's refusal wins. */
  async probeAndAsk(): Promise<readonly string[]> {
    const [probed, asked] = [this.probe(), this.ask()];
    await Promise.allSettled([probed, asked]);
    await probed;
    // The hub is asked last, because it takes the question for a short link of the site.
    this.#made.hubDoubts = await askHub(this.#world, this.made('draft'), this.made('order'));
    return asked;
  }

  async probe(): Promise<void> {
    this.#made.probeNotes = await federated.refuseIfAlive(
      this.#world,
      this.made('draft'),
      this.made('order'),
      this.#made.standing,
    );
  }

  async recall(): Promise<void> {
    const later = [await this.#later(), await keptState(this.#world.disk, this.#files)];
    const { notes, risk } = await keepExpulsions(
      this.made('draft'),
      this.made('found').name,
      later,
    );
    this.#made.risk = { ...risk, text: [...this.made('hubDoubts'), risk.text].join('. ') };
    this.#made.removalNotes = [...notes, ...(await this.#keepRemovals())];
  }

  async mark(): Promise<void> {
    this.#made.before = await marks.markBegun(this.#world.disk, this.#request);
  }

  async join(): Promise<void> {
    this.#made.standing = await federated.joinAgain(this.#world, this.#files, this.made('order'));
  }

  async ask(): Promise<readonly string[]> {
    this.#made.present = await federated.askFederation(this.#world, this.#successor());
    return this.#made.present.answers.map(({ Datacenter }) => Datacenter);
  }

  async dropServers(): Promise<void> {
    await forgetUnfinished(this.made('draft'));
    await deregisterServers(this.made('draft'));
    await this.#keepWithdrawals(PLAIN_DATACENTER);
  }

  async forgetSecrets(): Promise<void> {
    const { datacenter } = this.made('order').place;
    await this.#keepWithdrawals(datacenter);
    this.#made.siteNotes = await forgetSecrets(this.made('draft'), datacenter);
  }

  async update(): Promise<void> {
    await federated.updateState(this.#successor(), this.made('present'));
    this.#made.removalNotes ??= await this.#keepRemovals();
    await this.#keepWithdrawals(this.made('order').place.datacenter);
  }

  async replaceServers(): Promise<void> {
    this.#made.server = await federated.replaceLostServers(this.#successor(), this.made('present'));
  }

  writeCredentials(): Promise<void> {
    const { draft, order } = this.#successor();
    return federated.writeFiles(this.#files, draft, order.place, this.made('server'));
  }

  async writeAgentFiles(): Promise<void> {
    const [draft, found, { order }] = [this.made('draft'), this.made('found'), this.#made];
    const clients = order ? federated.clientsToJoin(draft, order) : new Map();
    await writeClients(this.#world.disk, this.#request.folder, clients);
    const host = { ...this.#request, place: order?.place };
    const ofSidecars = await writeSidecars(this.#world, draft, this.made('sidecars'), host);
    const datacenter = order?.place.datacenter ?? PLAIN_DATACENTER;
    const notes = [
      ...(this.#made.probeNotes ?? []),
      ...ofSidecars,
      ...(hasFleet(draft.store.view()) ? [APPLY_AGAIN] : []),
      ...(this.#made.removalNotes ?? []),
      ...(this.#made.withdrawalNotes ?? []),
      ...lostCopiesNotes(draft, datacenter),
      ...(this.#made.siteNotes ?? []),
    ];
    this.#made.report = { datacenter, found, atMs: timeOf(found, draft.madeAtMs), notes };
  }

  #keepRemovals(): Promise<readonly string[]> {
    const [found, order, { answers }] = [
      this.made('found'),
      this.made('order'),
      this.made('present'),
    ];
    return keepRemovals(this.made('draft'), { found, order, answers, later: () => this.#later() });
  }

  async #keepWithdrawals(datacenter: string): Promise<void> {
    const [answers, { state }] = [this.#made.present?.answers ?? [], await this.#later()];
    this.#made.withdrawalNotes = await keepWithdrawals(
      this.made('draft'),
      datacenter,
      answers,
      state,
    );
  }

  #later(): Promise<LaterSearch> {
    const load = (later: FoundBackup) => this.#draftOf(later);
    this.#made.later ??= laterBackup(this.made('draft'), this.made('found'), load);
    return this.#made.later;
  }

  #draftOf(found: FoundBackup): Promise<Draft> {
    const spool = `${this.#request.folder}/restore.tmp`;
    return loadBackup(found, (archive) => openDraft(this.#world, archive, spool));
  }

  #successor(): federated.Successor {
    return {
      draft: this.made('draft'),
      order: this.made('order'),
      standing: this.made('standing'),
    };
  }
}

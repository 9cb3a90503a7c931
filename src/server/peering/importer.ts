/**
 * Stores what a peer sends. Every message is taken at once, so that two leaders never wait for each
 * other; of a resource that is still waiting, only the newest state is kept.
 */

import { textOf } from '../../base/errors/text.ts';
import { sameValue } from '../../base/same-value.ts';
import { dials, isLive, type Peering } from '../../model/peering.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { serviceDump } from '../../state/store/read/health.ts';
import { peeringByName, trustBundles } from '../../state/store/read/peering.ts';
import { nameKey } from '../../state/store/table.ts';
import { inTurns, type Steps } from '../../world/turns.ts';
import { type ImportTarget, importServices, listedKeys, removeUnlisted } from './import-writes.ts';
import { bundleViolation, readAddresses, readBundle, readList, readService } from './imported.ts';
import { LIMITS } from './limits.ts';
import { exhausted } from './link.ts';
import { encodeInstances, type Instance, RESOURCE, type Response, UPSERT } from './messages.ts';
import { writeBundle, writePeering } from './writes.ts';

const BATCH = { servicesMax: 512, bytesMax: 1024 * 1024 };
/** What a waiting response takes besides its content. */
const WAITING_BYTES_EACH = 2_048;
const PROBLEMS_MAX = 100;
const NO_BYTES = new Uint8Array(0);

export interface ImporterOptions extends ImportTarget {
  readonly stream: Parameters<typeof bundleViolation>[3];
  /** Resolves when all that was submitted to the log before has been applied. */
  readonly barrier: () => Promise<void>;
  /** Acknowledges a response, or refuses it with the reason. */
  readonly answer: (response: Response, refusal?: string) => void;
  /** Called when one of the public fields has changed. */
  readonly progressed: () => void;
  readonly failed: (error: unknown) => void;
}

interface Size {
  readonly instances: number;
  readonly bytes: number;
}

export class Importer {
  names: readonly string[] = [];
  /** Why resources were refused, by their IDs. */
  readonly problems = new Map<string, string>();
  readonly #options: ImporterOptions;
  /** In order of arrival: a list removes only what has come before it. */
  readonly #waiting = new Map<string, Response>();
  #waitingBytes = 0;
  /** Of the services that have instances. */
  readonly #sizes = new Map<string, Size>();
  #total: Size = { instances: 0, bytes: 0 };
  #isStarted = false;
  #isStoring = false;
  #refusedRoots: Response | undefined;

  constructor(options: ImporterOptions) {
    this.#options = options;
  }

  /** Throws a `GrpcError` if too much is waiting. */
  take(response: Response): void {
    const key = keyOf(response);
    const outdated = this.#waiting.get(key);
    if (outdated !== undefined) this.#options.answer(this.#leave(outdated));
    this.#waiting.set(key, response);
    this.#waitingBytes += weightOf(response);
    if (this.#waitingBytes > LIMITS.waitingBytes) {
      throw exhausted(`more than ${LIMITS.waitingBytes} bytes wait to be stored`);
    }
    if (this.#isStoring) return;
    this.#isStoring = true;
    this.#storeAll().catch(this.#options.failed);
  }

  /** Roots that another holder of the domain has not announced yet may be right a moment later. */
  tryRootsAgain(): void {
    const roots = this.#refusedRoots;
    if (roots !== undefined && !this.#waiting.has(keyOf(roots))) this.take({ ...roots, Nonce: '' });
  }

  #leave(response: Response): Response {
    this.#waiting.delete(keyOf(response));
    this.#waitingBytes -= weightOf(response);
    return response;
  }

  async #storeAll(): Promise<void> {
    const { barrier, clock, signal, progressed } = this.#options;
    if (!this.#isStarted) {
      // The stream before this one may have left commands in the log.
      await barrier();
      await inTurns(this.#measure(), clock, signal);
      this.#isStarted = true;
    }
    while (this.#waiting.size > 0) {
      signal.throwIfAborted();
      const batch = this.#nextBatch();
      const [first] = batch as [Response];
      if (first.ResourceURL === RESOURCE.service) await this.#storeServices(batch);
      else await this.#storeOther(first);
      progressed();
    }
    this.#isStoring = false;
  }

  /** Services that follow each other, or one resource of another type. */
  #nextBatch(): readonly Response[] {
    const batch: Response[] = [];
    let bytes = 0;
    for (const response of this.#waiting.values()) {
      const isService = response.ResourceURL === RESOURCE.service;
      if (!isService && batch.length > 0) break;
      batch.push(this.#leave(response));
      bytes += contentOf(response).length;
      if (!isService || batch.length >= BATCH.servicesMax || bytes >= BATCH.bytesMax) break;
    }
    return batch;
  }

  /** The limits count what earlier streams have brought, too. */
  *#measure(): Steps<void> {
    const { store, peer } = this.#options;
    for (const one of serviceDump(catalogReader(store.view(), peer)).result) {
      const key = nameKey(one.Service?.Service ?? '');
      const { instances = 0, bytes = 0 } = this.#sizes.get(key) ?? {};
      this.#resize(key, { instances: instances + 1, bytes: bytes + encodeInstances([one]).length });
      yield;
    }
  }

  #resize(key: string, size: Size): void {
    this.#total = this.#totalWith(key, size);
    if (size.instances === 0) this.#sizes.delete(key);
    else this.#sizes.set(key, size);
  }

  #totalWith(key: string, size: Size): Size {
    const { instances = 0, bytes = 0 } = this.#sizes.get(key) ?? {};
    return {
      instances: this.#total.instances - instances + size.instances,
      bytes: this.#total.bytes - bytes + size.bytes,
    };
  }

  /** Throws if the service would take the imports beyond a limit. */
  #admit(key: string, size: Size): void {
    const { instances, bytes } = this.#totalWith(key, size);
    const names = this.#sizes.size + (this.#sizes.has(key) ? 0 : 1);
    const beyond = [
      names > LIMITS.services && `${LIMITS.services} services`,
      instances > LIMITS.instances && `${LIMITS.instances} instances`,
      bytes > LIMITS.importBytes && `${LIMITS.importBytes} bytes`,
    ].find(Boolean);
    if (beyond && size.instances > 0) throw new Error(`a peer can export at most ${beyond}`);
    this.#resize(key, size);
  }

  /** A service that is refused loses its instances: their health would no longer be followed. */
  async #storeServices(batch: readonly Response[]): Promise<void> {
    const { peer, clock, signal } = this.#options;
    const services = new Map<string, readonly Instance[]>();
    const unread = new Map<string, string>();
    const admit = this.#admit.bind(this);
    function* readAll(): Steps<void> {
      for (const response of batch) {
        const key = nameKey(response.ResourceID);
        try {
          const content = upserted(response);
          const instances = yield* readService(peer, response.ResourceID, content);
          admit(key, { instances: instances.length, bytes: content.length });
          services.set(key, instances);
        } catch (error) {
          admit(key, { instances: 0, bytes: 0 });
          services.set(key, []);
          unread.set(key, textOf(error));
        }
      }
    }
    await inTurns(readAll(), clock, signal);
    const refused = await importServices(this.#options, services);
    for (const response of batch) {
      const key = nameKey(response.ResourceID);
      this.#settle(response, key, unread.get(key) ?? refused.get(key));
    }
  }

  async #storeOther(response: Response): Promise<void> {
    const name = response.ResourceURL.replace(/.*\./, '');
    const isRoots = response.ResourceURL === RESOURCE.roots;
    let write: () => Promise<void>;
    try {
      write = this.#writeFor(response.ResourceURL, upserted(response));
    } catch (error) {
      if (isRoots) this.#refusedRoots = response;
      this.#settle(response, name, textOf(error));
      return;
    }
    if (isRoots) this.#refusedRoots = undefined;
    await write();
    this.#settle(response, name, undefined);
  }

  /** Throws for a resource that is refused. */
  #writeFor(url: string, content: Uint8Array): () => Promise<void> {
    const { store, peer, stream } = this.#options;
    if (url === RESOURCE.list) return this.#storeList.bind(this, readList(content));
    const peering = peeringByName(store.view(), peer);
    if (peering === undefined || !isLive(peering)) throw new Error('the peering has ended');
    if (url === RESOURCE.addresses)
      return this.#storeAddresses.bind(this, peering, readAddresses(content));
    const bundle = readBundle(peer, content);
    const violation = bundleViolation(store.view(), peering, bundle, stream);
    if (violation !== null) throw new Error(violation);
    const stored = trustBundles(store.view()).result.find(({ PeerName }) => PeerName === peer);
    const isSame = sameValue({ ...stored, CreateIndex: 0, ModifyIndex: 0 }, bundle);
    return async () => (isSame ? undefined : writeBundle(this.#options, bundle));
  }

  async #storeList(names: readonly string[]): Promise<void> {
    const listed = listedKeys(names);
    const before = listedKeys(this.names);
    await removeUnlisted(this.#options, listed);
    for (const key of this.#sizes.keys()) {
      if (!listed.has(key)) this.#resize(key, { instances: 0, bytes: 0 });
    }
    for (const key of this.problems.keys()) {
      if (before.has(key) && !listed.has(key)) this.problems.delete(key);
    }
    this.names = names;
  }

  async #storeAddresses(peering: Peering, PeerServerAddresses: readonly string[]): Promise<void> {
    if (!dials(peering) || sameValue(peering.PeerServerAddresses, PeerServerAddresses)) return;
    await writePeering(this.#options, { ...peering, PeerServerAddresses });
  }

  #settle(response: Response, name: string, refusal: string | undefined): void {
    if (refusal === undefined) this.problems.delete(name);
    else if (this.problems.size < PROBLEMS_MAX) this.problems.set(name, refusal);
    this.#options.answer(response, refusal);
  }
}

function keyOf({ ResourceURL, ResourceID }: Response): string {
  return ResourceURL === RESOURCE.service ? ` ${nameKey(ResourceID)}` : ResourceURL;
}

function contentOf({ Resource }: Response): Uint8Array {
  return Resource?.Value ?? NO_BYTES;
}

function weightOf(response: Response): number {
  return contentOf(response).length + WAITING_BYTES_EACH;
}

function upserted(response: Response): Uint8Array {
  if (response.Operation !== UPSERT) throw new Error(`unsupported operation ${response.Operation}`);
  if (response.Resource?.TypeURL !== response.ResourceURL) {
    throw new Error('its content is missing, or of another type');
  }
  return contentOf(response);
}

/**
 * A service of the mesh as its proxy sees it: a certificate from the agents of its datacenter,
 * which it renews, and the roots that it trusts.
 */

import type { X509Certificate } from 'node:crypto';
import { signService, whenDue } from '../../../src/mesh/service-certificate.ts';
import { SharedReads } from '../../../src/mesh/watch/shared-reads.ts';
import { DCSpecificRequest } from '../../../src/model/blocks.ts';
import type { IndexedCARoots, IssuedCert } from '../../../src/model/ca/connect-ca.ts';
import { isSuperseded } from '../../../src/model/ca/signer.ts';
import type { RpcCaller } from '../../../src/rpc/method.ts';
import { CONNECT_CA_ROOTS } from '../../../src/rpc/methods/connect-ca.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import type { SeededRandom } from '../../../src/world/simulated/random.ts';
import type { Clock } from '../../../src/world/world.ts';
import {
  type Chain,
  leadsTo,
  readCertificates,
  readChain,
} from '../protocols/certificate-chain.ts';
import { pick } from './faults.ts';
import type { WholeFederation } from './federation.ts';
import type { Dc } from './plan.ts';

const RETRY_MS = 1_000;
const POLL_NS = 60e9;

export class MeshService {
  readonly name: string;
  readonly #dc: Dc;
  readonly #federation: WholeFederation;
  readonly #random: SeededRandom;
  readonly #clock: Clock;
  #certificate: IssuedCert | undefined;
  #chain: Chain | undefined;
  #roots: IndexedCARoots | undefined;
  #trusted: readonly X509Certificate[] = [];

  /** `clock` is that of a host that never crashes. */
  constructor(
    name: string,
    dc: Dc,
    federation: WholeFederation,
    { random, clock }: { readonly random: SeededRandom; readonly clock: Clock },
  ) {
    this.name = `${name} in ${dc}`;
    this.#dc = dc;
    this.#federation = federation;
    this.#random = random;
    this.#clock = clock;
    void this.#always((rpc, signal) => this.#followRoots(rpc, signal));
    void this.#always((rpc, signal) => this.#keepCertificate(name, rpc, signal));
  }

  get ready(): boolean {
    return this.#chain !== undefined && this.#trusted.length > 0;
  }

  /** The root of new certificates, as far as the service has received it. */
  get rootId(): string {
    return this.#roots?.ActiveRootID ?? '';
  }

  /** Whether its certificate was signed with the current key. */
  get isUpToDate(): boolean {
    const [roots, held] = [this.#roots, this.#certificate];
    return roots !== undefined && held !== undefined && !isSuperseded(held.CertPEM, roots);
  }

  /** Whether it accepts a TLS connection from the other service. */
  accepts(other: MeshService): boolean {
    const chain = other.#chain;
    return chain !== undefined && leadsTo(chain, this.#trusted, this.#clock.now());
  }

  /** Runs `part` with one server after the other, whenever the last one ended or `part` failed. */
  async #always(part: (rpc: RpcCaller, signal: AbortSignal) => Promise<void>): Promise<void> {
    for (;;) {
      const { atWork } = pick(this.#random, this.#federation.serversOf(this.#dc));
      if (atWork !== undefined) {
        const died = new Promise<void>((resolve) => {
          atWork.gone.addEventListener('abort', () => resolve(), { once: true });
        });
        const done = part(atWork.context.rpc, atWork.gone).catch(() => {
          // It continues with another server; a lasting failure shows in the certificate.
        });
        await Promise.race([done, died]);
      }
      await new Promise<void>((resolve) => {
        this.#clock.setTimeout(() => resolve(), RETRY_MS * this.#random.between(0.5, 1.5));
      });
    }
  }

  async #followRoots(rpc: RpcCaller, signal: AbortSignal): Promise<void> {
    for (let index = 0; !signal.aborted;) {
      const request = DCSpecificRequest.of({
        Datacenter: this.#dc,
        MinQueryIndex: index,
        MaxQueryTime: POLL_NS,
      });
      const roots = await rpc.call(CONNECT_CA_ROOTS, request, signal);
      index = roots.Index;
      this.#roots = roots;
      this.#trusted = (roots.Roots ?? []).flatMap(({ RootCert }) => readCertificates(RootCert));
    }
  }

  async #keepCertificate(name: string, rpc: RpcCaller, signal: AbortSignal): Promise<void> {
    const reads = new SharedReads(rpc, this.#clock, silentLog);
    const deps = { rpc, reads, datacenter: this.#dc, clock: this.#clock, random: this.#random };
    while (!signal.aborted) {
      if (this.#certificate !== undefined) await whenDue(deps, this.#certificate, signal);
      if (signal.aborted) return;
      const signed = await signService(deps, name, signal);
      this.#certificate = signed;
      this.#chain = readChain(signed.CertPEM);
    }
  }
}

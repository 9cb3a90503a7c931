/**
 * Gets and holds the certificate of one process of a laptop. Its key is made here, and is never written or
 * sent. The certificate's life is counted from the hub's word, so the date of the laptop plays no part.
 */

import * as z from 'zod/mini';
import { textOf } from '../../base/errors/text.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import type { LaptopWorld } from '../../federation/laptops/dial.ts';
import { PEOPLE_CALL_ALPN } from '../../federation/laptops/protocol.ts';
import { type HubSession, isSessionOver, readHubAnswer } from '../../federation/laptops/session.ts';
import { isSuperseded } from '../../model/ca/signer.ts';
import { createPersonRequest } from '../../model/people/request.ts';
import { api } from '../../wire/http/api.ts';
import { type CreatedKey, createKey } from '../../wire/tls/pki/keys.ts';
import { type Log, silentLog } from '../../world/log/log.ts';
import type { Network } from '../../world/world.ts';
import { ProxyAgentClient, type ProxyIdentity, UNREPORTED } from '../proxy/agent-client.ts';
import type { DialerOptions } from '../proxy/dialer.ts';
import { HubUpstream } from './upstream.ts';

/** A certificate with less life left is renewed before a call uses it. */
const MARGIN_MS = 5 * SECOND_MS;
/** Certificates of the mesh begin this long before they are made, so a clock may be so far behind. */
const CLOCK_SLACK_MS = MINUTE_MS;

const sessionAnswer = z.object({ URI: z.string(), Caller: z.string(), Datacenter: z.string() });
const certificateAnswer = z.object({
  CertPEM: z.string(),
  SerialNumber: z.string(),
  URI: z.string(),
  LeftMs: z.number(),
});
const rootsAnswer = z.object({
  ActiveRootID: z.string(),
  Roots: z.array(z.object({ ID: z.string(), SigningKeyID: z.string(), RootCert: z.string() })),
});

export interface PersonCertificate {
  /** As intentions name the person. */
  readonly caller: string;
  readonly identity: ProxyIdentity;
  readonly lifeMs: number;
  /** When it was asked for, by both clocks of the laptop. */
  readonly askedAt: { readonly wallMs: number; readonly monotonicMs: number };
}

export class LaptopCredentials {
  /** The hub, in the place of a sidecar's agent. */
  readonly agent: ProxyAgentClient;
  readonly #world: LaptopWorld;
  readonly #session: HubSession;
  readonly #log: Log;
  readonly #key: CreatedKey;
  #latest: PersonCertificate | undefined;
  #isClockWrong = false;

  constructor(world: LaptopWorld, session: HubSession, log: Log) {
    this.#world = world;
    this.#session = session;
    this.#log = log;
    this.#key = createKey(world.random);
    this.agent = new ProxyAgentClient({
      client: session.client,
      clock: world.clock,
      log: silentLog,
    });
  }

  get latest(): PersonCertificate | undefined {
    return this.#latest;
  }

  /** On some systems only the wall clock goes on during a sleep, so both clocks must agree. */
  get isFresh(): boolean {
    if (this.#latest === undefined) return false;
    const { askedAt, lifeMs } = this.#latest;
    const { clock } = this.#world;
    const ages = [clock.now() - askedAt.wallMs, clock.monotonic() - askedAt.monotonicMs];
    return ages.every((ageMs) => Math.abs(ageMs) < Math.max(lifeMs - MARGIN_MS, SECOND_MS));
  }

  /** What makes a sidecar's dialer call through the hub's public port. */
  get dialing(): Pick<DialerOptions, 'world' | 'agent' | 'createUpstream'> & {
    world: LaptopWorld;
  } {
    const { agent } = this;
    const { network, clock } = this.#world;
    const { dialer } = this.#session;
    const listGateways = () => dialer.gateways.map((address) => splitHostPort(address));
    const connectTcp: Network['connectTcp'] = (gateway) =>
      dialer.openAt(gateway, PEOPLE_CALL_ALPN, this.#latest?.identity.leaf);
    return {
      agent,
      world: { ...this.#world, network: { ...network, connectTcp } },
      createUpstream: (settings) => new HubUpstream({ agent, clock, listGateways }, settings),
    };
  }

  /** Resolves with `undefined` if the session is over, and rejects if the hub has not decided. */
  async renew(signal?: AbortSignal): Promise<PersonCertificate | undefined> {
    try {
      const certificate = await this.#fetch();
      if (!signal?.aborted) this.#latest = certificate;
      return certificate;
    } catch (error) {
      if (!isSessionOver(error)) throw error;
      return (await this.#session.takeLaterLogin()) ? this.renew(signal) : undefined;
    }
  }

  /** False also if the hub does not answer. */
  isOver(): Promise<boolean> {
    return this.agent.send('GET /v1/people/session', {}).then(() => false, isSessionOver);
  }

  /** Follows the session at the hub, until the returned function is called. */
  watch(listener: { doubted(): void; failed(): void }): () => void {
    const failed = (_path: string, error: unknown): void =>
      isSessionOver(error) ? listener.doubted() : listener.failed();
    const path = api('GET /v1/people/session', { stale: true });
    return this.agent.watch(path, { read: () => {}, failed }, (body) => {
      // The identity changes with the person's groups.
      if (sessionAnswer.parse(body).URI !== this.#latest?.identity.own?.uri) listener.doubted();
    });
  }

  /**
   * Follows the roots of the mesh, until the returned function is called. A rotation drops the old root
   * long before a certificate would be renewed anyway. `watch` reports the failures of the connection.
   */
  watchRoots(listener: { changed(identity: ProxyIdentity): void; superseded(): void }): () => void {
    const path = api('GET /v1/connect/ca/roots', { stale: true });
    return this.agent.watch(path, UNREPORTED, (body) => {
      if (this.#latest === undefined) return;
      const roots = rootsAnswer.parse(body);
      const rootsPem = roots.Roots.map(({ RootCert }) => RootCert);
      const identity = { ...this.#latest.identity, rootsPem };
      this.#latest = { ...this.#latest, identity };
      listener.changed(identity);
      if (isSuperseded(identity.leaf.certPem, roots)) listener.superseded();
    });
  }

  async #fetch(): Promise<PersonCertificate> {
    const { clock } = this.#world;
    const askedAt = { wallMs: clock.now(), monotonicMs: clock.monotonic() };
    const [{ Caller, Datacenter, signed }, roots] = await Promise.all([
      this.#sign(),
      this.agent.send('GET /v1/connect/ca/roots', { stale: true }),
      this.#learnHub(),
    ]);
    const identity: ProxyIdentity = {
      leaf: { certPem: signed.CertPEM, keyPem: this.#key.pem },
      own: { uri: signed.URI, serialNumber: signed.SerialNumber, isOfPeer: false },
      rootsPem: rootsAnswer.parse(roots).Roots.map(({ RootCert }) => RootCert),
      datacenter: Datacenter,
    };
    return { caller: Caller, identity, lifeMs: signed.LeftMs, askedAt };
  }

  async #sign() {
    const { agent } = this;
    const readSession = () => agent.send('GET /v1/people/session', { stale: true });
    const session = sessionAnswer.parse(await readSession());
    const CSR = createPersonRequest(this.#key, session.URI);
    const signed = await agent
      .send('POST /v1/people/certificate', {}, { CSR })
      .catch(async (cause: unknown) => {
        if (!isSessionOver(cause)) throw cause;
        // A leader with a wrong clock refuses sessions that go on. The server at the public port checks its own.
        await readSession();
        throw new Error(`the leader has signed no certificate: ${textOf(cause)}`, { cause });
      });
    return { ...session, signed: certificateAnswer.parse(signed) };
  }

  async #learnHub(): Promise<void> {
    const answer = await this.agent.send('GET /v1/internal/people/hub', { stale: true });
    const { hub, nowMs } = readHubAnswer(this.#session.dialer.hub, answer);
    const behindMs = nowMs - this.#world.clock.now();
    if (behindMs > CLOCK_SLACK_MS && !this.#isClockWrong) {
      const minutes = Math.round(behindMs / MINUTE_MS);
      this.#log.warn(
        `The clock of this laptop is ${minutes} min behind that of ${hub.datacenter}. Correct it, or calls to services with a newer certificate fail.`,
      );
    }
    this.#isClockWrong = behindMs > CLOCK_SLACK_MS;
    await this.#session.learn(hub).catch((error: unknown) => {
      this.#log.warn(`The new CA or addresses of the hub were not stored: ${textOf(error)}`);
    });
  }
}

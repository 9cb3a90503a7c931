/**
 * The built-in sidecar's client for the HTTP API of its local agent. Through it, the sidecar gets
 * its settings and certificates, has callers authorized, and registers itself.
 */

import * as z from 'zod/mini';
import { sameValue } from '../../base/same-value.ts';
import { AgentOutages } from '../../federation/gateway/agent-outages.ts';
import { readIdentity } from '../../model/ca/identity.ts';
import type { PeerRoots } from '../../model/peering/peering.ts';
import type { Party } from '../../model/withdrawals/bars.ts';
import { AgentHttp, type Outages } from '../../wire/http/agent-client.ts';
import { api } from '../../wire/http/api.ts';
import { type HttpClient, UnexpectedStatusError } from '../../wire/http/client.ts';
import type { Log } from '../../world/log/log.ts';
import { limitedWarnings } from '../../world/log/repeats.ts';
import type { Clock, TlsIdentity } from '../../world/world.ts';
import type { ProxyRegistration } from './registration.ts';
import { type ProxySettings, parseProxySettings } from './settings.ts';

/** The certificate of the service, and the roots that sign those of other services. */
export interface ProxyIdentity {
  readonly leaf: TlsIdentity;
  /** The same certificate, as withdrawals name it. */
  readonly own?: Party;
  readonly rootsPem: readonly string[];
  /** The roots of the cluster peers to which the service is exported. */
  readonly peers?: readonly PeerRoots[];
  /**
   * The local datacenter, taken from the certificate, because the token of a service may not ask
   * the agent for it.
   */
  readonly datacenter: string;
}

export interface Decision {
  readonly Authorized: boolean;
  readonly Reason: string;
}

export interface ProxyAgentOptions {
  readonly client: Pick<HttpClient, 'expectOk'>;
  readonly clock: Clock;
  readonly log: Log;
}

const leafAnswer = z.object({
  CertPEM: z.string(),
  PrivateKeyPEM: z.string(),
  ServiceURI: z.string(),
  SerialNumber: z.string(),
});
const rootsAnswer = z.object({ Roots: z.array(z.object({ RootCert: z.string() })) });
export const peerRootsAnswer = z.array(
  z.object({ PeerName: z.string(), TrustDomain: z.string(), RootPEMs: z.array(z.string()) }),
);
const decisionAnswer = z.object({ Authorized: z.boolean(), Reason: z.string() });

const TOO_MANY_REQUESTS = 429;
export const UNREPORTED: Outages = { read: () => {}, failed: () => {} };

/**
 * Whether the agent has refused a request. That needs a change by the operator, whereas other
 * failures end by themselves.
 */
export function isRefusal(error: unknown): error is UnexpectedStatusError {
  return (
    error instanceof UnexpectedStatusError &&
    error.status < 500 &&
    error.status !== TOO_MANY_REQUESTS
  );
}

function outagesOf(log: Log, clock: Clock): Outages {
  const outages = new AgentOutages(log);
  const warn = limitedWarnings(log, clock);
  return {
    read: (path) => outages.read(path),
    failed: (path, error) => {
      if (isRefusal(error)) {
        const reason = error.message;
        warn('the agent refuses a request', path, { path, reason });
      } else outages.failed(path, error);
    },
  };
}

type OwnLeaf = Pick<ProxyIdentity, 'leaf' | 'own' | 'datacenter'>;

function readLeaf(body: unknown): OwnLeaf {
  const { CertPEM, PrivateKeyPEM, ServiceURI: uri, SerialNumber } = leafAnswer.parse(body);
  return {
    leaf: { certPem: CertPEM, keyPem: PrivateKeyPEM },
    own: { uri, serialNumber: SerialNumber, isOfPeer: false },
    datacenter: readIdentity(uri)?.datacenter ?? '',
  };
}

/** Each watch reports at once and after every change, until the returned function is called. */
export class ProxyAgentClient extends AgentHttp {
  readonly #outages: Outages;

  constructor(options: ProxyAgentOptions) {
    super(options.client, options.clock);
    this.#outages = outagesOf(options.log, options.clock);
  }

  watchSettings(proxyId: string, changed: (settings: ProxySettings) => void): () => void {
    return this.watch(api('GET /v1/agent/service/{id}', { id: proxyId }), this.#outages, (body) =>
      changed(parseProxySettings(body)),
    );
  }

  watchIdentity(service: string, changed: (identity: ProxyIdentity) => void): () => void {
    let leaf: OwnLeaf | undefined;
    let rootsPem: readonly string[] | undefined;
    // Absent until a peer is known, so that an empty list says that the last one has gone.
    let peers: readonly PeerRoots[] | undefined;
    const report = (): void => {
      if (leaf !== undefined && rootsPem !== undefined)
        changed({ ...leaf, rootsPem, ...(peers && { peers }) });
    };
    const ends = [
      // A failure of this watch is ignored: agents of Consul do not serve it, and the other reads
      // report an outage.
      this.watch(
        api('GET /v1/internal/peering/roots', { service, stale: true }),
        UNREPORTED,
        (body) => {
          const present = peerRootsAnswer.parse(body);
          if (sameValue(peers ?? [], present)) return;
          peers = present;
          report();
        },
      ),
      this.watch(api('GET /v1/agent/connect/ca/roots'), this.#outages, (body) => {
        rootsPem = rootsAnswer.parse(body).Roots.map(({ RootCert }) => RootCert);
        report();
      }),
      this.watch(
        api('GET /v1/agent/connect/ca/leaf/{service}', { service }),
        this.#outages,
        (body) => {
          leaf = readLeaf(body);
          report();
        },
      ),
    ];
    return () => {
      for (const end of ends) end();
    };
  }

  /** Reads the service's certificate and the roots once, without watching them. */
  async identity(service: string): Promise<ProxyIdentity> {
    const leaf = readLeaf(await this.send('GET /v1/agent/connect/ca/leaf/{service}', { service }));
    const { Roots } = rootsAnswer.parse(await this.send('GET /v1/agent/connect/ca/roots', {}));
    return { ...leaf, rootsPem: Roots.map(({ RootCert }) => RootCert) };
  }

  /** Whether the owner of a certificate may connect to `service`. */
  async authorize(
    service: string,
    uri: string,
    serialNumber: string,
    peer = '',
  ): Promise<Decision> {
    const question = { Target: service, ClientCertURI: uri, ClientCertSerial: serialNumber };
    const body = await this.send(
      'POST /v1/agent/connect/authorize',
      { 'source-peer': peer },
      question,
    );
    return decisionAnswer.parse(body);
  }

  /** Passes the check of a registration; false if the proxy must be registered again. */
  async keepAlive({ Check: { CheckID: id } }: ProxyRegistration): Promise<boolean> {
    try {
      await this.send('PUT /v1/agent/check/pass/{id}', { id });
      return true;
    } catch (error) {
      // Usually the agent has lost its data, and does not have the check. If it refuses the request
      // for another reason, the new registration fails too, and the reason is logged.
      if (error instanceof UnexpectedStatusError) return false;
      throw error;
    }
  }
}

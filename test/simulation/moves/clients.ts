/** Clients that write global objects and get certificates while the federation changes. */

import type { X509Certificate } from 'node:crypto';
import { createAgentRequest } from '../../../src/agent/certificate.ts';
import { CASignRequest } from '../../../src/model/ca/connect-ca.ts';
import { CONNECT_CA_SIGN } from '../../../src/rpc/methods/connect-ca.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { leadsTo, readCertificates, readChain } from '../../support/protocols/certificate-chain.ts';
import type { MoveScene, Name } from './scene.ts';

const KINDS = ['entry', 'policy', 'token'] as const;

export class Writers {
  /** By name: the path of each object whose creation was acknowledged, and that nobody deletes. */
  readonly kept = new Map<string, string>();
  /** Names whose deletion was acknowledged. */
  readonly deleted = new Set<string>();
  readonly failures: string[] = [];
  longestMs = 0;
  readonly #scene: MoveScene;
  #count = 0;

  constructor(scene: MoveScene) {
    this.#scene = scene;
  }

  /** Creates an object, or deletes one. Resolves with whether that was acknowledged. */
  async write(
    at: Name,
    only?: 'create' | 'delete',
    kind = this.#scene.pick(KINDS),
  ): Promise<boolean> {
    const old = [...this.kept].findLast(([name]) => name.startsWith(kind));
    if (
      old !== undefined &&
      (only ?? this.#scene.pick(['create', 'create', 'delete'])) === 'delete'
    ) {
      this.kept.delete(old[0]);
      if ((await this.#send(at, 'DELETE', old[1])) !== undefined) this.deleted.add(old[0]);
      return this.deleted.has(old[0]);
    }
    this.#count += 1;
    const Name = `${kind}-${this.#count}`;
    if (kind === 'entry') {
      const done = await this.#send(at, 'PUT', '/v1/config', { Kind: 'service-defaults', Name });
      if (done !== undefined) this.kept.set(Name, `/v1/config/service-defaults/${Name}`);
      return done !== undefined;
    }
    const body = kind === 'policy' ? { Name } : { Description: Name };
    const text = await this.#send(at, 'PUT', `/v1/acl/${kind}`, body);
    if (text === undefined) return false;
    const { ID, AccessorID } = JSON.parse(text) as { ID?: string; AccessorID?: string };
    this.kept.set(Name, `/v1/acl/${kind}/${AccessorID ?? ID}`);
    return true;
  }

  async #send(at: Name, method: string, path: string, body?: object): Promise<string | undefined> {
    const { simulation } = this.#scene;
    const beganMs = simulation.nowMs;
    const { status, text } = await this.#scene.send(at, method, path, body);
    this.longestMs = Math.max(this.longestMs, simulation.nowMs - beganMs);
    if (status === 200) return text;
    this.failures.push(`${method} ${path} in ${at}: ${text}`);
    return undefined;
  }
}

/** The names of the writers' objects in the store of a datacenter, sorted. */
export async function objectsOf(scene: MoveScene, at: Name): Promise<readonly string[]> {
  const names: string[] = [];
  for (const path of ['config/service-defaults', 'acl/policies', 'acl/tokens']) {
    type Row = { readonly Name?: string; readonly Description: string };
    let rows: readonly Row[] = [];
    await scene.sites[at].until(path, async () => {
      const { status, text } = await scene.ask(at, 'GET', `/v1/${path}?consistent`);
      if (status === 200) rows = JSON.parse(text) as readonly Row[];
      return status === 200;
    });
    names.push(...rows.map((row) => row.Name ?? row.Description));
  }
  return names.filter((name) => /^(entry|policy|token)-\d+$/.test(name)).sort();
}

export class Services {
  /** Certificates that a peer would refuse. */
  readonly refused: string[] = [];
  readonly failures: string[] = [];
  readonly #scene: MoveScene;
  readonly #request: string;
  /** The roots that a proxy of each datacenter has got last. */
  readonly #trusted = new Map<Name, readonly X509Certificate[]>();

  constructor(scene: MoveScene) {
    this.#scene = scene;
    const names = { datacenter: 'any', node: 'one', dnsNames: [], ipAddresses: [] };
    this.#request = createAgentRequest(names, scene.simulation.random).requestPem;
  }

  async fetchRoots(at: Name): Promise<void> {
    const { status, text } = await this.#scene.send(at, 'GET', '/v1/connect/ca/roots?stale');
    if (status !== 200) return;
    const { Roots } = JSON.parse(text) as { readonly Roots: readonly { RootCert: string }[] };
    const roots = Roots.flatMap(({ RootCert }) => readCertificates(RootCert));
    if (roots.length > 0) this.#trusted.set(at, roots);
  }

  /** A new certificate of `from` is checked by the roots that each of `peers` has fetched last. */
  async call(from: Name, peers: readonly Name[]): Promise<void> {
    const { sites, clock } = this.#scene;
    if (!sites[from].isRunning) return;
    const request = CASignRequest.of({ Datacenter: from, CSR: this.#request, Token: ROOT });
    const signing = sites[from].agent.context.rpc.call(CONNECT_CA_SIGN, request).catch(String);
    const leaf = await this.#scene.limited(signing, 'no answer');
    if (typeof leaf === 'string') {
      this.failures.push(`${from}: ${leaf}`);
      return;
    }
    const chain = readChain(leaf.CertPEM);
    const refusing = peers.filter(
      (to) => !leadsTo(chain, this.#trusted.get(to) ?? [], clock.now()),
    );
    this.refused.push(...refusing.map((to) => `${to} refuses ${from}`));
  }
}

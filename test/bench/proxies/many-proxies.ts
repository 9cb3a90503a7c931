/** Many proxies, each with its own connection and stream to the agent (xDS, delta). */

import { Client, type ClientDuplexStream, credentials } from '@grpc/grpc-js';
import { typeOf } from '../../../src/mesh/xds/codec.ts';
import { CLUSTER_TYPE, ENDPOINT_TYPE, LISTENER_TYPE } from '../../../src/mesh/xds/envoy.ts';

const METHOD = '/envoy.service.discovery.v3.AggregatedDiscoveryService/DeltaAggregatedResources';
const REQUEST = typeOf('envoy.service.discovery.v3.DeltaDiscoveryRequest');
const RESPONSE = typeOf('envoy.service.discovery.v3.DeltaDiscoveryResponse');
/** Node metadata of an Envoy; Consul rejects unknown versions. */
const ENVOY = {
  userAgentName: 'envoy',
  userAgentBuildVersion: { version: { majorNumber: 1, minorNumber: 26 } },
};

interface Response {
  readonly typeUrl: string;
  readonly nonce: string;
  readonly resources: readonly { readonly name: string }[];
}

type Stream = ClientDuplexStream<object, Response>;

export class ManyProxies {
  readonly #clients: Client[] = [];
  /** Proxies that have received endpoints since the last call of `next`. */
  readonly #told = new Set<string>();
  #wanted = 0;
  #complete: (() => void) | undefined;
  readonly #failures = new Set<string>();

  /** Resolves when all have endpoints. */
  async connect(at: string, ids: readonly string[], limitMs: number): Promise<void> {
    const all = this.next(ids.length, limitMs);
    for (const id of ids) {
      const options = { 'grpc.use_local_subchannel_pool': 1 };
      const client = new Client(at, credentials.createInsecure(), options);
      this.#clients.push(client);
      this.#follow(id, client);
    }
    await all;
  }

  /** Resolves when this many proxies have received new endpoints. */
  next(count: number, limitMs: number): Promise<void> {
    this.#told.clear();
    this.#wanted = count;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        const why = [...this.#failures].join(', ');
        reject(
          new Error(`${this.#told.size} of ${count} have endpoints after ${limitMs} ms ${why}`),
        );
      }, limitMs);
      this.#complete = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  #follow(id: string, client: Client): void {
    const stream: Stream = client.makeBidiStreamRequest(
      METHOD,
      (request: object) => Buffer.from(REQUEST.encode(REQUEST.fromObject(request)).finish()),
      (bytes) => RESPONSE.decode(bytes) as unknown as Response,
    );
    let asked = false;
    stream.on('data', ({ typeUrl, nonce, resources }: Response) => {
      stream.write({ typeUrl, responseNonce: nonce });
      if (typeUrl === CLUSTER_TYPE && !asked) {
        asked = true;
        const upstreams = resources
          .map(({ name }) => name)
          .filter((name) => name.includes('.internal.'));
        stream.write({ typeUrl: ENDPOINT_TYPE, resourceNamesSubscribe: upstreams });
        stream.write({ typeUrl: LISTENER_TYPE });
      }
      if (typeUrl === ENDPOINT_TYPE && resources.length > 0) this.#heard(id);
    });
    stream.on('error', (error) => this.#failures.add(error.message));
    stream.write({ node: { id, cluster: 'web', ...ENVOY }, typeUrl: CLUSTER_TYPE });
  }

  #heard(id: string): void {
    this.#told.add(id);
    if (this.#told.size === this.#wanted) this.#complete?.();
  }
}

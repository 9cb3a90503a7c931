/** Random config entries for a few services. */

import { drawOf, nextState } from '../../../src/world/mulberry32.ts';
import type { Entry, Json } from './servers.ts';

export const SERVICES = ['web', 'api', 'db', 'shop', 'pay'];
export const KINDS = [
  'service-router',
  'service-splitter',
  'service-resolver',
  'service-defaults',
  'service-intentions',
];

/** Those of a release of Consul. */
export type Fields = 'of 1.9' | 'of 1.16';

/** Writes realistic entries, most of which are consistent with each other. */
export class Writer {
  readonly #fields: Fields;
  #state: number;

  constructor(seed: number, fields: Fields) {
    this.#state = seed;
    this.#fields = fields;
  }

  /** One of these sets of later fields, or none. */
  #later(...sets: readonly Entry[]): Entry {
    return this.#fields === 'of 1.9' ? {} : this.#of({}, ...sets);
  }

  #headers(): Entry {
    const changes = (): Entry => {
      const [name, value] = [this.#of('x-a', 'x-b'), this.#of('1', '2', '3')];
      return { Add: { [name]: value }, Set: { [name]: value }, Remove: [`${name}${value}`] };
    };
    if (this.#fields === 'of 1.9') return {};
    return this.#later(
      { RequestHeaders: changes(), ResponseHeaders: changes() },
      { RequestHeaders: {}, ResponseHeaders: changes() },
    );
  }

  #random(): number {
    this.#state = nextState(this.#state);
    return drawOf(this.#state) / 2 ** 32;
  }

  #of<T>(...items: readonly T[]): T {
    return items[Math.floor(this.#random() * items.length)] as T;
  }

  next(): { readonly kind: string; readonly name: string; readonly entry: Entry | null } {
    const kind = this.#of('service-resolver', ...KINDS);
    const name = this.#of(...SERVICES);
    if (this.#random() < 0.25) return { kind, name, entry: null };
    return { kind, name, entry: { Kind: kind, Name: name, ...this.#fieldsOf(kind) } };
  }

  #fieldsOf(kind: string): Entry {
    if (kind === 'service-defaults') return this.#defaults();
    if (kind === 'service-intentions') {
      const Permissions = [{ Action: 'allow', HTTP: { PathPrefix: '/' } }];
      return { Sources: [{ Name: '*', ...this.#of<Entry>({ Permissions }, { Action: 'deny' }) }] };
    }
    if (kind === 'service-router') return { Routes: [this.#route(), this.#route()] };
    if (kind === 'service-resolver') return { ...this.#resolver(), ...this.#laterResolver() };
    const shares = this.#of([100], [50, 50], [75, 25], [20, 50, 30]);
    return { Splits: shares.map((Weight) => ({ Weight, ...this.#service(), ...this.#headers() })) };
  }

  #service(): Entry {
    return { Service: this.#of('', ...SERVICES), ServiceSubset: this.#of('', '', '', 'v1') };
  }

  #defaults(): Entry {
    const Protocol = this.#of('http', 'http', 'http', 'HTTP', 'tcp', 'grpc');
    const ExternalSNI = this.#of('', '', '', '', '', 'outside.example');
    return {
      Protocol,
      ExternalSNI,
      MeshGateway: { Mode: this.#of('', 'local', 'remote') },
      ...this.#later(
        { Mode: 'direct', MutualTLSMode: 'strict', Meta: { team: 'shop' } },
        { MutualTLSMode: 'permissive' },
        { TransparentProxy: { DialedDirectly: true } },
        {},
      ),
    };
  }

  #route(): Entry {
    const path = this.#of<Entry>({ PathPrefix: '/a' }, { PathExact: '/b' }, { PathRegex: '.*' });
    const HTTP = {
      ...path,
      Methods: this.#of<readonly string[]>([], ['get', 'PUT']),
      // This draw keeps the entries of each seed the same.
      ...this.#later({}),
    };
    const more = this.#of<Entry>(
      {},
      { NumRetries: 3, RequestTimeout: '90s' },
      { PrefixRewrite: '/' },
    );
    const later = {
      ...this.#headers(),
      ...this.#later(
        { IdleTimeout: '10m', RetryOn: ['reset', '5xx'] },
        { RequestTimeout: '-1s', Partition: 'default' },
      ),
    };
    return {
      Match: { HTTP },
      Destination: this.#of<Json>(null, { ...this.#service(), ...more, ...later }),
    };
  }

  #laterResolver(): Entry {
    if (this.#fields === 'of 1.9') return {};
    const target = (): Entry => ({ ...this.#service(), Datacenter: this.#of('', 'dc1', 'dc2') });
    return this.#later(
      { RequestTimeout: '2m' },
      { Failover: { '*': { Targets: [target(), target()] } } },
    );
  }

  #resolver(): Entry {
    const Subsets: Entry = { v1: { Filter: 'Service.Meta.v == 1' }, v2: { OnlyPassing: true } };
    const dc = this.#of('', 'dc1', 'dc2');
    return this.#of<() => Entry>(
      () => ({ Subsets }),
      () => ({ Subsets, DefaultSubset: this.#of('v1', 'v2'), ConnectTimeout: '3s' }),
      () => ({ Redirect: { ...this.#service(), Datacenter: dc } }),
      () => ({ Subsets, Failover: { '*': { Datacenters: ['dc3', 'dc2', 'dc1'] } } }),
      () => ({ Subsets, Failover: { v1: { ...this.#service() }, '*': { Service: 'db' } } }),
      () => ({ LoadBalancer: { Policy: this.#of('maglev', 'random', 'least_request') } }),
    )();
  }
}

/**
 * The reads of a proxy that has no agent. Each pod has a token of its own, so a server reads its
 * store once for all of them, and each gets the part that its token may see.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { textOf } from '../../base/errors/text.ts';
import type { QueryMeta, QueryOptions } from '../../model/blocks.ts';
import type { RpcCaller, RpcMethod } from '../../rpc/method.ts';
import { HEALTH_SERVICE_NODES } from '../../rpc/methods/health.ts';
import { INTERNAL_INTENTION_UPSTREAMS, INTERNAL_SERVICE_DUMP } from '../../rpc/methods/internal.ts';
import { type NeedsSettings, NOTHING } from '../../rpc/needs.ts';
import type { WholeReads } from '../../server/endpoints/whole-reads.ts';
import type { StoreSource } from '../../state/store/store.ts';
import type { Log } from '../../world/log/log.ts';
import { atOnce, type Steps } from '../../world/turns.ts';
import type { Clock } from '../../world/world.ts';
import { type OverLink, SharedReads } from './shared-reads.ts';

/** What the proxies of one server have in common. */
export interface CommonReads {
  readonly datacenter: string;
  readonly store: StoreSource;
  readonly clock: Clock;
  readonly log: Log;
  readonly serves: WholeReads['serves'];
  /** Unfiltered answers of this server. */
  readonly whole: SharedReads;
  /** Calls without a token. */
  readonly anonymous: SharedReads;
}

export interface Reader {
  /** Makes calls with the token. */
  readonly rpc: RpcCaller;
  readonly may: Authorizer;
  /** Such a token is not sent to other datacenters. */
  readonly isLocal: boolean;
  /** For the log. */
  readonly proxy: string;
}

/** Lists whose rows need rights to nodes and services only. Service identities may read them all. */
const OF_CATALOG: ReadonlySet<unknown> = new Set([
  HEALTH_SERVICE_NODES,
  INTERNAL_SERVICE_DUMP,
  INTERNAL_INTENTION_UPSTREAMS,
]);

/** Proxies read no keys. */
const SETTINGS: NeedsSettings = { keyListPolicy: true };

/** Tokens with the same rights get the same object, and so share what is derived from it. */
const SHOWN = new WeakMap<object, WeakMap<Authorizer, unknown>>();

/** The rights are fixed: when they change, the reads must be started again with a new object. */
export class FilteredReads extends SharedReads {
  readonly #common: CommonReads;
  readonly #reader: Reader;
  readonly #seesCatalog: boolean;

  constructor(common: CommonReads, reader: Reader) {
    super(reader.rpc, common.clock, common.log);
    this.#common = common;
    this.#reader = reader;
    this.#seesCatalog = reader.may.allows('service:read-all') && reader.may.allows('node:read-all');
  }

  override followWithLink<Request extends QueryOptions, Reply extends QueryMeta>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    changed: (state: OverLink<Reply>) => void,
  ): () => void {
    const { datacenter, whole, anonymous, serves, log } = this.#common;
    const { Datacenter = '' } = request as { readonly Datacenter?: string };
    const isRemote = Datacenter !== '' && Datacenter !== datacenter;
    if ((method.needs as unknown) === NOTHING || (isRemote && this.#reader.isLocal)) {
      return anonymous.followWithLink(method, request, changed);
    }
    if (isRemote || !serves(method)) return super.followWithLink(method, request, changed);
    let logged = '';
    return whole.followWithLink(method, request, ({ answer, isCutOff }) => {
      if (answer === undefined) return;
      const shown = this.#shown(method, request, answer);
      if (typeof shown !== 'string') changed({ answer: shown, isCutOff });
      else if (shown !== logged) {
        logged = shown;
        const fields = { proxy: this.#reader.proxy, question: method.name, reason: shown };
        log.warn('the token of a proxy may not read a part of its configuration', fields);
      }
    });
  }

  /** The part that the token may see, or why it may see nothing. */
  #shown<Request, Reply extends object>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    answer: Reply,
  ): Reply | string {
    const { needs } = method;
    const { may } = this.#reader;
    const lacked = needs.rights?.(request, SETTINGS)?.find((one) => !may.allows(one[0], one[1]));
    if (lacked !== undefined) return `it lacks ${lacked.join(' on ')}`;
    try {
      const stored = this.#common.store.view();
      if (needs.permits?.(request, may, stored) === false) return 'permission denied';
      if (needs.refused?.(request, may, stored)) return 'permission denied';
      if (needs.shown === undefined || (this.#seesCatalog && OF_CATALOG.has(method))) return answer;
      const known = SHOWN.get(answer) ?? new WeakMap<Authorizer, unknown>();
      if (!known.has(may)) {
        const part = needs.shown(answer, may, request);
        SHOWN.set(answer, known.set(may, 'next' in part ? atOnce(part as Steps<Reply>) : part));
      }
      return known.get(may) as Reply;
    } catch (error) {
      return textOf(error);
    }
  }
}

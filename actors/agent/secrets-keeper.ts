/**
 * Fetches a node's secrets from its servers for the `secrets-keeper` chart, and adopts them in a
 * safe order: first the certificate and the trusted CAs, then the gossip keys, then the tokens.
 * `node-directory` writes the files.
 */

import { fromPromise } from 'xstate';
import {
  type Progress,
  type Round,
  secretsKeeperMachine,
} from '../../machines/agent/secrets-keeper.ts';
import type { Question } from '../../machines/messages.ts';
import type { Post, Routed } from '../../machines/routes.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { Concealed } from '../../src/base/concealed.ts';
import { textOf, toError } from '../../src/base/errors/text.ts';
import { checkedJson } from '../../src/base/json/checked.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { joinHostPort, splitHostPort } from '../../src/base/text/host-port.ts';
import { MINUTE_MS, NS_PER_MS, SECOND_MS } from '../../src/base/time.ts';
import type { ManagedNode, NodeRecord } from '../../src/federation/joining/node-folder.ts';
import { digestOf } from '../../src/federation/members/digest.ts';
import { decryptWith } from '../../src/federation/members/proof.ts';
import { adoptTokens, type TokenDeps } from '../../src/federation/secrets/adopting.ts';
import { Delivery } from '../../src/federation/secrets/delivery.ts';
import { ACLTokenGetRequest } from '../../src/model/acl/rpc.ts';
import { serverOfMember } from '../../src/model/cluster/consul-tags.ts';
import { type FetchReply, FetchRequest } from '../../src/model/federation/rotation.ts';
import { callInsecure } from '../../src/rpc/client/insecure.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { ACL_TOKEN_READ } from '../../src/rpc/methods/acl.ts';
import { SECRETS_FETCH, SECRETS_RECOVER } from '../../src/rpc/methods/secrets.ts';
import { aliveIn, ownRing, takesPart } from '../../src/server/secrets/keeping.ts';
import type { Log } from '../../src/world/log/log.ts';
import { child } from '../assembly/child.ts';
import { type AgentBase, STORE_LIMIT } from '../assembly/foundation.ts';
import { filesOf } from '../assembly/pools.ts';
import { saveRequest } from './agent-files.ts';

const WAIT_MS = MINUTE_MS;
/** The leader records a change by `mobius keyring` within this time. Keys that differ longer are replaced. */
const OWN_RING_MS = 15 * SECOND_MS;
const POOL_TIMEOUT_MS = 10 * SECOND_MS;

/** Secrets have arrived, but this node could not use them. Other actors report unreachable servers. */
class AdoptionError extends Error {}

export function secretsKeeperSpec(base: AgentBase, node: ManagedNode, rpc: RpcCaller): ChildSpec {
  const log = base.log.child('secrets-keeper');
  const round = (progress: Progress) => new FetchRound(base, node, rpc, log, progress);
  const logic = secretsKeeperMachine.provide({
    actors: {
      readServers: fromPromise(async () => {
        const servers = aliveIn(base.views.lan).filter((member) => serverOfMember(member) !== null);
        const isServer = node.record.role === 'server';
        return {
          areKnown: isServer ? base.raft()?.leader !== undefined : servers.length > 0,
          takePart: servers.every(takesPart),
        };
      }),
      follow: fromPromise(({ input, signal }) => round(input).follow(signal)),
      recover: fromPromise(({ input, signal }) =>
        round(input.progress).recover(input.callers, signal),
      ),
    },
    actions: {
      announceFailure: (_, { error }) =>
        log[error instanceof AdoptionError ? 'error' : 'debug']('secrets were not updated', {
          error,
        }),
    },
  });
  return child('secrets-keeper', logic);
}

/** One attempt to fetch and adopt the secrets. The chart keeps its progress for the next one. */
class FetchRound {
  readonly #base: AgentBase;
  readonly #node: ManagedNode;
  readonly #rpc: RpcCaller;
  readonly #log: Log;
  readonly #post: Post<'secrets-keeper'>;
  #stamp: Progress['stamp'];
  #ownRing: Progress['ownRing'];

  constructor(base: AgentBase, node: ManagedNode, rpc: RpcCaller, log: Log, progress: Progress) {
    this.#base = base;
    this.#node = node;
    this.#rpc = rpc;
    this.#log = log;
    this.#post = base.bus.postFor('secrets-keeper');
    this.#stamp = progress.stamp;
    this.#ownRing = progress.ownRing;
  }

  follow(signal: AbortSignal): Promise<Round> {
    return this.#outcomeOf(this.#follow(signal));
  }

  recover(callers: readonly string[], signal: AbortSignal): Promise<Round> {
    return this.#outcomeOf(this.#recover(this.#serversWith(callers), signal));
  }

  async #outcomeOf(fetching: Promise<void>): Promise<Round> {
    const error = await fetching.then(() => null, toError);
    return { progress: { stamp: this.#stamp, ownRing: this.#ownRing }, error };
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const request = FetchRequest.of({
      Node: this.#node.record.node,
      Have: this.#stamp?.value ?? '',
      MinQueryIndex: 1,
      MaxQueryTime: (this.#ownRing === null ? WAIT_MS : OWN_RING_MS) * NS_PER_MS,
    });
    await this.#adopt(await this.#rpc.call(SECRETS_FETCH, request, signal));
  }

  /** The RPC addresses of the servers that the node has known, and then those of the `callers`. */
  #serversWith(callers: readonly string[]): readonly string[] {
    const { servers, serverPorts } = this.#node.record;
    const usualPort = this.#base.plan.ports.server;
    const known =
      serverPorts ?? servers.map((at) => joinHostPort(splitHostPort(at).host, usualPort));
    // Gossip would tell the port of a new server. It is probably that of the former ones.
    const ports = new Set([usualPort, ...known.map((at) => splitHostPort(at).port)]);
    const guessed = callers.flatMap((host) => [...ports].map((port) => joinHostPort(host, port)));
    return [...new Set([...known, ...guessed])];
  }

  /**
   * Asks all servers at once, since those that are gone take long to fail. Their answers are
   * adopted one at a time as they arrive, until one of them comes from a leader.
   */
  async #recover(known: readonly string[], signal: AbortSignal): Promise<void> {
    const { clusterWorld, tls } = this.#base;
    const { datacenter, node } = this.#node.record;
    const ask = async (server: string): Promise<FetchReply> => {
      const { host: address, port } = splitHostPort(server);
      const deps = { ...clusterWorld, tls, datacenter };
      return callInsecure(
        deps,
        { address, port },
        SECRETS_RECOVER,
        FetchRequest.of({ Node: node }),
      );
    };
    const open = new Map(
      known.map((server) => {
        const reply = ask(server);
        const ended = () => ({ server, reply });
        return [server, reply.then(ended, ended)] as const;
      }),
    );
    const errors: unknown[] = [];
    while (open.size > 0) {
      const { server, reply } = await Promise.race(open.values());
      open.delete(server);
      signal.throwIfAborted();
      try {
        if ((await this.#adopt(await reply)) !== '') return;
        errors[known.indexOf(server)] = new Error(`${server} has no leader`);
      } catch (error) {
        errors[known.indexOf(server)] = error;
      }
    }
    throw (
      errors.find((error) => error instanceof AdoptionError) ??
      errors[0] ??
      new Error('no other server is known')
    );
  }

  /** Resolves with the stamp of the delivery, if there is one. */
  async #adopt({ Encrypted }: FetchReply): Promise<string | undefined> {
    try {
      const json = Encrypted?.length && decryptWith(await this.#node.files.read('key'), Encrypted);
      const delivery = json
        ? checkedJson(Delivery, json.toString('utf8'), 'the secrets')
        : undefined;
      if (delivery) await this.#storeDelivery(delivery);
      await this.#keepRing();
      if (delivery === undefined) return undefined;
      await this.#adoptTokens(delivery);
      this.#stamp = new Concealed(delivery.stamp);
      return delivery.stamp;
    } catch (cause) {
      throw new AdoptionError(textOf(cause), { cause });
    }
  }

  #store(change: Question<Routed<'secrets-keeper', 'node-directory'>>): Promise<boolean> {
    return this.#post.ask('node-directory', change, STORE_LIMIT);
  }

  /** A delivery whose certificate is not in use must not be confirmed, or the old CA would be retired. */
  async #storeDelivery(delivery: Delivery): Promise<void> {
    if (await this.#store({ type: 'delivery.store', delivery: new Concealed(delivery) })) return;
    throw new Error('a reload has replaced the certificate meanwhile, so they are fetched again');
  }

  #storeRecord(changes: Partial<NodeRecord>): Promise<boolean> {
    return this.#store({ type: 'record.store', changes: new Concealed(changes) });
  }

  #adoptTokens(delivery: Delivery): Promise<void> {
    const { datacenter: Datacenter } = this.#node.record;
    const deps: TokenDeps = {
      node: this.#node,
      tokens: this.#base.tokens,
      log: this.#log,
      readToken: async (TokenID) => {
        const request = ACLTokenGetRequest.of({ Datacenter, TokenID, TokenIDType: 'secret' });
        return (await this.#rpc.call(ACL_TOKEN_READ, request)).Token;
      },
      storeRecord: (changes) => this.#storeRecord(changes),
      storeToken: (file, secret) =>
        this.#store({ type: 'token.store', file, secret: new Concealed(secret) }),
    };
    return adoptTokens(deps, delivery);
  }

  /** Makes the node's gossip keys those of the federation, unless its own may be the newer ones. */
  async #keepRing(): Promise<void> {
    const { gossip } = this.#node.secrets.facts;
    if (gossip === undefined) return;
    const own = ownRing(this.#base).join();
    if (own !== gossip.keys.join()) {
      if (this.#mayBeAhead(digestOf(`${own} ${gossip.version}`))) return;
      await this.#setRing(gossip.keys);
    }
    this.#ownRing = null;
    const ring = { version: gossip.version, keys: gossip.keys };
    if (sameValue(ring, this.#node.secrets.ring)) return;
    await this.#store({ type: 'ring.store', ring: new Concealed(ring) });
  }

  /** Whether the node's keys may be newer than the federation's, as after `mobius keyring`. */
  #mayBeAhead(difference: string): boolean {
    const { facts, ring } = this.#node.secrets;
    const isOfRotation =
      facts.gossip?.seenBy === undefined && ring?.version !== facts.gossip?.version;
    const isUntouched = ring?.keys.join() === ownRing(this.#base).join();
    // After a restore on a new host, the federation's keys may still be those of the backup.
    const isStranger =
      ring === undefined && !facts.gossip?.keys.includes(ownRing(this.#base)[0] ?? '');
    if ((isOfRotation && !isStranger) || isUntouched) return false;
    const nowMs = this.#base.world.clock.monotonic();
    if (this.#ownRing?.difference !== difference) this.#ownRing = { difference, sinceMs: nowMs };
    return nowMs - this.#ownRing.sinceMs < OWN_RING_MS;
  }

  /** Writes the key files before it tells the pools, because keys that it confirms must survive a crash. */
  async #setRing(texts: readonly string[]): Promise<void> {
    const { plan, views } = this.#base;
    const post = this.#post;
    const keys = texts.map((text) => Buffer.from(text, 'base64'));
    const wasCutOff = !texts.includes(ownRing(this.#base)[0] ?? '');
    const hasWan = plan.role === 'server' && views.wanKeys.length > 0;
    const limit = { timeoutMs: POOL_TIMEOUT_MS };
    // The LAN pool comes last, because its keys tell the next round whether anything is left to do.
    for (const pool of hasWan
      ? (['gossip.wan', 'gossip.lan'] as const)
      : (['gossip.lan'] as const)) {
      const path = filesOf(this.#base, pool === 'gossip.lan' ? 'local' : 'remote').keyRing;
      if (path !== null)
        await post.ask(...saveRequest({ kind: 'gossip keys', path, ring: { keys } }));
      await post.ask(pool, { type: 'keys.set', keys }, limit);
    }
    await this.#storeRecord({ gossipKey: texts[0] ?? '' });
    this.#log.info('the gossip keys have changed', { keys: keys.length });
    const addresses = this.#node.record.servers;
    if (!wasCutOff || addresses.length === 0) return;
    // The node could not gossip with its old key. `retry-join` would join again too, but later.
    const join = { type: 'members.join', addresses, oldEvents: 'ignore' } as const;
    post.ask('gossip.lan', join, limit).catch(() => {});
  }
}

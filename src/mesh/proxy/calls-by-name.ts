/**
 * Turns the names that the clients of a port of `reach -all` ask for into calls of a sidecar. A name is an
 * upstream that is made at its first call, and forgotten when others need its room. Nothing is read or
 * sent for a name while nobody calls it.
 */

import * as z from 'zod/mini';
import { textOf } from '../../base/errors/text.ts';
import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import type { Callable } from '../../model/catalog/callable.ts';
import { namesPeople } from '../../model/people/names.ts';
import type { AgentHttp } from '../../wire/http/agent-client.ts';
import { api } from '../../wire/http/api.ts';
import { RecentReads } from '../../wire/http/recent-reads.ts';
import { Cache } from '../../world/cache.ts';
import type { Clock } from '../../world/world.ts';
import {
  type CalledName,
  type DialedCall,
  type NamedCalls,
  nameText,
  type Refusal,
} from './front/names.ts';
import { type UpstreamSettings, withCalledService } from './settings.ts';

/** An upstream with its chain, instances, gateways and roots. */
const UPSTREAM_BYTES = 16 * 1024;
const BY_NAME = new Intl.Collator('en', { numeric: true });

const callablesAnswer = z.object({
  Services: z.array(
    z.object({
      Service: z.string(),
      Place: z.string(),
      IsAllowed: z.boolean(),
      IsUdp: z.boolean(),
    }),
  ),
  Silent: z.array(z.string()),
});

export interface CallsByNameDeps {
  readonly agent: Pick<AgentHttp, 'lookUp'>;
  readonly clock: Clock;
  readonly caller: string;
  readonly datacenter: string;
  /** The settings of the port, which each name inherits. */
  readonly port: UpstreamSettings;
  dial(upstream: UpstreamSettings, use: 'tunnel' | 'request'): Promise<DialedCall>;
  /** Called for a service that exists, so that a mistyped name is no problem of the status. */
  unreached(upstream: UpstreamSettings, error: unknown): void;
}

export class CallsByName implements NamedCalls {
  readonly caller: string;
  readonly #deps: CallsByNameDeps;
  readonly #upstreams = new Cache<string, UpstreamSettings>('upstreams');
  readonly #reads: RecentReads;
  #datacenters: ReadonlySet<string>;
  /** The last list. Its part stands in for a datacenter that does not answer. */
  #listed: readonly Callable[] = [];
  /** The errors of dials. The sidecar has counted all others itself. */
  readonly #uncounted = new WeakSet<object>();

  constructor(deps: CallsByNameDeps) {
    this.#deps = deps;
    this.caller = deps.caller;
    this.#datacenters = new Set([deps.datacenter]);
    this.#reads = new RecentReads(deps.clock);
    this.#reads.follow({
      ask: async () =>
        z.array(z.string()).parse(await deps.agent.lookUp(api('GET /v1/catalog/datacenters'))),
      answered: (names) => {
        this.#datacenters = new Set([deps.datacenter, ...names]);
      },
      // The last list stays. The reads of the call fail for the same cause, and name it.
      failed: () => {},
    });
  }

  async dial(name: CalledName, use: 'tunnel' | 'request'): Promise<DialedCall> {
    await this.#reads.refresh();
    const upstream = this.#upstreamOf(name);
    try {
      return await this.#deps.dial(upstream, use);
    } catch (error) {
      if (error instanceof Error) this.#uncounted.add(error);
      throw error;
    }
  }

  async explain(name: CalledName, error: unknown): Promise<Refusal> {
    const { service, place } = name;
    const [caller, called] = [this.caller, nameText(name)];
    // Without that answer, the error of the call is all that is known.
    const known = await this.#ask({ service, in: place }).catch(() => undefined);
    const isAnswered = known !== undefined && known.Silent.length === 0;
    if (isAnswered && known.Services.length === 0) {
      this.#upstreams.delete(this.#keyOf(name));
      if (this.#isPerson)
        return { kind: 'unknown', text: `There is no service ${called} that ${caller} may call.` };
      const where = place === '' ? 'No datacenter has' : `${place} is no known place, or offers`;
      return {
        kind: 'unknown',
        text: `${where} ${place === '' ? 'a' : 'no'} service ${service} for calls from ${this.#deps.datacenter}.`,
      };
    }
    if (error instanceof Error && this.#uncounted.delete(error)) {
      this.#deps.unreached(this.#upstreamOf(name), error);
    }
    if (isAnswered && !known.Services.some(({ IsAllowed }) => IsAllowed)) {
      return { kind: 'denied', text: `No intention lets ${caller} call ${called}.` };
    }
    if (isAnswered && known.Services.every(({ IsUdp }) => IsUdp)) {
      const reach = inSentence(
        mobius('reach', this.#isPerson ? {} : { as: caller }, called, blank('PORT/udp')),
      );
      return {
        kind: 'unknown',
        text: `${called} is a service of UDP, and needs a port of its own: ${reach}.`,
      };
    }
    const command = inSentence(mobius('troubleshoot call', { as: caller }, called));
    // That command walks a call from the host of an agent, which a laptop is not.
    const next = this.#isPerson
      ? ` If that lasts, tell the operator of ${this.#deps.datacenter}.`
      : ` To find the cause, run ${command}.`;
    return {
      kind: 'unreachable',
      text: `The call from ${caller} to ${called} has failed: ${textOf(error)}.${next}`,
    };
  }

  async list(): ReturnType<NamedCalls['list']> {
    const { Services, Silent: silent } = await this.#ask({});
    this.#listed = [
      ...Services.filter(({ IsAllowed, IsUdp }) => IsAllowed && !IsUdp),
      ...this.#listed.filter(({ Place }) => silent.includes(Place)),
    ].sort((a, b) => BY_NAME.compare(a.Place, b.Place) || BY_NAME.compare(a.Service, b.Service));
    return { services: this.#listed, silent };
  }

  /** A person is named by the session, and learns nothing of the services that are not allowed. */
  get #isPerson(): boolean {
    return namesPeople(this.caller);
  }

  async #ask(which: { readonly service?: string; readonly in?: string }) {
    const path = this.#isPerson
      ? api('GET /v1/people/callable', which)
      : api('GET /v1/internal/connect/callable', { as: this.caller, ...which });
    const { Services, Silent } = callablesAnswer.parse(await this.#deps.agent.lookUp(path));
    // A name without a place leads to a datacenter, and never to a site or a peer.
    const isReached = ({ Place }: Callable) => which.in !== '' || this.#datacenters.has(Place);
    return { Services: Services.filter(isReached), Silent };
  }

  #isPeer({ place }: CalledName): boolean {
    return place !== '' && !this.#datacenters.has(place);
  }

  #keyOf(name: CalledName): string {
    return `${nameText(name)} ${this.#isPeer(name)}`;
  }

  /** The dialer keeps what it has read for as long as these settings exist. */
  #upstreamOf(name: CalledName): UpstreamSettings {
    const key = this.#keyOf(name);
    const known = this.#upstreams.get(key);
    if (known !== undefined) return known;
    const called = { Service: name.service, Datacenter: name.place, IsPeer: this.#isPeer(name) };
    const upstream = withCalledService(this.#deps.port, called);
    this.#upstreams.set(key, upstream, UPSTREAM_BYTES);
    return upstream;
  }
}

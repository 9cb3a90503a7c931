/**
 * Runs the sidecars of `expose` and `reach`, in the child process for sidecars. `own-sidecars` in
 * the agent says which, and answers their requests to the agent's API.
 */

import { type Actor, type AnyActorRef, createActor, fromCallback } from 'xstate';
import type { connectProxyMachine } from '../../machines/mesh/connect-proxy.ts';
import type { Message } from '../../machines/messages.ts';
import type { WantedSidecar } from '../../machines/routes/sidecars.ts';
import type { Post } from '../../machines/routes.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { SidecarState } from '../../src/mesh/own/registrations.ts';
import { ProxyAgentClient } from '../../src/mesh/proxy/agent-client.ts';
import type { HttpAnswer, HttpRequest } from '../../src/wire/http/client.ts';
import { createWindowBudget, type WindowBudget } from '../../src/wire/tunnel/window-budget.ts';
import type { JoinCores } from '../../src/world/join-types.ts';
import { dialedLocally } from '../../src/world/local-dials.ts';
import { soon } from '../../src/world/microtask.ts';
import { trafficCores } from '../../src/world/traffic-cores.ts';
import type { Network } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { mayOutliveParent } from '../ended-parent.ts';
import { askAgent, type CallMessages } from '../processes/api-calls.ts';
import type { ChildDeps } from '../processes/kinds.ts';
import { tell } from '../tell.ts';
import { createConnectProxyActor } from './connect-proxy.ts';

type Wanted = Message<'sidecars.wanted'>;
/** XState reports the end of each sidecar to this actor. */
type SidecarEnd =
  | { readonly type: 'xstate.done.actor.*' }
  | { readonly type: 'xstate.error.actor.*'; readonly error: unknown };

interface Running {
  readonly actor: Actor<typeof connectProxyMachine>;
  state: SidecarState;
}

export function sidecarRunnerSpecs(deps: ChildDeps): readonly ChildSpec[] {
  const logic = fromCallback<Wanted | SidecarEnd>(({ receive, self }) => {
    const runner = new SidecarRunner(deps, self);
    receive((event) => {
      // The supervisor starts this actor again, and the bus then repeats which sidecars are wanted.
      if ('error' in event) throw event.error;
      if (event.type !== 'sidecars.wanted') return;
      // Each sidecar has logic of its own, which XState does not let a running step build.
      soon(() => {
        if (self.getSnapshot().status === 'active') runner.reconcile(event);
      });
    });
    return () => runner.reconcile({ sidecars: [], localDials: [] });
  });
  return [child('sidecar-runner', logic)];
}

class SidecarRunner {
  readonly #deps: ChildDeps;
  readonly #parent: AnyActorRef;
  readonly #post: Post<'sidecar-runner'>;
  readonly #cores: JoinCores;
  readonly #windows: WindowBudget;
  readonly #running = new Map<string, Running>();
  #lastCall = 0;

  constructor(deps: ChildDeps, parent: AnyActorRef) {
    this.#deps = deps;
    this.#parent = parent;
    this.#cores = trafficCores(deps.world, deps.log.child('sidecar'));
    this.#windows = createWindowBudget(deps.world.hostCores?.().memoryBytes);
    this.#post = deps.bus.postFor('sidecar-runner');
  }

  reconcile({ sidecars, localDials }: Omit<Wanted, 'type'>): void {
    const keys = new Set(sidecars.map(({ key }) => key));
    for (const [key, { actor }] of this.#running) {
      if (keys.has(key)) continue;
      this.#running.delete(key);
      tell(actor, { type: 'shutdown' });
    }
    const { network } = this.#deps.world;
    const connectTcp: Network['connectTcp'] = (to) =>
      network.connectTcp(dialedLocally(localDials, to));
    for (const sidecar of sidecars) {
      const known = this.#running.get(sidecar.key);
      if (known === undefined) this.#start(sidecar, { ...network, connectTcp });
      // The agent's actor may have been restarted, and then knows no state.
      else this.#report(sidecar.key, known.state);
    }
  }

  #start({ key, id, source, isEarly }: WantedSidecar, network: Network): void {
    const { world, bus } = this.#deps;
    const log = this.#deps.log.child('sidecar').child(id);
    const client = { expectOk: (request: HttpRequest) => this.#ask(key, request) };
    const logic = createConnectProxyActor({
      world: { ...world, network },
      log,
      agent: new ProxyAgentClient({ client, clock: world.clock, log }),
      source,
      post: bus.postFor('connect-proxy'),
      cores: this.#cores,
      windows: this.#windows,
      isEarly,
      key,
    });
    const actor = createActor(logic, { id: `connect-proxy ${id}`, parent: this.#parent });
    const running: Running = { actor, state: 'no certificate' };
    this.#running.set(key, running);
    const enter = (state: SidecarState): void => {
      if (running.state !== state) this.#report(key, state);
      running.state = state;
    };
    actor.subscribe((snapshot) => {
      if (snapshot.matches({ running: { configured: 'open' } })) enter('listening');
      if (snapshot.matches({ running: { configured: 'incomplete' } })) enter('port in use');
      if (snapshot.matches({ running: { configured: 'withdrawn' } })) enter('no certificate');
    });
    mayOutliveParent(actor);
    actor.start();
  }

  #report(key: string, state: SidecarState): void {
    this.#post.send('own-sidecars', { type: 'sidecar.changed', key, state });
  }

  #ask(key: string, request: HttpRequest): Promise<HttpAnswer> {
    const post = this.#post;
    const messages: CallMessages = {
      ask: (call, limit) => post.ask('own-sidecars', { type: 'sidecar.ask', key, ...call }, limit),
      cancel: (call) => post.send('own-sidecars', { type: 'sidecar.cancel', call }),
    };
    return askAgent(messages, ++this.#lastCall, request);
  }
}

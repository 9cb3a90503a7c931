/** Hands questions about calls to the agents that wait at this server, and collects their answers. */

import { SECOND_MS } from '../../base/time.ts';
import {
  type AskedQuestion,
  CallList,
  type CallQuestion,
  type NodeCalls,
} from '../../model/calls/records.ts';
import { RpcError } from '../../rpc/errors.ts';
import { pauseUnless } from '../../world/pause.ts';
import { anySignal, WaitController } from '../../world/signals.ts';
import type { Clock } from '../../world/world.ts';

/** Below the five seconds for which a read in all datacenters waits. */
const ANSWER_MS = 3.5 * SECOND_MS;
/** An agent asks again at once, so it is still expected for this long after its request has returned. */
const RETURN_MS = 2 * SECOND_MS;
const OPEN_QUESTIONS_MAX = 32;

interface Agent {
  /** The questions that it has not got yet. */
  unasked: AskedQuestion[];
  wake: (() => void) | undefined;
  expectedUntilMs: number;
  /** That of its latest request. */
  token: string;
}

interface OpenQuestion {
  readonly asked: AskedQuestion;
  readonly awaited: Set<string>;
  readonly answers: NodeCalls[];
  readonly complete: AbortController;
}

export class CallQuestions {
  readonly #clock: Clock;
  readonly #server: string;
  readonly #agents = new Map<string, Agent>();
  readonly #open = new Map<number, OpenQuestion>();
  #lastId = 0;

  constructor(clock: Clock, server: string) {
    this.#clock = clock;
    this.#server = server;
  }

  /** Resolves when there are questions for this node, and with none after `waitMs`. */
  async await(
    node: string,
    token: string,
    waitMs: number,
    left: AbortSignal,
  ): Promise<readonly AskedQuestion[]> {
    const agent = this.#agents.get(node) ?? {
      unasked: [],
      wake: undefined,
      expectedUntilMs: 0,
      token,
    };
    this.#agents.set(node, agent);
    // After a rotation, the request that has waited with the former token has delivered nothing.
    if (agent.token !== token) {
      agent.token = token;
      agent.unasked = [...this.#open.values()].flatMap(({ asked, awaited }) =>
        awaited.has(node) ? asked : [],
      );
    }
    if (agent.unasked.length === 0) {
      const woken = new WaitController();
      const wake = (): void => woken.abort();
      agent.wake = wake;
      await pauseUnless(anySignal(left, woken.signal), this.#clock, waitMs);
      // A request from before a restart of the agent leaves the questions to its successor.
      if (agent.wake !== wake) return [];
      agent.wake = undefined;
    }
    agent.expectedUntilMs = this.#clock.monotonic() + RETURN_MS;
    if (left.aborted) this.#agents.delete(node);
    return agent.unasked.splice(0);
  }

  /** An answer that comes late, or was not asked for, is dropped. */
  take(id: number, answer: NodeCalls): void {
    const question = this.#open.get(id);
    if (!question?.awaited.delete(answer.Node)) return;
    question.answers.push(withNode(answer));
    if (question.awaited.size === 0) question.complete.abort();
  }

  async ask(Question: CallQuestion): Promise<readonly NodeCalls[]> {
    if (this.#open.size >= OPEN_QUESTIONS_MAX) {
      throw new RpcError(`${OPEN_QUESTIONS_MAX} questions about calls are open. Try again later`);
    }
    for (const [node, { wake, expectedUntilMs }] of this.#agents) {
      if (!wake && expectedUntilMs < this.#clock.monotonic()) this.#agents.delete(node);
    }
    if (this.#agents.size === 0) return [];
    const ID = ++this.#lastId;
    const awaited = new Set(this.#agents.keys());
    const asked = { Server: this.#server, ID, Question };
    const question: OpenQuestion = { asked, awaited, answers: [], complete: new WaitController() };
    this.#open.set(ID, question);
    for (const agent of this.#agents.values()) {
      agent.unasked.push(asked);
      agent.wake?.();
    }
    await pauseUnless(question.complete.signal, this.#clock, ANSWER_MS);
    this.#open.delete(ID);
    const late = { List: CallList.zero(), Error: 'it has not answered in time' };
    return [...question.answers, ...Array.from(awaited, (Node) => ({ Node, ...late }))];
  }
}

/** An agent speaks only for itself. */
function withNode({ Node, List, Error: error }: NodeCalls): NodeCalls {
  const own = <One>(all: readonly One[]) => all.map((one) => ({ ...one, Node }));
  const stamped = { ...List, Records: own(List.Records), Begins: own(List.Begins), Missing: [] };
  return { Node, List: stamped, Error: error };
}

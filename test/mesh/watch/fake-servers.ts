/** Servers with responses set by the test, and blocking queries that wait for a change. */

import type { RpcCaller, RpcMethod } from '../../../src/rpc/method.ts';
import { PEERING_TRUST_BUNDLES } from '../../../src/rpc/methods/peering.ts';

type AnswerOf = (request: never) => object | undefined;

export class FakeServers implements RpcCaller {
  /** Names of the methods that were called without an index, in order. */
  readonly asked: string[] = [];
  readonly #answers = new Map<string, { answer: AnswerOf; index: number }>();
  #waiting: (() => void)[] = [];
  #index = 0;

  constructor() {
    this.set(PEERING_TRUST_BUNDLES, () => ({}));
  }

  /** `undefined` never answers. */
  set<Request, Reply>(
    { name }: RpcMethod<Request, Reply>,
    answer: (request: Request) => Partial<Reply> | undefined,
  ): void {
    this.#index += 1;
    this.#answers.set(name, { answer: answer as AnswerOf, index: this.#index });
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const wake of waiting) wake();
  }

  async call<Request, Reply>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    signal?: AbortSignal,
  ): Promise<Reply> {
    const { MinQueryIndex = 0 } = request as { readonly MinQueryIndex?: number };
    if (MinQueryIndex === 0) this.asked.push(method.name);
    for (;;) {
      const known = this.#answers.get(method.name);
      const answer = known?.answer(request as never);
      if (known !== undefined && answer !== undefined && known.index > MinQueryIndex) {
        return { ...method.reply.zero(), ...answer, Index: known.index };
      }
      await new Promise<void>((resolve, reject) => {
        this.#waiting.push(resolve);
        signal?.addEventListener('abort', () => reject(signal.reason));
      });
    }
  }
}

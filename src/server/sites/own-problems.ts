/**
 * Finds the critical problems of `mobius status` at a site, for its report to the hub. The hub knows
 * neither the nodes of a site nor the services that it does not export, and would show it as well.
 */

import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import type { Problem } from '../../model/federation/overview.ts';
import { OPERATOR_OVERVIEW } from '../../rpc/methods/overview.ts';
import { consumersOf } from '../../state/store/read/exports.ts';
import type { EndDeps } from './end.ts';

/** The hub shows a report until the next one, so a service that is only starting must not be in it. */
const LASTING_MS = 20 * SECOND_MS;
/** The hub keeps no more. */
const PROBLEMS_MAX = 3;

type Found = Pick<Problem, 'Key' | 'Cause'>;

export class OwnProblems {
  readonly #deps: EndDeps;
  readonly #hub: string;
  /** By key: when the problem was first found, on the monotonic clock. */
  #firstMs: ReadonlyMap<string, number> = new Map();

  constructor(deps: EndDeps, hub: string) {
    this.#deps = deps;
    this.#hub = hub;
  }

  /** The causes of the problems that earlier calls have found too. Never rejects. */
  async lasting(signal: AbortSignal): Promise<readonly string[]> {
    const found = await this.#find(signal).catch((error: unknown): readonly Found[] => [
      { Key: '', Cause: `Its nodes and services could not be checked: ${textOf(error)}` },
    ]);
    const nowMs = this.#deps.clock.monotonic();
    this.#firstMs = new Map(found.map(({ Key }) => [Key, this.#firstMs.get(Key) ?? nowMs]));
    return found
      .filter(({ Key }) => nowMs - (this.#firstMs.get(Key) ?? nowMs) >= LASTING_MS)
      .slice(0, PROBLEMS_MAX)
      .map(({ Cause }) => Cause);
  }

  async #find(signal: AbortSignal): Promise<readonly Found[]> {
    const { forwarder, store, datacenter: Datacenter, diagnosisToken } = this.#deps;
    const request = DCSpecificRequest.of({ Datacenter, Token: diagnosisToken(), AllowStale: true });
    const { Status } = await forwarder.call(OPERATOR_OVERVIEW, request, signal);
    const isSeenByHub = ({ Kind, Subject }: Problem): boolean =>
      Kind === 'service.failing' && consumersOf(store.view(), Subject).has(this.#hub);
    return Status.Problems.filter((one) => one.Health === 'critical' && !isSeenByHub(one));
  }
}

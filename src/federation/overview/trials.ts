/**
 * Finds the faults that nothing has run into yet: a path that drops large packets or new connections,
 * and a replication token that lacks a rule. While somebody asks for the status, the server runs
 * `federation explain` for each of its links, one after the other. That sends some 200 kB each time,
 * so the pauses between trials that find nothing grow.
 *
 * Only a federation that was set up by hand is tried. There a typing error in a policy is likely,
 * while the spokes of `mobius start` are often many, and pay for each byte.
 */

import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import { ExplainRequest, type Explanation } from '../../model/federation/federation-explain.ts';
import type { Problem } from '../../model/federation/overview.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { FEDERATION_EXPLAIN_OWN } from '../../rpc/methods/federation-explain.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import { aclPoliciesTable, aclRolesTable } from '../../state/store/tables.ts';
import { timeText } from '../links/faults.ts';
import { hasTrait } from '../problems/table.ts';
import { FEW_PEERS } from '../status/gather.ts';
import type { StatusSources } from '../status/server-report.ts';
import type { Tried } from './causes.ts';
import { keyOf } from './problems.ts';

const PAUSE_MS = { min: 10 * SECOND_MS, max: 5 * MINUTE_MS };

interface Trial {
  /** When it ended, on the monotonic clock. */
  readonly atMs: number;
  readonly pauseMs: number;
  /** The index of the policies and roles at its start. */
  readonly aclIndex: number;
  readonly found: Problem | undefined;
}

type Sources = Pick<StatusSources, 'datacenter' | 'clock' | 'links' | 'store' | 'renews'>;

export class LinkTrials {
  readonly #sources: Sources;
  readonly #rpc: RpcCaller;
  /** The latest trial of each link. */
  readonly #trials = new Map<string, Trial>();
  #running: Promise<void> | undefined;

  constructor(sources: Sources, rpc: RpcCaller) {
    this.#sources = sources;
    this.#rpc = rpc;
  }

  /** Starts the trials that are due. Resolves when they have ended; `undefined` if there are none. */
  run(): Promise<void> | undefined {
    const { links, renews } = this.#sources;
    if (this.#running || renews || links().size >= FEW_PEERS) return this.#running;
    for (const name of this.#trials.keys()) if (!links().has(name)) this.#trials.delete(name);
    const due = [...links().keys()].filter((name) => this.#isDue(name));
    if (due.length === 0) return undefined;
    this.#running = this.#tryAll(due).finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  /** What the trials of the links that are up have found. */
  problems(): readonly Tried[] {
    const { datacenter, links } = this.#sources;
    return [...this.#trials].flatMap(([name, { found }]) =>
      found && links().get(name)?.state === 'up'
        ? { problem: found, ends: [datacenter, name] }
        : [],
    );
  }

  #isDue(name: string): boolean {
    const { links, clock } = this.#sources;
    if (links().get(name)?.state !== 'up') return false;
    const last = this.#trials.get(name);
    if (last === undefined) return true;
    const pauseMs = last.aclIndex === this.#aclIndex() ? last.pauseMs : PAUSE_MS.min;
    return clock.monotonic() >= last.atMs + pauseMs;
  }

  #aclIndex(): number {
    return maxIndex(this.#sources.store.view(), aclPoliciesTable.name, aclRolesTable.name);
  }

  async #tryAll(names: readonly string[]): Promise<void> {
    const { clock } = this.#sources;
    for (const name of names) {
      const [last, aclIndex] = [this.#trials.get(name), this.#aclIndex()];
      // If the server is busy with other explanations, the last result stays.
      const found = await this.#faultTo(name, last?.found).catch(() => last?.found);
      const atMs = clock.monotonic();
      const isRoutine = last && !found && !last.found && atMs - last.atMs < 2 * PAUSE_MS.max;
      const pauseMs = isRoutine ? Math.min(2 * last.pauseMs, PAUSE_MS.max) : PAUSE_MS.min;
      this.#trials.set(name, { atMs, pauseMs, aclIndex, found });
    }
  }

  async #faultTo(To: string, known: Problem | undefined): Promise<Problem | undefined> {
    const { datacenter: From, clock } = this.#sources;
    const explain = () => this.#rpc.call(FEDERATION_EXPLAIN_OWN, ExplainRequest.of({ From, To }));
    const first = await explain();
    // The servers notice all other faults by themselves.
    if (!hasTrait(first.id, 'latent')) return undefined;
    if (first.id === known?.Kind) return problemFrom(first, known.Since);
    // One late answer of a busy host is no fault.
    const isSure = first.id === 'token.rules' || (await explain()).id === first.id;
    return isSure ? problemFrom(first, timeText(clock.now())) : undefined;
  }
}

function problemFrom(found: Explanation, Since: string): Problem {
  const { id: Kind, datacenter: Site, cause: Cause, remedy: Remedy, remedyParts } = found;
  return {
    ...{ Key: keyOf(Kind, Site), Kind, Health: 'warning', Site, Subject: '', Since, Cause },
    ...{
      Remedy,
      RemedyParts: remedyParts,
      Fields: { datacenter: [Site] },
      Acceptable: true,
      AcceptedAt: '',
      Alike: null,
      Digest: '',
    },
  };
}

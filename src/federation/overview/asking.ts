/**
 * Fetches the reports of one datacenter for the overview, with the newest call that its servers know:
 * `Operator.PackedReports`, else the status of an earlier release and the lists of its catalog.
 */

import { textOf } from '../../base/errors/text.ts';
import { MINUTE_MS, NS_PER_MS, SECOND_MS } from '../../base/time.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { BriefRequest, type DatacenterStatus } from '../../model/federation/federation-status.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { OPERATOR_DATACENTER_STATUS } from '../../rpc/methods/federation-status.ts';
import { OPERATOR_PACKED_REPORTS } from '../../rpc/methods/overview.ts';
import { pauseUnless } from '../../world/pause.ts';
import { namesDigest, unpacked } from '../status/brief.ts';
import { clockFindings } from '../status/clocks.ts';
import { withSafeRemedies } from '../status/earlier-reports.ts';
import { type Indexed, withContentIndex } from '../status/gather.ts';
import type { StatusSources } from '../status/server-report.ts';
import type { Reports } from './datacenter-report.ts';
import { earlierReport } from './earlier.ts';
import { unpackDatacenterReport } from './packing.ts';

/** While a client waits, the measurements of a datacenter are at most this old. */
const WAIT_MS = MINUTE_MS;
/** How often a datacenter without the blocking query is asked while a client waits. */
const POLL_MS = 10 * SECOND_MS;
/** An earlier release logs an error for each call that it does not know. Its upgrade shows this late. */
const EARLIER_MS = 20 * SECOND_MS;

/** The tokens with which servers of Consul and of earlier releases are asked for one caller. */
export interface EarlierTokens {
  readonly status: string;
  /** `undefined` if the caller may not read all nodes and services. */
  readonly catalog: string | undefined;
}

export interface AskingDeps {
  readonly rpc: RpcCaller;
  readonly sources: StatusSources;
  earlierTokens(token: string): Promise<EarlierTokens>;
}

export interface Question {
  readonly Datacenter: string;
  readonly Token: string;
  /** Waits for another answer than that of this index; with 0 it does not wait. */
  readonly MinQueryIndex: number;
  /** Set if only its columns are wanted, for which it need not ask other datacenters. */
  readonly UseCache?: boolean;
}

export class ReportFetcher {
  readonly #deps: AskingDeps;
  /** By datacenter: until when it counts as one of an earlier release, on the monotonic clock. */
  readonly #earlier = new Map<string, number>();

  constructor(deps: AskingDeps) {
    this.#deps = deps;
  }

  async ask(question: Question, signal: AbortSignal): Promise<Indexed<Reports>> {
    const { clock } = this.#deps.sources;
    const { Datacenter: name } = question;
    if (clock.monotonic() >= (this.#earlier.get(name) ?? 0)) {
      this.#earlier.delete(name);
      try {
        return await this.#packed(question, signal);
      } catch (error) {
        if (!isUnknownMethod(textOf(error))) throw error;
        this.#earlier.set(name, clock.monotonic() + EARLIER_MS);
      }
    }
    if (question.MinQueryIndex > 0) await pauseUnless(signal, clock, POLL_MS);
    signal.throwIfAborted();
    return withContentIndex(await this.#ofEarlier(question, signal));
  }

  async #packed(question: Question, signal: AbortSignal): Promise<Indexed<Reports>> {
    const { rpc, sources } = this.#deps;
    const names = [sources.datacenter, ...sources.links().keys()];
    const more = { AllowStale: true, Names: namesDigest(names), MaxQueryTime: WAIT_MS * NS_PER_MS };
    const request = BriefRequest.of({ ...question, ...more });
    const { Status, Site, Index } = await rpc.call(OPERATOR_PACKED_REPORTS, request, signal);
    const status = this.#checked(question.Datacenter, unpacked(Status ?? new Uint8Array(0), names));
    const site = unpackDatacenterReport(Site ?? new Uint8Array(0));
    return { status: { status, site, isEarlier: false }, index: Index };
  }

  async #ofEarlier({ Datacenter, Token }: Question, signal: AbortSignal): Promise<Reports> {
    const { rpc, sources } = this.#deps;
    const tokens = await this.#deps.earlierTokens(Token);
    const request = DCSpecificRequest.of({ Datacenter, Token: tokens.status, AllowStale: true });
    const place = { datacenter: Datacenter, isManaged: sources.renews === true };
    const [status, site] = await Promise.all([
      rpc.call(OPERATOR_DATACENTER_STATUS, request, signal).then(
        ({ Status }) => this.#checked(Datacenter, withSafeRemedies(Status)),
        (error: unknown) => {
          if (!isUnknownMethod(textOf(error))) throw error;
          return { error: textOf(error) };
        },
      ),
      tokens.catalog === undefined ? null : earlierReport(rpc, place, tokens.catalog, signal),
    ]);
    return { status, site, isEarlier: true };
  }

  #checked(Name: string, report: DatacenterStatus): Indexed<DatacenterStatus> {
    const Findings = [...clockFindings(this.#deps.sources, Name, report), ...report.Findings];
    return { status: { ...report, Name, Findings }, index: 0 };
  }
}

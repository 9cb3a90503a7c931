/**
 * Fetches the reports of one datacenter for the overview, with `Operator.PackedReports`. Servers of
 * Consul lack that call, and are asked for the lists of their catalog.
 */

import { textOf } from '../../base/errors/text.ts';
import { MINUTE_MS, NS_PER_MS, SECOND_MS } from '../../base/time.ts';
import { BriefRequest, type DatacenterStatus } from '../../model/federation/federation-status.ts';
import { isUnknownMethod, unknownMethodText } from '../../rpc/errors.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { OPERATOR_PACKED_REPORTS } from '../../rpc/methods/overview.ts';
import { pauseUnless } from '../../world/pause.ts';
import { namesDigest, unpacked } from '../status/brief.ts';
import { clockFindings } from '../status/clocks.ts';
import { type Indexed, withContentIndex } from '../status/gather.ts';
import type { StatusSources } from '../status/server-report.ts';
import { fetchConsulReport } from './consul-report.ts';
import type { Reports } from './datacenter-report.ts';
import { unpackDatacenterReport } from './packing.ts';

/** While a client waits, the measurements of a datacenter are at most this old. */
const WAIT_MS = MINUTE_MS;
/** How often a datacenter without the blocking query is asked while a client waits. */
const POLL_MS = 10 * SECOND_MS;
/** Consul logs an error for each call that it does not know. Its upgrade shows this late. */
const CONSUL_MS = 20 * SECOND_MS;

export interface AskingDeps {
  readonly rpc: RpcCaller;
  readonly sources: StatusSources;
  /** The token that lists a catalog of Consul for this caller; `undefined` if the caller may not read all of it. */
  catalogToken(token: string): Promise<string | undefined>;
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
  /** By datacenter: until when it counts as one of Consul, on the monotonic clock. */
  readonly #ofConsulUntil = new Map<string, number>();

  constructor(deps: AskingDeps) {
    this.#deps = deps;
  }

  async ask(question: Question, signal: AbortSignal): Promise<Indexed<Reports>> {
    const { clock } = this.#deps.sources;
    const { Datacenter: name } = question;
    if (clock.monotonic() >= (this.#ofConsulUntil.get(name) ?? 0)) {
      this.#ofConsulUntil.delete(name);
      try {
        return await this.#packed(question, signal);
      } catch (error) {
        if (!isUnknownMethod(textOf(error))) throw error;
        this.#ofConsulUntil.set(name, clock.monotonic() + CONSUL_MS);
      }
    }
    if (question.MinQueryIndex > 0) await pauseUnless(signal, clock, POLL_MS);
    signal.throwIfAborted();
    return withContentIndex(await this.#askConsul(question, signal));
  }

  async #packed(question: Question, signal: AbortSignal): Promise<Indexed<Reports>> {
    const { rpc, sources } = this.#deps;
    const names = [sources.datacenter, ...sources.links().keys()];
    const more = { AllowStale: true, Names: namesDigest(names), MaxQueryTime: WAIT_MS * NS_PER_MS };
    const request = BriefRequest.of({ ...question, ...more });
    const { Status, Site, Index } = await rpc.call(OPERATOR_PACKED_REPORTS, request, signal);
    const status = this.#checked(question.Datacenter, unpacked(Status ?? new Uint8Array(0), names));
    const site = unpackDatacenterReport(Site ?? new Uint8Array(0));
    return { status: { status, site, isConsul: false }, index: Index };
  }

  async #askConsul({ Datacenter, Token }: Question, signal: AbortSignal): Promise<Reports> {
    const { rpc, sources, catalogToken } = this.#deps;
    const token = await catalogToken(Token);
    const place = { datacenter: Datacenter, isManaged: sources.renews === true };
    const site = token === undefined ? null : await fetchConsulReport(rpc, place, token, signal);
    const error = unknownMethodText(OPERATOR_PACKED_REPORTS.name);
    return { status: { error }, site, isConsul: true };
  }

  #checked(Name: string, report: DatacenterStatus): Indexed<DatacenterStatus> {
    const Findings = [...clockFindings(this.#deps.sources, Name, report), ...report.Findings];
    return { status: { ...report, Name, Findings }, index: 0 };
  }
}

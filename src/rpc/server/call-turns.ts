/** Passes the calls of one RPC conversation through the fair queue. */

import type { RequestHeader } from '../../wire/rpc/headers.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import {
  createClientJob,
  createRemoteJob,
  type Job,
  type JobMeter,
  OWN_JOB,
} from '../../world/queue/job.ts';
import type { ByteStream, Clock } from '../../world/world.ts';
import { OVERLOADED, RpcError } from '../errors.ts';
import { hopsOf } from '../hops.ts';
import type { LimitedMethod } from '../method.ts';
import { requestKind } from './request-limit.ts';

/** Agents repeat a refused call only within 7 s of its start (`performance.rpc_hold_timeout`). */
const AGENT_WAIT_MS_MAX = 3_000;
/** These methods cost less than their decoding, and servers judge each other's health by them. */
const UNQUEUED_SERVICE = 'Status.';

export interface CallTurnsOptions {
  readonly clock: Clock;
  /** The untrusted site that makes all these calls. */
  readonly site?: string;
  /** Whether a token has turns of its own. Other calls share those of their address. */
  readonly hasOwnTurns?: ((token: string) => boolean) | undefined;
  /** Whether a server has this address. Consul's do not mark the calls that they forward. */
  readonly isServerAt?: ((address: string) => boolean) | undefined;
  /** Whether so many agents use this server that those that wait long should try another one. */
  readonly isCrowded?: () => boolean;
}

interface DecodedCall {
  readonly header: RequestHeader;
  readonly method: LimitedMethod;
  readonly token: string;
  readonly meter: JobMeter | undefined;
  readonly signal: AbortSignal;
}

export class CallTurns {
  readonly #options: CallTurnsOptions;
  readonly #stream: Pick<ByteStream, 'remote'>;
  #isFromServer: boolean | undefined;

  constructor(options: CallTurnsOptions, stream: Pick<ByteStream, 'remote'>) {
    this.#options = options;
    this.#stream = stream;
  }

  /** The token of a request is unknown until it is decoded, so that takes a turn of its address. */
  awaitDecoding(header: RequestHeader): Promise<void> | undefined {
    return findFairQueue(this.#options.clock).awaitTurn(this.#createJob(header, '', undefined));
  }

  /** Calls `dispatch` in the turn of the caller. Throws or rejects if it has left, or is refused. */
  admit(
    { header, method, token, meter, signal }: DecodedCall,
    dispatch: (job: Job) => Promise<unknown>,
  ): unknown {
    if (header.ServiceMethod.startsWith(UNQUEUED_SERVICE)) return dispatch(OWN_JOB);
    const { clock, isCrowded } = this.#options;
    const job = this.#createJob(header, token, meter);
    const mayBeLate = job.group === 'agents' && isCrowded?.() && requestKind(method) !== 'exempt';
    const lateMs = mayBeLate ? clock.monotonic() + AGENT_WAIT_MS_MAX : undefined;
    return findFairQueue(clock).admit<unknown>(
      job,
      (start) => {
        if (start === 'at once') return dispatch(job);
        signal.throwIfAborted();
        return lateMs !== undefined && clock.monotonic() > lateMs ? refuseCall() : dispatch(job);
      },
      refuseCall,
    );
  }

  #createJob({ Seq }: RequestHeader, sent: string, meter: JobMeter | undefined): Job {
    const { site, hasOwnTurns, isServerAt } = this.#options;
    if (site !== undefined) return createRemoteJob(site);
    const { address } = this.#stream.remote;
    const token = sent !== '' && hasOwnTurns?.(sent) ? sent : '';
    if (hopsOf(Seq) > 0) return createClientJob(token, address, meter);
    this.#isFromServer ??= isServerAt?.(address) ?? false;
    if (this.#isFromServer) return createClientJob(token, address, meter);
    return { group: 'agents', caller: token || address, meter };
  }
}

function refuseCall(): never {
  throw new RpcError(OVERLOADED);
}

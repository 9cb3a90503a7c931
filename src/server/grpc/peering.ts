/**
 * `PeeringService` of a datacenter without peers. Client agents since Consul 1.13 request the roots
 * of peers for each proxy, and do not configure a mesh gateway until they get a response.
 */

import { parseGoDurationMs } from '../../base/go/duration.ts';
import { queryTimeMs } from '../../state/store/blocking-query.ts';
import { framed } from '../../wire/grpc/frames.ts';
import type { GrpcCall, GrpcHandler } from '../../wire/grpc/services.ts';
import { GrpcError } from '../../wire/grpc/status.ts';
import { encodeProtobuf } from '../../wire/protobuf-writer.ts';
import type { ConsensusFacts, Needs } from '../endpoints/deps.ts';

/** The index of a list that has always been empty. */
const INDEX = 1;
/** Consul's error text, which clients show to the user. */
const DISABLED = 'peering must be enabled to use this endpoint';

const EMPTY = framed();
const EMPTY_AT_INDEX = framed(encodeProtobuf((writer) => writer.integer(1, INDEX), null));

export interface PeeringDeps extends Needs<'clock' | 'random' | 'queryTimes'> {
  readonly consensus: Pick<ConsensusFacts, 'view'>;
}

export function peeringService(deps: PeeringDeps): Readonly<Record<string, GrpcHandler>> {
  const refused: GrpcHandler = () => Promise.reject(new GrpcError('FailedPrecondition', DISABLED));
  const answered = (message: Uint8Array): GrpcHandler => unchanging(deps, message);
  return {
    TrustBundleListByService: answered(EMPTY_AT_INDEX),
    TrustBundleRead: answered(EMPTY_AT_INDEX),
    PeeringList: answered(EMPTY),
    PeeringRead: answered(EMPTY),
    GenerateToken: refused,
    Establish: refused,
    PeeringDelete: refused,
    PeeringWrite: refused,
  };
}

/** `ConfigEntryService`: without peers, no service is exported or imported. */
export function configEntryService(deps: PeeringDeps): Readonly<Record<string, GrpcHandler>> {
  const none = unchanging(deps, EMPTY);
  return { GetResolvedExportedServices: none, GetImportedServices: none };
}

function unchanging(deps: PeeringDeps, message: Uint8Array): GrpcHandler {
  return async (call) => {
    await newsIsOver(deps, call);
    call.begin(readHeaders(deps));
    call.send(message);
    call.end('OK');
  };
}

/**
 * Blocks a query that already has the current index: the list never changes, so the query waits for
 * its full time or until the caller cancels it.
 */
function newsIsOver(deps: PeeringDeps, { headers, signal }: GrpcCall): Promise<void> {
  const { clock } = deps;
  if (Number(headers['min-query-index'] ?? 0) < INDEX) return Promise.resolve();
  const desiredMs = parseGoDurationMs(headers['max-query-time'] ?? '') ?? 0;
  return new Promise((resolve) => {
    const timer = clock.setTimeout(() => resolve(), queryTimeMs(desiredMs, deps));
    const left = (): void => {
      clock.clearTimeout(timer);
      resolve();
    };
    signal.addEventListener('abort', left, { once: true });
  });
}

/** Headers that Consul sends with the result of a read. */
function readHeaders({ consensus }: PeeringDeps): Readonly<Record<string, string>> {
  const { leading, leaderAddress } = consensus.view();
  return {
    index: String(INDEX),
    lastcontact: '0s',
    knownleader: String(leading || leaderAddress !== null),
    consistencylevel: '',
    notmodified: 'false',
    backend: 'blocking-query',
    resultsfilteredbyacls: 'false',
  };
}

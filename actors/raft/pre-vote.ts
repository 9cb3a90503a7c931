/**
 * Sends a pre-vote request on its own connection: hashicorp/raft before 1.7 closes the connection
 * on it, which must not affect other requests.
 */

import type { RaftRequest, RequestPreVoteResponse } from '../../src/wire/raft/messages.ts';
import { requestParts } from '../../src/wire/raft/transport.ts';
import { ClosedByPeer, PeerConnection, type PeerConnectionOptions } from './peer-connection.ts';

/**
 * Error of a hashicorp/raft whose transport decodes pre-votes, but whose node does not handle them.
 */
const UNEXPECTED_COMMAND = 'unexpected command';

export interface PreVote {
  /** Closes the connection when the answer is no longer needed. */
  cancel(): void;
}

/**
 * Sends one request. `responded` is called with the response, or with `undefined` when the peer does not
 * support pre-votes. Such a peer is known to be reachable.
 */
export function askPreVote(
  options: PeerConnectionOptions,
  { term, request }: { readonly term: number; readonly request: RaftRequest },
  responded: (response: RequestPreVoteResponse | undefined) => void,
  failed: (error: Error) => void,
): PreVote {
  const lane = new PeerConnection(options);
  lane.send({
    rpc: request.rpc,
    term,
    encode: () => requestParts(request),
    answered: (body) => {
      lane.close();
      responded(body as RequestPreVoteResponse);
    },
    failed: (error) => {
      lane.close();
      if (isUnknown(error)) responded(undefined);
      else failed(error);
    },
  });
  return { cancel: () => lane.close() };
}

function isUnknown(error: Error): boolean {
  return error instanceof ClosedByPeer || error.message.includes(UNEXPECTED_COMMAND);
}

/** Reads the flight recording of a server. Any server answers: it is needed most without a leader. */

import { RecordingReply, RecordingRequest } from '../../model/cluster/recording.ts';
import type { RpcMethod } from '../method.ts';

/** The server that gets it asks the named one. A recording has the log, which needs `agent:read`. */
export const OPERATOR_RECORDING: RpcMethod<RecordingRequest, RecordingReply> = {
  name: 'Operator.Recording',
  request: RecordingRequest,
  reply: RecordingReply,
  effect: { does: 'read', object: ({ Node }) => Node },
  sinceProtocol: 1,
  needs: {
    rights: ({ Node }) =>
      Node === '' ? [['operator:read']] : [['operator:read'], ['agent:read', Node]],
  },
  routing: { to: 'datacenter' },
};

/** Answered only by the named server itself, so that a call cannot go round in a circle. */
export const OPERATOR_OWN_RECORDING: RpcMethod<RecordingRequest, RecordingReply> = {
  ...OPERATOR_RECORDING,
  name: 'Operator.OwnRecording',
  routing: { to: 'here' },
};

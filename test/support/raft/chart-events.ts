/** Realistic inputs of a raft node, for tests of its chart. */

import { ERA_TERMS } from '../../../machines/raft/eras.ts';
import { hangsAtMs } from '../../../machines/raft/hung-disk.ts';
import { consulSettings } from '../../../machines/raft/limits.ts';
import type { RaftNode } from '../../../machines/raft/node.ts';
import type { RaftContext, RaftEvent } from '../../../machines/raft/raft.ts';
import { encodeConfiguration } from '../../../src/wire/raft/configuration.ts';
import { EMPTY_CONFIGURATION } from '../../../src/wire/raft/servers.ts';
import { UNHEARD } from '../replies.ts';

const reply = UNHEARD;
const server = (id: string) => ({ suffrage: 'voter', id, address: `10.0.0.${id}:8300` }) as const;
const BOTH = { servers: [server('1'), server('2')] };
const header = { ProtocolVersion: 3, ID: '2', Addr: '10.0.0.2:8300' };

const OPENED = {
  type: 'storage.opened',
  nowMs: 0,
  found: {
    hardState: { term: 0, votedFor: '' },
    snapshot: { index: 0, term: 0 },
    entries: [],
    configuration: { index: 0, configuration: EMPTY_CONFIGURATION },
  },
};

function append(node: RaftNode, without: 'us' | 'nobody'): object {
  const configuration = without === 'us' ? { servers: [server('2')] } : BOTH;
  const entry = {
    Index: node.log.lastIndex + 1,
    Term: node.term + 1,
    Type: 5,
    Data: encodeConfiguration(configuration),
    Extensions: null,
    AppendedAt: undefined,
  };
  const body = {
    ...header,
    Term: node.term + 1,
    Leader: '10.0.0.2:8300',
    PrevLogEntry: node.log.lastIndex,
    PrevLogTerm: node.log.lastTerm,
    Entries: [entry],
    LeaderCommitIndex: 0,
  };
  return request(node, { rpc: 'append-entries', body });
}

/** The other server has won the election of this term. */
function heartbeatOfOther(node: RaftNode): object {
  const empty = { PrevLogEntry: 0, PrevLogTerm: 0, Entries: [], LeaderCommitIndex: 0 };
  const body = { ...header, ...empty, Term: node.term, Leader: header.Addr };
  return request(node, { rpc: 'append-entries', body });
}

function request(node: RaftNode, what: object): object {
  const requests = [{ ticket: 7, request: what }];
  return { type: 'requests.received', nowMs: node.nowMs, requests };
}

function install(node: RaftNode): object {
  const body = {
    ...header,
    SnapshotVersion: 1,
    Term: node.term + 1,
    Leader: '10.0.0.2:8300',
    LastLogIndex: node.log.lastIndex + 10,
    LastLogTerm: 1,
    Peers: null,
    Configuration: encodeConfiguration(BOTH),
    ConfigurationIndex: 1,
    Size: 0,
  };
  return request(node, { rpc: 'install-snapshot', body });
}

/** All inputs that make sense for a node. */
function inputs(node: RaftNode): readonly object[] {
  const nowMs = node.nowMs;
  const at = { index: node.log.lastIndex + 10, term: 1 };
  const vote = { ...header, Term: node.term, Peers: null, Granted: true };
  const match = node.log.lastIndex;
  const appended = { ...header, Term: node.term, LastLog: 0, Success: true, NoRetryBackoff: false };
  const answers = (answer: object) => ({
    type: 'answers.received',
    nowMs,
    answers: [{ from: '2', answer: { term: node.term, ...answer } }],
  });
  const transfer = node.leadership?.transfer;
  const hungAtMs = hangsAtMs(node);
  const heartbeat = { kind: 'heartbeat', round: 0, sentAtMs: nowMs, response: appended };
  return [
    { type: 'cluster.bootstrap', configuration: BOTH, reply },
    { type: 'clock.reached', nowMs: node.electionAtMs, wallMs: 0 },
    // The other server answers while a write takes too long, and then the timer for that write fires.
    ...(Number.isFinite(hungAtMs) && nowMs < hungAtMs
      ? [{ ...answers(heartbeat), nowMs: hungAtMs }]
      : []),
    ...(nowMs >= hungAtMs ? [{ type: 'clock.reached', nowMs, wallMs: 0 }] : []),
    { type: 'time.missed', nowMs: nowMs + 60, missedMs: 60 },
    { type: 'storage.persisted', nowMs, sequence: node.persistIssued },
    { type: 'storage.failed', nowMs, error: new Error('no space') },
    { type: 'storage.recovered', nowMs },
    { type: 'leadership.transfer', to: null, reply },
    ...(node.term <= 2 ? [{ type: 'term.learned', term: ERA_TERMS }] : []),
    { type: 'leader.gone', nowMs, address: header.Addr },
    request(node, { rpc: 'timeout-now', body: { ...header, Term: node.term } }),
    heartbeatOfOther(node),
    ...(transfer === undefined
      ? []
      : [
          // The other server goes on answering, but does not take over.
          nowMs < transfer.deadlineMs
            ? { ...answers(heartbeat), nowMs: transfer.deadlineMs }
            : { type: 'clock.reached', nowMs, wallMs: 0 },
        ]),
    ...(node.role === 'leader' && node.configurations.length === 1
      ? [
          {
            type: 'configuration.change',
            change: { kind: 'remove-server', id: '1' },
            prevIndex: 0,
            reply,
          },
        ]
      : []),
    append(node, 'us'),
    append(node, 'nobody'),
    install(node),
    { type: 'snapshot.refused', nowMs, ticket: 7, error: 'short read' },
    {
      type: 'snapshot.installed',
      nowMs,
      ticket: 7,
      at,
      configuration: { index: 1, configuration: BOTH },
    },
    answers({
      kind: 'pre-vote',
      term: node.term + 1,
      response: { ...header, Term: node.term + 1, Granted: true },
    }),
    answers({ kind: 'vote', response: vote }),
    answers({ kind: 'append', epoch: 0, prevIndex: 0, lastIndex: match, response: appended }),
  ];
}

/** The start options of a raft node in tests of its chart. */
export const MODEL_INPUT = {
  self: { id: '1', address: '10.0.0.1:8300' },
  settings: consulSettings(1),
  seed: 1,
};

/** All events that make sense in a situation of the chart. */
export function eventsOf({ node }: RaftContext): readonly RaftEvent[] {
  return [
    OPENED,
    { type: 'storage.unreadable', error: new Error('damaged') },
    { type: 'shutdown' },
    { type: 'storage.closed' },
    { type: 'raft.accepted', stream: undefined },
    { type: 'proposals.submitted', proposals: [], reply },
    ...(node === undefined ? [] : inputs(node)),
  ] as never;
}

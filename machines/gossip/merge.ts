/** Merges the table and the serf state of a peer, in stages that each take a short time. */

import { SMALL_POOL_MAX } from '../../src/model/cluster/member.ts';
import { bytesToIp } from '../../src/wire/gossip/address.ts';
import { NODE_STATE, type PushNodeState } from '../../src/wire/gossip/messages.ts';
import { decodeTags, type PushPullState, readSerf } from '../../src/wire/gossip/serf.ts';
import { type Candidate, findAdmissionRefusal } from './admission.ts';
import { noteIfOwnId } from './duplicates.ts';
import { witnessed } from './lamport.ts';
import { aliveNode, deadNode, detailsProblem, suspectNode } from './nodes.ts';
import { userEvent } from './serf-events.ts';
import { intentTimeSeen, leaveIntent, witnessClock } from './serf-members.ts';
import type { Merge } from './state.ts';
import { versionsRefusal } from './versions.ts';
import type { Work } from './work.ts';

const NO_BYTES = new Uint8Array(0);

/** A new member costs many times as much as a known one, most of all in cold code. */
export const CHANGES_A_PART = 64;
const INTENTS_A_PART = 1_024;

/** The end of a merge. With a refusal, nothing of the table was taken. */
export interface Merged {
  readonly refusal: string | null;
}

/** Does the next part of a merge. Returns what is left of it, or its end. */
export function mergePart(work: Work, merge: Merge): Merge | Merged {
  const { remote, purpose, at } = merge;
  const nodes = remote.nodes.slice(at, at + SMALL_POOL_MAX);
  const onward = (stage: Merge['stage'], count = nodes.length): Merge =>
    at + count < remote.nodes.length ? { ...merge, at: at + count } : { ...merge, stage, at: 0 };
  switch (merge.stage) {
    case 'versions': {
      const refusal = versionsRefusal(work, remote.nodes);
      if (refusal !== null) return { refusal };
      const isChecked = purpose === 'join' && work.config.admission.kind !== 'anyone';
      return { ...merge, stage: isChecked ? 'candidates' : 'nodes' };
    }
    case 'candidates':
      for (const { Addr, Meta } of nodes) {
        const refusal = detailsProblem(Addr ?? NO_BYTES, Meta ?? NO_BYTES);
        if (refusal !== null) return { refusal };
      }
      return { ...onward('admission'), candidates: [...merge.candidates, nodes.map(candidateOf)] };
    case 'admission': {
      const refusal = admissionRefusal(work, merge.candidates.flat());
      return refusal === null ? { ...merge, stage: 'nodes', candidates: [] } : { refusal };
    }
    case 'nodes':
      return onward('serf', mergeNodes(work, nodes));
    case 'serf': {
      const serf = beginSerf(work, remote.userState);
      return { ...merge, stage: 'intents', ...(serf && { serf }) };
    }
    case 'intents':
      return mergeIntents(work, merge);
  }
}

/** Returns how many of the nodes it has merged. */
function mergeNodes(work: Work, nodes: readonly PushNodeState[]): number {
  const changesMax = work.changes.length + CHANGES_A_PART;
  let count = 0;
  for (const node of nodes) {
    if (work.changes.length >= changesMax) break;
    mergeNode(work, node);
    count += 1;
  }
  return count;
}

function candidateOf(node: PushNodeState): Candidate {
  return {
    name: node.Name,
    address: bytesToIp(node.Addr ?? NO_BYTES) ?? '',
    port: node.Port,
    tags: decodeTags(node.Meta ?? NO_BYTES),
    left: node.State === NODE_STATE.left,
  };
}

function admissionRefusal(work: Work, candidates: readonly Candidate[]): string | null {
  const refusal = findAdmissionRefusal(work.config.admission, candidates);
  if (refusal !== null) for (const one of candidates) if (!one.left) noteIfOwnId(work, one);
  return refusal;
}

function mergeNode(work: Work, node: PushNodeState): void {
  const { Name, Incarnation } = node;
  switch (node.State) {
    case NODE_STATE.alive: {
      const { Addr, Port, Meta, Vsn } = node;
      aliveNode(work, { Incarnation, Node: Name, Addr, Port, Meta, Vsn }, 'pool');
      return;
    }
    case NODE_STATE.left:
      deadNode(work, { Incarnation, Node: Name, From: Name }, 0);
      return;
    case NODE_STATE.dead:
    case NODE_STATE.suspect:
      // Never marked as dead at once, so that the node has time to refute it.
      suspectNode(work, { Incarnation, Node: Name, From: work.config.name });
  }
}

/** Takes the clocks and the leaves of serf's state. */
function beginSerf(work: Work, userState: Uint8Array): Merge['serf'] {
  if (userState.length === 0) return undefined;
  const read = readSerf(userState);
  if (!read.ok || read.value.kind !== 'pushPull') {
    work.count('messagesDropped');
    work.log('error', 'Failed to decode remote state', {
      error: read.ok ? 'wrong type' : read.error,
    });
    return undefined;
  }
  const { body } = read.value;
  if (body.LTime > 0n) witnessClock(work, body.LTime - 1n);
  const { values } = work;
  if (body.EventLTime > 0n) values.eventClock = witnessed(values.eventClock, body.EventLTime - 1n);
  if (body.QueryLTime > 0n) values.queryClock = witnessed(values.queryClock, body.QueryLTime - 1n);

  const times = body.StatusLTimes ?? {};
  const left = new Set(body.LeftMembers ?? []);
  // The Lamport time of the leave is not sent. It is later than that of the last known intent.
  for (const Node of left) {
    leaveIntent(work, { LTime: (times[Node] ?? 0n) + 1n, Node, Prune: false });
  }
  return { body, present: Object.keys(times).filter((name) => !left.has(name)) };
}

function mergeIntents(work: Work, merge: Merge): Merge | Merged {
  if (merge.serf === undefined) return { refusal: null };
  const { body, present } = merge.serf;
  const end = merge.at + INTENTS_A_PART;
  for (const Node of present.slice(merge.at, end)) {
    intentTimeSeen(work, { LTime: body.StatusLTimes?.[Node] ?? 0n, Node });
  }
  if (end < present.length) return { ...merge, at: end };
  mergeEvents(work, body, merge);
  return { refusal: null };
}

function mergeEvents(work: Work, body: PushPullState, { purpose, oldEvents }: Merge): void {
  const { values } = work;
  const ignoreOld = purpose === 'join' && oldEvents === 'ignore';
  if (ignoreOld && body.EventLTime > values.eventMin) values.eventMin = body.EventLTime;
  for (const slot of body.Events ?? []) {
    for (const event of slot?.Events ?? []) {
      userEvent(work, {
        LTime: slot?.LTime ?? 0n,
        Name: event.Name,
        Payload: event.Payload,
        CC: false,
      });
    }
  }
}

/**
 * memberlist's table of nodes. Alive, suspect and dead messages are ordered by incarnation, and
 * wrong ones about this node are refuted (SWIM, section 4.2; Lifeguard for suspicion).
 */

import { bytesToIp, ipToBytes } from '../../src/wire/gossip/address.ts';
import {
  type Alive,
  type Dead,
  encodeAlive,
  encodeDead,
  encodeSuspect,
  type Suspect,
} from '../../src/wire/gossip/messages.ts';
import { decodeTags, META_BYTES_MAX } from '../../src/wire/gossip/serf.ts';
import { findAdmissionRefusal, strangerRefusal } from './admission.ts';
import { noteDuplicate, noteIfOwnId } from './duplicates.ts';
import { type MemberNews, memberStateAfter } from './member.ts';
import { isFormerSelf, isMovedSelf, lostMembers, replaces } from './replacement.ts';
import {
  broadcastLeave,
  eraseMember,
  memberGone,
  memberJoined,
  memberUpdated,
} from './serf-members.ts';
import type { Node, Suspicion } from './state.ts';
import type { Work } from './work.ts';

/** Nodes in a table. Alive messages about further nodes are ignored. */
const NODES_MAX = 50_000;
/**
 * Bytes of versions. Real members crash on fewer (gossip.md 1.11), so the table holds no others.
 */
export const VERSIONS_BYTES = 6;
const U32_MAX = 0xffff_ffff;
/** The character that replaces invalid UTF-8. */
const NOT_UTF8 = '\uFFFD';

/** The checked content of an alive message. */
interface Claim {
  readonly name: string;
  readonly address: string;
  readonly port: number;
  readonly meta: Uint8Array;
  readonly versions: Uint8Array;
  readonly incarnation: number;
}

/** serf's error for an invalid address or invalid meta; null when both are valid. */
export function detailsProblem(address: Uint8Array, meta: Uint8Array): string | null {
  return bytesToIp(address) === null ? noAddress(address) : metaProblem(meta);
}

function noAddress({ length }: Uint8Array): string {
  return `IP byte length is invalid: ${length} bytes is not either 4 or 16`;
}

function metaProblem(meta: Uint8Array): string | null {
  if (meta.length <= META_BYTES_MAX) return null;
  return `Encoded length of tags exceeds limit of ${META_BYTES_MAX} bytes`;
}

/** The content of an alive message, or the reason why it is invalid. */
function readClaim(work: Work, alive: Alive): Claim | string {
  const bytes = alive.Addr ?? new Uint8Array(0);
  const meta = alive.Meta ?? new Uint8Array(0);
  const versions = alive.Vsn ?? new Uint8Array(0);
  const address = bytesToIp(bytes);
  if (address === null) return noAddress(bytes);
  const problem = metaProblem(meta) ?? versionsProblem(work, versions);
  if (problem !== null) return problem;
  if (alive.Node === '') return 'the name is empty';
  // It would be passed on with a changed name, which no member has.
  if (alive.Node.includes(NOT_UTF8)) return 'the name is not UTF-8';
  return {
    name: alive.Node,
    address,
    port: alive.Port === 0 ? work.config.port : alive.Port,
    // Copied, so that they do not keep the whole packet in memory.
    meta: Buffer.from(meta),
    versions: Buffer.from(versions),
    incarnation: alive.Incarnation,
  };
}

/**
 * Rejects versions that this pool does not support. With one such entry in the table, other members
 * would refuse every push/pull of this node.
 */
function versionsProblem(work: Work, versions: Uint8Array): string | null {
  if (versions.length !== VERSIONS_BYTES) return `${versions.length} bytes of versions`;
  const [pmin = 0, pmax = 0, pcur = 0, , , dcur = 0] = versions;
  const [ownPmin = 0, ownPmax = 0, , ownDmin = 0, ownDmax = 0] = work.config.versions;
  if (pmin === 0 || pmax === 0 || pmin > pmax) return 'protocol versions are nonsense';
  if (pcur < ownPmin || pcur > ownPmax) {
    return `protocol version (${pcur}) is incompatible: [${ownPmin}, ${ownPmax}]`;
  }
  if (dcur < ownDmin || dcur > ownDmax) {
    return `delegate protocol version (${dcur}) is incompatible: [${ownDmin}, ${ownDmax}]`;
  }
  return null;
}

/** Handles an alive message. */
export function aliveNode(work: Work, alive: Alive, origin: 'bootstrap' | 'pool'): void {
  const self = work.config.name;
  if (work.values.leave === 'departed' && alive.Node === self) return;
  if (alive.Node !== self && isOldNews(work, alive)) return;
  const claim = readClaim(work, alive);
  if (typeof claim === 'string') {
    ignoreAlive(work, alive.Node, claim);
    return;
  }
  const tags = decodeTags(claim.meta);
  if (origin === 'pool') {
    const candidate = { ...claim, tags, left: false };
    if (work.values.excluded.includes(candidate.tags['dc'] ?? '')) return;
    const { ids, admitted } = work.values.barred;
    if (claim.name !== self && ids.includes(candidate.tags['id'] ?? '')) return;
    const isNew = !work.members.current.has(claim.name);
    const refusal =
      findAdmissionRefusal(work.config.admission, [candidate]) ??
      (isNew ? strangerRefusal(work.config.admission, admitted, candidate) : null);
    if (refusal !== null) {
      ignoreAlive(work, alive.Node, refusal);
      noteIfOwnId(work, candidate);
      return;
    }
  }
  const known = work.nodes.get(claim.name);
  if (known === undefined) {
    if (work.nodes.size >= NODES_MAX) ignoreAlive(work, claim.name, 'the table is full');
    else addNode(work, claim, origin);
  } else {
    const moved = known.address !== claim.address || known.port !== claim.port;
    if (moved && replaces(decodeTags(known.meta), tags)) return;
    if (moved && !mayMove(work, known) && isFormerSelf(known, { ...claim, tags })) return;
    const isSuccessor =
      moved &&
      known.name !== self &&
      (replaces(tags, decodeTags(known.meta)) || isMovedSelf(work, known, tags));
    if (moved && !isSuccessor && !mayMove(work, known)) {
      conflict(work, known, claim);
      return;
    }
    takeClaim(work, known, claim, moved ? 'reclaim' : origin);
  }
  for (const lost of lostMembers(work, claim.name, tags, known === undefined)) drop(work, lost);
}

/** The intent is for members that do not know the tag of a restored server. */
function drop(work: Work, { name }: Node): void {
  markLeft(work, name);
  if (work.values.tags['role'] === 'consul') broadcastLeave(work, name, true, 0);
  eraseMember(work, name);
}

/** Also a node that has failed before, whose name no other address could otherwise take for a while. */
export function markLeft(work: Work, name: string): void {
  const known = work.nodes.get(name);
  if (known?.state === 'dead') {
    // The pool knows already that it is gone.
    const state = memberStateAfter(known.state, 'it was replaced') ?? known.state;
    work.nodes.set(name, { ...known, state });
    return;
  }
  const dead = { Incarnation: known?.incarnation ?? 0, Node: name, From: name };
  markGone(work, dead, 0, 'it was replaced');
}

/** Whether an alive message has nothing new, like most of them. It is then dropped unchecked. */
function isOldNews(work: Work, alive: Alive): boolean {
  const known = work.nodes.get(alive.Node);
  if (known === undefined || alive.Incarnation > known.incarnation) return false;
  if (known.port !== alive.Port || alive.Addr === null) return false;
  return bytesToIp(alive.Addr) === known.address;
}

function ignoreAlive(work: Work, name: string, reason: string): void {
  work.count('messagesDropped');
  work.log('warn', `ignoring alive message for '${name}': ${reason}`);
}

function addNode(work: Work, claim: Claim, origin: 'bootstrap' | 'pool'): void {
  // The timer of the probes has rested while this node was alone.
  if (work.nodes.size === 1 && work.values.probeAtMs < work.now) {
    work.values.probeAtMs = work.now + work.config.timing.probeIntervalMs;
  }
  const order = work.writableOrder();
  const at = work.randomInt(order.push(claim.name));
  order[order.length - 1] = order[at] as string;
  order[at] = claim.name;
  const fresh: Node = { ...claim, incarnation: 0, state: 'dead', changedMs: work.now };
  work.nodes.set(claim.name, fresh);
  takeClaim(work, fresh, claim, origin);
}

/** Whether the name of a node may be used at another address. */
function mayMove(work: Work, known: Node): boolean {
  const { deadNodeReclaimMs } = work.config.timing;
  if (known.state === 'left') return true;
  if (known.state !== 'dead' || deadNodeReclaimMs === 0) return false;
  return work.now - known.changedMs > deadNodeReclaimMs;
}

function conflict(work: Work, known: Node, claim: Claim): void {
  const mine = `${known.address}:${known.port}`;
  const theirs = `${claim.address}:${claim.port}`;
  work.log(
    'error',
    `Conflicting address for ${known.name}. Mine: ${mine} Theirs: ${theirs} Old state: ${known.state}`,
  );
  noteDuplicate(work, { ...claim, tags: decodeTags(claim.meta) });
  if (known.name === work.config.name) work.values.conflicted = true;
}

function takeClaim(
  work: Work,
  known: Node,
  claim: Claim,
  origin: 'bootstrap' | 'pool' | 'reclaim',
): void {
  const isSelf = known.name === work.config.name;
  if (!isSelf && origin !== 'reclaim' && claim.incarnation <= known.incarnation) return;
  if (isSelf && claim.incarnation < known.incarnation) return;
  work.suspicions.delete(known.name);
  if (isSelf && origin !== 'bootstrap') {
    const same =
      claim.incarnation === known.incarnation &&
      Buffer.compare(claim.meta, known.meta) === 0 &&
      Buffer.compare(claim.versions, known.versions) === 0;
    if (!same) refute(work, known, claim.incarnation);
    return;
  }
  const wasGone = known.state === 'dead' || known.state === 'left';
  const metaChanged = Buffer.compare(claim.meta, known.meta) !== 0;
  const changedMs = known.state === 'alive' ? known.changedMs : work.now;
  const state = memberStateAfter(known.state, 'alive in a newer incarnation') ?? known.state;
  const node: Node = { ...claim, state, changedMs };
  work.nodes.set(node.name, node);
  broadcastAlive(work, node, 0);
  if (wasGone) memberJoined(work, node);
  else if (metaChanged || origin === 'reclaim') memberUpdated(work, node);
}

/** Broadcasts an alive message about a node. */
export function broadcastAlive(work: Work, node: Node, wait: number): void {
  const message = encodeAlive({
    Incarnation: node.incarnation,
    Node: node.name,
    Addr: ipToBytes(node.address),
    Port: node.port,
    Meta: node.meta,
    Vsn: node.versions,
  });
  work.broadcast('queue', message, node.name, wait);
}

/** Refutes a wrong message about this node with a higher incarnation. */
function refute(work: Work, self: Node, accused: number): void {
  const next = work.values.incarnation + 1;
  work.values.incarnation = Math.min(U32_MAX, accused >= next ? accused + 1 : next);
  adjustHealth(work, 1);
  work.count('refutations');
  const node: Node = { ...self, incarnation: work.values.incarnation };
  work.nodes.set(node.name, node);
  broadcastAlive(work, node, 0);
}

/** Changes the health score. A higher score slows down the probes of this node. */
export function adjustHealth(work: Work, delta: number): void {
  const highest = work.config.timing.awarenessMaxMultiplier - 1;
  work.values.health = Math.min(highest, Math.max(0, work.values.health + delta));
}

/** Handles a suspicion, from a suspect message or from a failed probe. */
export function suspectNode(work: Work, suspect: Suspect): void {
  const known = work.nodes.get(suspect.Node);
  if (known === undefined || suspect.Incarnation < known.incarnation) return;
  const running = work.suspicions.get(known.name);
  if (running !== undefined) {
    if (confirm(work, known.name, running, suspect.From)) {
      work.broadcast('queue', encodeSuspect(suspect), known.name);
    }
    return;
  }
  const state = memberStateAfter(known.state, 'a probe failed, here or at a peer');
  if (state === undefined) return;
  if (known.name === work.config.name) {
    refute(work, known, suspect.Incarnation);
    work.log('warn', `Refuting a suspect message (from: ${suspect.From})`);
    return;
  }
  work.broadcast('queue', encodeSuspect(suspect), known.name);
  work.nodes.set(known.name, {
    ...known,
    incarnation: suspect.Incarnation,
    state,
    changedMs: work.now,
  });
  work.suspicions.set(known.name, beginSuspicion(work, suspect.From));
}

function beginSuspicion(work: Work, from: string): Suspicion {
  const { suspicionMult, suspicionMaxTimeoutMult, probeIntervalMs } = work.config.timing;
  const n = work.nodes.size;
  const wanted = suspicionMult - 2;
  const confirmationsMax = n - 2 < wanted ? 0 : wanted;
  // memberlist keeps three decimals of the logarithm.
  const scale = Math.max(1, Math.trunc(Math.log10(Math.max(1, n)) * 1000) / 1000);
  const minMs = suspicionMult * scale * probeIntervalMs;
  const maxMs = suspicionMaxTimeoutMult * minMs;
  const bare = { startMs: work.now, minMs, maxMs, confirmationsMax, confirmations: 0 };
  const deadlineMs = work.now + suspicionTimeoutMs(bare);
  return { ...bare, deadlineMs, accusers: new Set([from]) };
}

/** How long a suspicion lasts with its current confirmations, in milliseconds. */
export function suspicionTimeoutMs(
  suspicion: Pick<Suspicion, 'minMs' | 'maxMs' | 'confirmationsMax' | 'confirmations'>,
): number {
  const { minMs, maxMs, confirmationsMax, confirmations } = suspicion;
  if (confirmationsMax < 1) return minMs;
  const share = Math.log(confirmations + 1) / Math.log(confirmationsMax + 1);
  return Math.max(minMs, Math.floor(maxMs - share * (maxMs - minMs)));
}

/** Counts a confirmation, once for each accuser. Returns whether it was counted. */
function confirm(work: Work, name: string, running: Suspicion, from: string): boolean {
  if (running.confirmations >= running.confirmationsMax || running.accusers.has(from)) {
    return false;
  }
  const confirmed = {
    ...running,
    confirmations: running.confirmations + 1,
    accusers: new Set(running.accusers).add(from),
  };
  const deadlineMs = running.startMs + suspicionTimeoutMs(confirmed);
  work.suspicions.set(name, { ...confirmed, deadlineMs });
  return true;
}

/** Marks nodes as dead when their suspicion has expired. */
export function expireSuspicions(work: Work): void {
  for (const [name, suspicion] of work.suspicions.entries()) {
    if (suspicion.deadlineMs > work.now) continue;
    const node = work.nodes.get(name);
    work.suspicions.delete(name);
    if (node === undefined || node.state !== 'suspect') continue;
    const peers = suspicion.confirmations;
    work.log(
      'info',
      `Marking ${name} as failed, suspect timeout reached (${peers} peer confirmations)`,
    );
    const dead = { Incarnation: node.incarnation, Node: name, From: work.config.name };
    markGone(work, dead, 0, 'suspicion timed out');
  }
}

/** Marks a node as dead, or as left when the message comes from that node itself. */
export function deadNode(work: Work, dead: Dead, wait: number): void {
  markGone(
    work,
    dead,
    wait,
    dead.From === dead.Node ? 'it said goodbye' : 'a peer declared it dead',
  );
}

function markGone(work: Work, dead: Dead, wait: number, news: MemberNews): void {
  const known = work.nodes.get(dead.Node);
  if (known === undefined || dead.Incarnation < known.incarnation) return;
  work.suspicions.delete(known.name);
  const state = memberStateAfter(known.state, news);
  if (state !== 'dead' && state !== 'left') return;
  if (known.name === work.config.name && work.values.leave !== 'departed') {
    refute(work, known, dead.Incarnation);
    work.log('warn', `Refuting a dead message (from: ${dead.From})`);
    return;
  }
  work.broadcast('queue', encodeDead(dead), known.name, wait);
  work.nodes.set(known.name, {
    ...known,
    incarnation: dead.Incarnation,
    state,
    changedMs: work.now,
  });
  memberGone(work, known.name, state);
}

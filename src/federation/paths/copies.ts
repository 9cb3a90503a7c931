/**
 * Finds hosts that are copies of a datacenter, such as one that was started from a disk image,
 * among the hosts that dial a gateway. `rivals.ts` says which of two hosts loses; the loser is
 * refused.
 *
 * If the winner still sends some seconds later, it is not a process that has just died, and the
 * loser learns that it is a copy. The copy stores that and repeats it in each greeting. So it stays
 * refused while the original or this gateway restarts, and also at gateways that have never seen
 * the original. A host that has gone back in time is refused in the same way while no other one
 * runs, and also learns what it lacks.
 */

import { printable } from '../../base/text/printable.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { HostGap } from '../../wire/lineage-stamp.ts';
import { COPIES_MAX } from '../../wire/tunnel/limits.ts';
import type { CopyReport, LogProgress } from '../../wire/tunnel/messages.ts';
import { judgeHistory } from '../lineage/judge.ts';
import { findLastCommonMs } from '../lineage/seen.ts';
import { timeText } from '../links/faults.ts';
import type { Applicant, Circumstances, Remote } from './admission.types.ts';
import {
  type Claimant,
  COPY_REMEDY,
  OLD_IMAGE_REFUSAL,
  rivalryOf,
  winsOverRival,
} from './rivals.ts';
import type { Greeting, Objection } from './tunnel.ts';

/**
 * The last bytes of a process that has died arrive within this time. A rival that still sends after
 * it is really running, so the other host is a clone and not its restart.
 */
const PROOF_MS = 3 * SECOND_MS;
/**
 * A refused gateway dials every four seconds. One that has not dialed for this long has stopped.
 */
const STOPPED_MS = 15 * SECOND_MS;
/**
 * The most gateway processes that are remembered for one datacenter. Beyond it, the one without a
 * tunnel that has not dialed for longest is forgotten.
 */
const RUNS_MAX = 128;

const VERDICTS = { copies: 'copy', unlisted: 'waits' } as const;

type Run = Remote['runs'][number];

export interface Ruling {
  readonly remote: Remote;
  /** Why the tunnel is refused; `undefined` if it may be open. */
  readonly objection: Objection | undefined;
}

/** Records that a host has dialed this gateway. */
export function withDial(remote: Remote, applicant: Applicant, nowMs: number): Remote {
  const { key, node, peer } = applicant;
  const name = runName(applicant);
  const startedMs = nowMs - (peer.host?.uptimeMs ?? 0);
  const first = { run: name, key, node, firstSeenMs: nowMs, startedMs };
  const known = remote.runs.find(({ run }) => run === name) ?? first;
  const latest = { ...known, host: peer.host, text: hostText(applicant), lastSeenMs: nowMs };
  const others = remote.runs.filter(({ run }) => run !== name);
  const hasTunnel = ({ run }: Run) => remote.tunnels.some((one) => runName(one) === run);
  const forgotten = others.length < RUNS_MAX ? undefined : others.find((one) => !hasTunnel(one));
  return { ...remote, runs: [...others.filter((one) => one !== forgotten), latest] };
}

/** Records how far the log of the host at the other end of a tunnel has come. */
export function withProgress(remote: Remote, number: number, progress: LogProgress): Remote {
  const sender = remote.tunnels.find(({ tunnel }) => tunnel === number);
  const run = sender && runOf(remote, sender);
  if (run?.host === undefined) return remote;
  const latest = { ...run, host: { ...run.host, progress } };
  return { ...remote, runs: remote.runs.map((one) => (one === run ? latest : one)) };
}

/**
 * Decides whether a host that has dialed may have its tunnel, or is refused as a clone or rival of
 * another host. It runs at the greeting, and again while the tunnel is open. `listed` has the node
 * names of the registered gateways of its datacenter.
 */
export function judgeHost(
  remote: Remote,
  applicant: Applicant,
  listed: ReadonlySet<string> | undefined,
  now: Circumstances,
): Ruling {
  const run = runOf(remote, applicant);
  if (run === undefined) return { remote, objection: 'this gateway has no record of the dial' };
  const [lost] = answering(remote).flatMap(({ tunnel, run: rival }) => {
    const rivalry = rivalryOf(run, rival, listed);
    return rivalry && winsOverRival(rival, run, listed) ? { tunnel, rival, rivalry } : [];
  });
  const rule = (change: Pick<Run, 'verdict' | 'contest' | 'gap'>): Ruling => {
    const { gap } = change;
    const runs = remote.runs.map((one) => (one === run ? { ...run, ...change, gap } : one));
    const objection: Ruling['objection'] =
      change.verdict === 'copy'
        ? { reason: gap ? OLD_IMAGE_REFUSAL : copyText(remote, run), isCopy: true, gap }
        : lost && `another host has the tunnel of ${remote.datacenter}: ${lost.rival.text}`;
    return { remote: { ...remote, runs }, objection };
  };
  if (isStillCopy(remote, run, now) || wasFoundOut(applicant.peer, now)) {
    return rule({ verdict: 'copy', gap: applicant.peer.host?.gap });
  }
  // A rival that still answers may be the process that was reverted. The contest below finds that out.
  if (!lost && (hasGoneBack(remote, run, now) || isOldImage(remote, run, listed))) {
    return rule({ verdict: 'copy', contest: undefined, gap: measureGap(remote, run, now) });
  }
  if (lost === undefined) return rule({ verdict: undefined, contest: undefined });
  const { run: name, key, host } = lost.rival;
  const sinceMs = run.contest?.rival.run === name ? run.contest.sinceMs : now.nowMs;
  const bothRun = (now.heardAtMs.get(lost.tunnel) ?? 0) >= sinceMs + PROOF_MS;
  return rule({
    verdict: bothRun ? VERDICTS[lost.rivalry] : undefined,
    contest: { rival: { run: name, key, host }, sinceMs },
  });
}

/** The refused hosts that still dial, for the warnings of the local servers. */
export function copyReports(remotes: Iterable<Remote>, nowMs: number): readonly CopyReport[] {
  return [...remotes]
    .flatMap((remote) =>
      remote.runs
        .filter(({ verdict, lastSeenMs }) => verdict && nowMs - lastSeenMs < STOPPED_MS)
        .filter((run) => !hasEndedByTakeOver(remote, run))
        .map((run) => ({
          of: remote.datacenter,
          refused: run.text,
          admitted: originalOf(remote, run),
          gap: run.gap,
        })),
    )
    .sort((a, b) => (a.refused < b.refused ? -1 : 1))
    .slice(0, COPIES_MAX);
}

/**
 * Whether a refused process has not dialed since its datacenter was started with `-take-over`. It is
 * then most likely the previous process of the chosen host, which must not be reported as a copy.
 */
function hasEndedByTakeOver({ runs }: Remote, refused: Run): boolean {
  const tookOverAt = ({ host }: Run): number => host?.progress?.tookOverAtMs ?? 0;
  return runs.some(
    (other) =>
      other.key === refused.key &&
      other.verdict === undefined &&
      other.firstSeenMs > refused.lastSeenMs &&
      tookOverAt(other) > tookOverAt(refused),
  );
}

function runName({ key, peer }: Applicant): string {
  return `${key} ${peer.host?.run ?? peer.id}`;
}

function runOf({ runs }: Remote, applicant: Applicant): Run | undefined {
  const name = runName(applicant);
  return runs.find(({ run }) => run === name);
}

/** Returns the gateway processes that have dialed this gateway and whose tunnel still answers. */
function answering(remote: Remote): readonly { readonly tunnel: number; readonly run: Run }[] {
  return remote.tunnels.flatMap((one) => {
    const counts = one.endpoint === undefined && one.peer.role === 'gateway' && !one.isSilent;
    const run = counts ? runOf(remote, one) : undefined;
    return run === undefined ? [] : { tunnel: one.tunnel, run };
  });
}

/**
 * Whether a host that was found to be a clone still counts as one. There are two exceptions. If the
 * host to which it lost has been expelled, it may be the successor. And if the primary has found
 * that other host to be the clone, both would otherwise stay refused here.
 */
function isStillCopy({ runs }: Remote, { verdict, contest }: Run, now: Circumstances): boolean {
  if (verdict !== 'copy' || contest === undefined) return false;
  const rival = runs.find(({ run }) => run === contest.rival.run) ?? contest.rival;
  return !wasFoundOut(rival, now) && !now.expelled.some(({ key }) => key === rival.key);
}

/** Whether the only server of a spoke has left the history that this datacenter has stored of it. */
function hasGoneBack({ datacenter }: Remote, { host }: Run, now: Circumstances): boolean {
  const known = now.knownStamps?.get(datacenter)?.stamp;
  const stamp = host?.progress?.stamp;
  if (!known || !stamp || known.servers.join() !== stamp.servers.join()) return false;
  return judgeHistory(known, stamp, 'outdated') === 'went-back';
}

/** What an old image lacks. Its host repeats this in its next greeting. */
function measureGap(remote: Remote, run: Run, now: Circumstances): HostGap {
  const stamp = run.host?.progress?.stamp;
  const seen = now.knownStamps?.get(remote.datacenter);
  const stamps = [seen?.stamp, ...remote.runs.map(({ host }) => host?.progress?.stamp)];
  return {
    sinceMs: seen && stamp ? findLastCommonMs(seen, stamp) : 0,
    untilMs: seen !== undefined && hasGoneBack(remote, run, now) ? seen.stamp.atMs : 0,
    chosenAtMs: Math.max(...stamps.map((one) => one?.chosenAtMs ?? 0)),
  };
}

/** Whether a host lacks writes of a process with its key that was admitted before it. */
function isOldImage({ runs }: Remote, run: Run, listed: ReadonlySet<string> | undefined): boolean {
  return runs.some(
    (other) =>
      other !== run &&
      other.key === run.key &&
      other.verdict === undefined &&
      other.contest === undefined &&
      lacksWrites(run.host?.progress, other.host?.progress) &&
      winsOverRival(other, run, listed),
  );
}

/**
 * Whether a process lacks writes that an `earlier` one with the same key has acknowledged. The stamps
 * decide that. The indexes are for a host that has not begun its epoch yet.
 */
function lacksWrites(own: LogProgress | undefined, earlier: LogProgress | undefined): boolean {
  if (own === undefined || earlier === undefined) return false;
  const verdict = own.stamp && earlier.stamp && judgeHistory(earlier.stamp, own.stamp, 'outdated');
  if (verdict !== undefined && verdict !== 'undecided') return verdict !== 'continues';
  if (own.tookOverAtMs !== earlier.tookOverAtMs) return own.tookOverAtMs < earlier.tookOverAtMs;
  return own.began < earlier.committed;
}

/**
 * Whether a host reports in its own greeting that it was found to be a clone. That does not count
 * if the server that found it was expelled since: a stolen hub could otherwise cut off its spokes
 * permanently.
 */
function wasFoundOut({ host }: Pick<Greeting, 'host'>, { expelled }: Circumstances): boolean {
  const accuser = host?.refusedBy;
  if (accuser === undefined) return false;
  return !expelled.some(({ key, isSealed }) => key === accuser && isSealed);
}

/** Names the host that is admitted in place of `copy`; '' if no other host has a tunnel now. */
function originalOf(remote: Remote, copy: Claimant): string {
  const others = answering(remote).map(({ run }) => run);
  return (others.find(({ node }) => node === copy.node) ?? others[0])?.text ?? '';
}

function copyText(remote: Remote, copy: Run): string {
  const original = originalOf(remote, copy);
  const admitted = original === '' ? '' : ` The other host is ${original}.`;
  return `this host is taken for a second copy of ${remote.datacenter}.${admitted} ${COPY_REMEDY}`;
}

function hostText({ node, from, peer: { host } }: Applicant): string {
  const name = printable(node.slice(0, 128)) || 'a gateway';
  if (host === undefined) return `${name} at ${from}`;
  const nat = host.address === from ? '' : `seen as ${from}, `;
  return `${name} at ${host.address} (${nat}started ${timeText(host.startedAtMs)})`;
}

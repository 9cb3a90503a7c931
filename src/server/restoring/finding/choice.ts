/**
 * Decides which backup of a store is the newest genuine one. The rule for all doubt is the same:
 * stop, say why, and let the operator name a backup. A newer file is passed over only if it is
 * known not to be a backup of this datacenter, and then a note says so.
 */

import { inSentence, mobius } from '../../../base/shell/command.ts';
import type { Label } from '../../../federation/backups/label.ts';
import { type BackupLabel, doubtAboutNewest } from '../../../federation/backups/names.ts';
import { judgeHistory } from '../../../federation/lineage/judge.ts';
import type { Finding } from './inspection.ts';

/** What the restoring host demands of a backup's signature, from its recovery key and its flags. */
export interface Trust {
  /**
   * Whether the recovery key has only ever been used for signed backups, so that a backup without a
   * proof of origin by this key is suspect.
   */
  readonly demandsProof: boolean;
  /** The fingerprint that `-signer` demands. */
  readonly signer: string | undefined;
  /** Whether `-unsigned` is given. It counts only for a backup that the operator names. */
  readonly allowsUnsigned: boolean;
}

export interface Candidate extends BackupLabel {
  readonly Name: string;
  readonly finding: Finding;
}

export type Choice<One> =
  | { readonly refusal: string }
  | { readonly taken: One; readonly earlier: One | undefined; readonly notes: readonly string[] };

const OTHER_KEY = 'it was encrypted to another recovery key';

/**
 * Says why a backup cannot be read or trusted, given the `finding` from its header; `undefined` if
 * it may be restored.
 */
export function objectionTo(name: string, finding: Finding, trust: Trust): string | undefined {
  if (finding.kind === 'other key') return `${name} cannot be read: ${OTHER_KEY}`;
  if (finding.kind !== 'opens') return `${name} cannot be read: ${finding.reason}`;
  const { label } = finding;
  if (label === undefined) {
    if (trust.allowsUnsigned || (!trust.demandsProof && trust.signer === undefined)) return;
    return `${name} is unsigned, so anybody who knows the public recovery key may have written it. If you know that your own server has made it, name this backup and add -unsigned`;
  }
  if (trust.signer !== undefined && trust.signer !== label.signer) {
    return `${name} is signed by ${label.signer}, not by ${trust.signer}`;
  }
  if (label.isProven || !trust.demandsProof) return undefined;
  if (trust.signer !== undefined || trust.allowsUnsigned) return undefined;
  // The message leaves the signer's fingerprint out: an operator who copied it into `-signer` would
  // trust whoever wrote the file.
  return `${name} has no proof by this recovery key, so anybody who knows the public key may have written it. If its servers were given only the public key, add -signer with the fingerprint that ${inSentence(mobius('backup now'))} printed there, or name this backup and add -unsigned`;
}

/**
 * Chooses the newest genuine backup, or returns a refusal if there is any doubt. `all` are the
 * encrypted backups under one datacenter's name, newest first. `place` is the prefix of file names
 * in messages.
 */
export function choose<One extends Candidate>(
  all: readonly [One, ...One[]],
  trust: Trust,
  place: string,
): Choice<One> {
  const strict = { ...trust, allowsUnsigned: false };
  const good = mostTrusted(all.filter((one) => !objectionTo(one.Name, one.finding, strict)));
  const [taken, earlier] = good;
  if (taken === undefined) {
    const { Name, finding } = all.find((one) => one.finding.kind !== 'other key') ?? all[0];
    return { refusal: objectionTo(Name, finding, strict) ?? '' };
  }
  const newer = all.slice(0, all.indexOf(taken));
  const obstacle = newer.find((one) => !isOfAnother(one, taken, trust));
  const refusal =
    twoSigners(good, place) ??
    (obstacle && obstacleText(obstacle, taken, place)) ??
    twoLives(good, place) ??
    describeRevert(good, place) ??
    doubtAboutNewest(good, place);
  if (refusal !== undefined) return { refusal: withMostWrites(refusal, good, place) };
  const [first] = newer;
  const more = newer.length > 1 ? ` and ${newer.length - 1} more are` : ' is';
  const note = `${first?.Name}${more} newer, but of another federation or another recovery key`;
  return { taken, earlier, notes: first === undefined ? [] : [note] };
}

/**
 * Adds the backup with the highest Raft index to a refusal that does not name it. Refusals offer the
 * backups with the latest dates, but a wrong clock can give the newest backup an earlier date.
 */
function withMostWrites(refusal: string, good: readonly Candidate[], place: string): string {
  const fullest = good.reduce((most, one) => (one.index > most.index ? one : most));
  if (fullest === good[0]) return refusal;
  const source = place + fullest.Name;
  const offer = refusal.includes(source)
    ? refusal
    : `${refusal}. ${source} is dated earlier, but has the most writes: it may be the newest, if a clock was wrong`;
  // A trial restore keeps the signing key, and raises the index above that of the original.
  const [own, newest] = [fullest, good[0]].map((one) => one && labelOf(one));
  if (own?.signer !== newest?.signer || own?.life === newest?.life) return offer;
  return `${offer}. Other servers have made ${source}, so it may be of a trial restore: check it with ${inSentence(mobius('backup verify', {}, source))}, adding the flags for keys and signers that you gave here`;
}

function labelOf({ finding }: Candidate): Label | undefined {
  return 'label' in finding ? finding.label : undefined;
}

/**
 * Keeps only the best-authenticated backups. If any has a proof by the recovery key, only those
 * count, since the others could be forgeries.
 */
function mostTrusted<One extends Candidate>(acceptable: readonly One[]): readonly One[] {
  const proven = acceptable.filter((one) => labelOf(one)?.isProven);
  if (proven.length > 0) return proven;
  // Unsigned backups are dropped only if they are newer than all signed ones. Those from before an
  // upgrade stay, so that a later start without data is still noticed.
  const firstSigned = acceptable.findIndex((one) => labelOf(one) !== undefined);
  return acceptable.slice(Math.max(0, firstSigned));
}

function isOfAnother(one: Candidate, taken: Candidate, trust: Trust): boolean {
  const [signer, own] = [labelOf(one)?.signer, labelOf(taken)?.signer];
  if (own === undefined || signer === own) return false;
  if (one.finding.kind === 'other key') return true;
  return signer !== undefined && trust.signer !== undefined;
}

function obstacleText({ Name, finding }: Candidate, taken: Candidate, place: string): string {
  const genuine = `${place}${taken.Name}`;
  switch (finding.kind) {
    case 'unreadable':
      return `${Name} cannot be read: ${finding.reason}. It may be the newest backup: try again when the store answers`;
    case 'bad':
      return `${Name} cannot be read: ${finding.reason}. The backup before it is ${genuine}`;
    case 'other key':
      return `${Name} cannot be read: ${OTHER_KEY}. Give that key, or name ${genuine}, the newest that this key opens`;
    case 'opens':
      return `${Name} is ${finding.label ? 'without a proof by this recovery key' : 'unsigned'}, unlike the backups before it, so it may be forged. The newest that is known to be genuine is ${genuine}`;
  }
}

/**
 * Returns the newest signed backup of each signing key, or of each group of servers (`life`),
 * newest first.
 */
function newestBy(good: readonly Candidate[], field: 'signer' | 'life'): readonly Candidate[] {
  const signed = good.filter((one) => labelOf(one) !== undefined);
  const fieldOf = (one: Candidate) => labelOf(one)?.[field];
  return signed.filter((one) => one === signed.find((other) => fieldOf(other) === fieldOf(one)));
}

function twoSigners(good: readonly Candidate[], place: string): string | undefined {
  const newest = newestBy(good, 'signer');
  if (newest.length < 2) return undefined;
  const each = newest.map((one) => `${place}${one.Name} is the newest by ${labelOf(one)?.signer}`);
  return (
    `several datacenters named ${newest[0]?.datacenter} have backups here for this recovery key: two federations share the place, ` +
    `or one was started again without its data, so the newest backup may be empty or another's. ` +
    `Name one, or add -signer: ${each.join(', and ')}`
  );
}

/**
 * Returns a refusal if two groups of servers ("lives") have made backups in overlapping periods. A
 * restore ends one life and begins the next, so an overlap shows an original and its clone.
 */
function twoLives(good: readonly Candidate[], place: string): string | undefined {
  const [newest, other] = newestBy(good, 'life');
  if (newest === undefined || other === undefined) return undefined;
  const first = good.findLast((one) => labelOf(one)?.life === labelOf(newest)?.life);
  if (first === undefined || good.indexOf(first) < good.indexOf(other)) return undefined;
  return (
    `two copies of ${newest.datacenter} have made backups at the same time, as after a trial restore. ` +
    `Name one: ${place}${newest.Name} is the newest of one copy, and ${place}${other.Name} of the other`
  );
}

/** Returns a refusal if the newest backup lacks changes that an earlier one has, and nobody has agreed. */
function describeRevert(good: readonly Candidate[], place: string): string | undefined {
  const [newest, ...earlier] = good;
  const stamp = newest && labelOf(newest)?.stamp;
  if (newest === undefined || stamp === undefined) return undefined;
  const fuller = earlier.find((one) => {
    const known = labelOf(one)?.stamp;
    return known !== undefined && judgeHistory(known, stamp, 'outdated') === 'went-back';
  });
  if (fuller === undefined) return undefined;
  return (
    `${newest.datacenter} has gone back in time, or a copy of it has made backups, so each of two backups has changes that the other lacks. ` +
    `Name one: ${place}${fuller.Name} is the last of one history, and ${place}${newest.Name} of the newer one`
  );
}

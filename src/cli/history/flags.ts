/** How the commands of the history name objects, moments and changes. */

import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { isDate, momentOf } from '../../model/history/times.ts';
import { parseCaller, recordedIntention } from '../../model/intention/caller.ts';
import { UsageError } from '../command.ts';
import type { Foreseen } from '../effect/foresight.ts';
import { demandSlash } from '../effect/prefixes.ts';

const LOCAL_TIME =
  /^(?:(\d{4})-(\d\d)-(\d\d))?[T ]?(?:([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?)?$/i;
const ID = /^#?([1-9]\d*(?:\.[1-9]\d*)?)(?:@(\S+))?$/;

export const TIME_HELP = `A TIME is a span before now (90m, 12h, 3d), a local time (02:14, or
'2026-03-01 02:14:07'), or an RFC 3339 time with its zone.`;

export const KEY: FlagSpec = { name: 'key', kind: 'string', help: 'One key.' };
export const PREFIX: FlagSpec = {
  name: 'prefix',
  kind: 'string',
  help: 'All keys that begin with this.',
  mayBeEmpty: true,
};
export const ENTRY: FlagSpec = {
  name: 'entry',
  kind: 'string',
  help: 'One config entry, as KIND/NAME.',
};
export const INTENTION: FlagSpec = {
  name: 'intention',
  kind: 'string',
  help: 'One intention, as SOURCE,DESTINATION.',
};

/** The object that `-key`, `-entry` or `-intention` names; `undefined` without any of them. */
export function objectOf(
  flags: Flags,
): { readonly kind: string; readonly name: string } | undefined {
  const given = [KEY, ENTRY, INTENTION]
    .filter(({ name }) => flags.has(name))
    .map(({ name }) => name);
  const [flag] = given;
  if (flag === undefined) return undefined;
  if (given.length > 1 || flags.has('prefix')) {
    throw new UsageError('Give only one of -key, -entry, -intention and -prefix');
  }
  const name = flags.string(flag) ?? '';
  if (name === '') throw new UsageError(`-${flag} needs a name`);
  if (flag === 'key') return { kind: 'key', name: withoutSlash(name) };
  if (flag === 'entry') {
    if (!/^[^/]+\/./.test(name))
      throw new UsageError('-entry is KIND/NAME, as in service-defaults/web');
    return { kind: 'config', name };
  }
  const names = name.split(/,|->|=>/).map((one) => one.trim());
  if (names.length !== 2 || names.includes('')) {
    throw new UsageError('-intention is SOURCE,DESTINATION, as in web,db');
  }
  // The history has one name for each, and the `intention` commands take several.
  const [source = '', destination = ''] = names;
  return {
    kind: 'intention',
    name: recordedIntention(parseCaller(source), destination.replace(/^default\//, '')),
  };
}

/** For a command that changes what is recorded below `-prefix`, where also deleted keys count. */
export async function foreseePrefix(_api: unknown, flags: Flags): Promise<Foreseen> {
  const given = flags.string('prefix');
  if (given === undefined) return {};
  return { doubt: demandSlash(given, flags, (prefix) => ({ flags: { prefix: [prefix] } })) };
}

/** The `kv` commands drop a leading slash too. */
export function withoutSlash(key: string): string {
  return key.length > 1 && key.startsWith('/') ? key.slice(1) : key;
}

/** The moment in a flag, as RFC 3339. It is fixed here, so that several requests mean the same one. */
export function timeIn(flags: Flags, name: string, nowMs: number): string | undefined {
  const text = flags.string(name)?.trim();
  if (text === undefined) return undefined;
  const ms = text === '' ? undefined : (momentOf(text, nowMs) ?? localMoment(text, nowMs));
  if (ms === undefined) throw new UsageError(`-${name} is no time. ${TIME_HELP}`);
  return new Date(ms).toISOString();
}

/** A time of day without a date is the last one that has passed. */
function localMoment(text: string, nowMs: number): number | undefined {
  const parts = LOCAL_TIME.exec(text)
    ?.slice(1)
    .map((part) => (part === undefined ? undefined : Number(part)));
  if (parts === undefined || parts.every((part) => part === undefined)) return undefined;
  const [year, month = 0, day = 0, hour = 0, minute = 0, second = 0] = parts;
  if (year !== undefined) {
    return isDate(year, month, day)
      ? new Date(year, month - 1, day, hour, minute, second).getTime()
      : undefined;
  }
  const moment = new Date(nowMs);
  if (moment.setHours(hour, minute, second, 0) > nowMs) moment.setDate(moment.getDate() - 1);
  return moment.getTime();
}

/** `4711`, `4711.2` or `4711@shop`. Each datacenter numbers its own changes. */
export function idIn(flags: Flags): {
  readonly id: string | undefined;
  readonly dc: string | undefined;
} {
  const [word, more] = flags.rest;
  const named = flags.string('datacenter');
  if (word === undefined) return { id: undefined, dc: named };
  const [, id, dc] = ID.exec(word) ?? [];
  if (id === undefined || more !== undefined) {
    throw new UsageError(
      `${JSON.stringify(more ?? word)} is no ID of a change, such as 4711 or 4711@shop`,
    );
  }
  if (dc !== undefined && named !== undefined && dc !== named) {
    throw new UsageError('The ID and -datacenter name different datacenters');
  }
  return { id, dc: dc ?? named };
}

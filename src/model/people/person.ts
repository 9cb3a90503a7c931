/**
 * The person on a token. Such a token is the person's **session**: it always expires, and its certificates end
 * with it. Only servers write this record, at a login or when a guest redeems an invitation.
 */

import type { TypeOf } from '../../wire/msgpack/schema.ts';
import type { Caller } from '../intention/caller.ts';
import { FEW, fileText, listOf, shortText, storedRecord } from '../limits/limits.ts';
import { field, optional } from '../record.ts';
import { GROUP, GUEST, PERSON } from './names.ts';

/** The `BindType` of a binding rule that puts a person into the group `BindName`. */
export const BIND_GROUP = 'people';
/** The `BindType` of a binding rule that lets a person read the sites that match `BindName`. */
export const BIND_SITE_READ = 'site-read';

export function bindsPeople(bindType: string): boolean {
  return bindType === BIND_GROUP || bindType === BIND_SITE_READ;
}

export const ACLPerson = storedRecord('ACLPerson', {
  Name: shortText,
  /** The auth method; empty for a guest. */
  Method: optional(shortText),
  /** The datacenter that has admitted the person. Only that one signs their certificates. */
  Datacenter: shortText,
  /** Sorted. */
  Groups: optional(listOf(shortText, FEW)),
  /** The patterns of the sites that the person may read; sorted. */
  Reads: optional(listOf(shortText, FEW)),
  /** What the provider has last said, as JSON, so that a change of the binding rules applies at once. */
  Claims: field(fileText, { internal: true }),
});
export type ACLPerson = TypeOf<typeof ACLPerson>;

/** As intentions and records write it, such as `person:ann@example.com` or `guest:bob`. */
export function callerNameOf({ Name, Method }: Pick<ACLPerson, 'Name' | 'Method'>): string {
  return (Method === '' ? GUEST : PERSON) + Name;
}

/** The caller that intentions are compared with. `Peer` names the place of the person, if it is another one. */
export function toPersonCaller(name: string, groups: readonly string[] | null, Peer = ''): Caller {
  return { Name: name, Peer, Groups: (groups ?? []).map((group) => GROUP + group) };
}

export function readsSite(person: ACLPerson | null | undefined, site: string): boolean {
  return (person?.Reads ?? []).some((pattern) => matchesSite(pattern, site));
}

export function matchesSite(pattern: string, site: string): boolean {
  return pattern.endsWith('*') ? site.startsWith(pattern.slice(0, -1)) : site === pattern;
}

/** Two records give the same rights if these texts are equal. */
export function describeRights(person: ACLPerson | null): string {
  if (person === null) return '';
  const { Datacenter, Groups, Reads } = person;
  return JSON.stringify([callerNameOf(person), Datacenter, Groups ?? [], Reads ?? []]);
}

export function hasRightsOfPerson(person: ACLPerson | null): boolean {
  return !!(person?.Groups?.length || person?.Reads?.length);
}

/** Whether `after` lacks a group, or a pattern of sites, that `before` has. */
export function narrowsPerson(before: ACLPerson | null, after: ACLPerson | null): boolean {
  const lacks = (key: 'Groups' | 'Reads') =>
    before?.[key]?.some((one) => !after?.[key]?.includes(one)) === true;
  return lacks('Groups') || lacks('Reads');
}

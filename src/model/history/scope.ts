/**
 * Which writes belong to a command. They carry no mark of it: most are made later, by an agent or by the
 * servers, with other tokens and in other datacenters. So a command states its scope, and a reader
 * folds what falls into that. Folding removes nothing from an answer.
 */

import { SECOND_MS } from '../../base/time.ts';
import type { StoredChange } from './change.ts';

/**
 * - `caller`: keys, entries and intentions that its token has written while it ran.
 * - `service`: the permit, the intentions and the registrations of its `Service` on its `Node`.
 * - `set-up`: what the servers make for a node that starts or joins.
 */
export type Scope = 'caller' | 'service' | 'set-up';

/** How long writes go on after the command has returned. */
const SETTLING_MS: Readonly<Record<Scope, number>> = {
  caller: 0,
  service: 10 * SECOND_MS,
  'set-up': 30 * SECOND_MS,
};
/** By how much the clocks of two datacenters are allowed to differ. */
export const SKEW_MS = 2 * SECOND_MS;

const OF_CALLER = ['key', 'lock', 'config', 'intention'];
const OF_CATALOG = ['node', 'service', 'check', 'health'];
const OWN_SERVICES = ['', 'consul', 'mesh-gateway'];

export type PlacedChange = StoredChange & { readonly Datacenter: string };

/** A command, or the start of a server, with the time up to which writes may belong to it. */
export interface Head {
  readonly change: PlacedChange;
  readonly scope: Scope;
  readonly endMs: number;
}

/** The `Action` of a command that has ended at this time. */
export function scopeAction(scope: Scope, endMs: number): string {
  return `${scope} ${endMs}`;
}

export function headOf(change: PlacedChange): Head | undefined {
  const [word = '', end] = change.Action.split(' ');
  if (change.Kind === 'server' && word === 'started')
    return { change, scope: 'set-up', endMs: change.TimeMs };
  if (change.Kind !== 'command' || !Object.hasOwn(SETTLING_MS, word)) return undefined;
  return { change, scope: word as Scope, endMs: Number(end) };
}

export function lastWriteMs({ scope, endMs }: Head): number {
  return endMs + SETTLING_MS[scope] + SKEW_MS;
}

export function belongsTo(head: Head, change: PlacedChange): boolean {
  const { change: command, scope, endMs } = head;
  const isHere = change.Datacenter === command.Datacenter;
  const slackMs = isHere ? 0 : SKEW_MS;
  const isWithin = (afterMs: number): boolean =>
    change.TimeMs >= command.TimeMs - slackMs && change.TimeMs <= endMs + afterMs + slackMs;
  // A check that begins to fail is news, whatever has caused it.
  const isAlarm = change.Kind === 'health' && change.Health !== 'passing';
  if (change === command || isAlarm || !isWithin(SETTLING_MS[scope])) return false;
  const isOfCaller = isWithin(0) && change.Author.Token === command.Author.Token;
  if (scope === 'caller') {
    const isSameClient = isOfCaller && change.Author.From === command.Author.From;
    return isHere && isSameClient && OF_CALLER.includes(change.Kind);
  }
  if (scope === 'set-up') return isHere && isSetUp(command, change);
  if (!OF_CATALOG.includes(change.Kind)) return isOfCaller && isAccessOf(command, change);
  const { Node, Service } = command;
  return (
    isHere && change.Node === Node && [Service, `${Service}-sidecar-proxy`].includes(change.Service)
  );
}

function isSetUp(start: StoredChange, { Kind, Author, Node, Service }: StoredChange): boolean {
  if (Kind === 'acl') return Author.By === 'server';
  if (!OF_CATALOG.includes(Kind) || !OWN_SERVICES.includes(Service)) return false;
  return (
    Node === start.Name || (Author.By === 'server' && Service === 'consul' && Kind !== 'service')
  );
}

/** The policy and the token of a permit have the service in their names. */
function isAccessOf(command: StoredChange, change: StoredChange): boolean {
  const { Node, Service } = command;
  if (change.Kind === 'acl') {
    return (
      change.Name.startsWith(`policy/host-${Service}-`) ||
      change.Text.includes(`service ${Service} on ${Node}`)
    );
  }
  // `expose` and `reach` make the permit that they need.
  if (change.Kind === 'command')
    return change.Name === 'permit' && command.Name !== 'permit' && change.Service === Service;
  return change.Kind === 'intention' && change.Service === Service;
}

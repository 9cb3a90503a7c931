/**
 * Serves the `Membership.…` methods: nodes read and enter the record of members, operators expel a
 * node, and datacenters exchange expulsions. Changes go to the actor `member-record`.
 */

import { X509Certificate } from 'node:crypto';
import { barredIn } from '../../federation/members/barred.ts';
import { expelledText, spkiIn } from '../../federation/members/check.ts';
import { digestOf } from '../../federation/members/digest.ts';
import { expellingIn } from '../../federation/members/expelling.ts';
import { expulsionsIn, keyOf, membershipOf, membersIn } from '../../federation/members/records.ts';
import { serverOfMember } from '../../model/cluster/consul-tags.ts';
import type { Member } from '../../model/cluster/member.ts';
import { releaseOf } from '../../model/cluster/release.ts';
import { ChangeProgress } from '../../model/federation/federation-change.ts';
import { ExpelPlan, RecordedNode } from '../../model/federation/membership.ts';
import { type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/membership.ts';
import type { MembersCaller, MembersDeps } from '../members/deps.ts';
import { unrecordedMembers } from '../members/expel-plan.ts';
import { progressOf } from '../members/expel-steps.ts';
import { takeExpulsions } from '../members/spreading.ts';
import type { ReadDeps } from './deps.ts';
import { answerRead, readable } from './read.ts';

/** `waiting`: what the running expulsion waits for; only the leader's memory has it. */
export function membershipEndpoints(
  deps: MembersCaller,
  reading: ReadDeps,
  waiting: () => string,
): readonly ServedMethod[] {
  const { store } = deps;
  const current = () => readable(reading, { AllowStale: false, RequireConsistent: true });
  return [
    serve(method.MEMBERSHIP_READ, (request, origin) =>
      answerRead(reading, request, origin, (reader) => membershipOf(reader, request.Node)),
    ),
    serve(method.MEMBERSHIP_BARRED, (request, origin) =>
      answerRead(reading, request, origin, (reader) => barredIn(reader, deps.datacenter)),
    ),
    serve(method.MEMBERSHIP_ENROL, (request) =>
      deps.changeMembers('enrol', request).then(() => ({})),
    ),
    serve(method.MEMBERSHIP_EXCHANGE, async ({ Expulsions }) => {
      await current();
      return takeExpulsions(deps, Expulsions);
    }),
    serve(method.MEMBERSHIP_EXPEL, async (request) => {
      const Node = request.Node.toLowerCase();
      const plan = await deps.changeMembers('expel', { ...request, Node });
      return ExpelPlan.of({ RunsIn: deps.datacenter, ...plan });
    }),
    serve(method.MEMBERSHIP_PROGRESS, async () => {
      await current();
      const latest = expellingIn(store.view());
      return latest === null ? ChangeProgress.zero() : progressOf(latest, waiting());
    }),
    serve(method.MEMBERSHIP_LIST, async (request) => {
      await readable(reading, request);
      return recordedNodes(deps);
    }),
  ];
}

/** Anybody may ask, so the answer names a node only to the holder of its certificate. */
export function verdictEndpoint({ store }: MembersDeps): ServedMethod {
  return serve(method.MEMBERSHIP_VERDICT, ({ Certificate }) => {
    const key = digestOf(spkiIn(new X509Certificate(Certificate)));
    const expelled = expulsionsIn(store.view()).find(({ Key }) => Key === key);
    return expelled === undefined ? '' : expelledText(expelled);
  });
}

export function termEndpoint({ consensus }: MembersDeps): ServedMethod {
  return serve(method.MEMBERSHIP_TERM, () => consensus.view().term);
}

function recordedNodes(deps: MembersDeps): readonly RecordedNode[] {
  const view = deps.store.view();
  const time = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
  const inGossip = new Map([...deps.lan()].map(([name, member]) => [name.toLowerCase(), member]));
  const presenceOf = (member: Member | undefined) => ({
    Status: member?.status ?? 'unseen',
    Address: member?.address ?? '',
    Release: releaseOf(member?.tags ?? {}),
    OfflineSince:
      member?.failedMs === undefined
        ? ''
        : time(deps.clock.now() - (deps.clock.monotonic() - member.failedMs)),
  });
  return [
    ...membersIn(view).map((node) => ({
      Node: node.name,
      Role: node.role,
      State: 'member',
      Key: keyOf(node),
      Since: time(node.sinceMs),
      ...presenceOf(inGossip.get(node.name.toLowerCase())),
    })),
    ...unrecordedMembers(deps, view).map((member) =>
      RecordedNode.of({
        Node: member.name,
        Role: serverOfMember(member) === null ? 'client' : 'server',
        State: 'unrecorded',
        ...presenceOf(member),
      }),
    ),
    ...expulsionsIn(view)
      .filter(({ Datacenter }) => Datacenter === deps.datacenter)
      .sort((a, b) => a.AtMs - b.AtMs)
      .map(({ Node, NodeID, Role, Key, AtMs }) =>
        RecordedNode.of({
          // A restore knows a server that is newer than its backup only by its ID.
          Node: Node || NodeID,
          Role,
          State: 'expelled',
          Key,
          Since: time(AtMs),
        }),
      ),
  ];
}

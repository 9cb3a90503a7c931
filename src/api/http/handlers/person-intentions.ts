/** Answers `/v1/connect/intentions/check` for a person or a guest, whose groups only their sessions tell. */

import { textOf } from '../../../base/errors/text.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
import { type Caller, callerText } from '../../../model/intention/caller.ts';
import { admitsCaller } from '../../../model/intention/enforced.ts';
import { GROUP, GUEST, PERSON } from '../../../model/people/names.ts';
import { toPersonCaller } from '../../../model/people/person.ts';
import { PEOPLE_LIST } from '../../../rpc/methods/people.ts';
import type { HttpContext } from '../context.ts';
import { badRequest, type HttpRequest } from '../message.ts';
import { written } from '../options.ts';
import { intentionsTo, type PeerCall } from './peer-intentions.ts';

export function isOnePerson({ Name }: Caller): boolean {
  return Name.startsWith(PERSON) || Name.startsWith(GUEST);
}

/** Whether a session of the caller may connect. Rejects if that depends on groups that are not known. */
export async function isPersonAllowed(http: HttpRequest, context: HttpContext, call: PeerCall) {
  const { caller } = call;
  const rules = await intentionsTo(http, context, call);
  const terms = { byDefault: 'deny', nowMs: context.clock.now() } as const;
  const admits = (one: Caller): boolean => admitsCaller(rules, one, terms);
  const alone = admits(caller);
  const matters = ({ SourceName }: (typeof rules)[number]): boolean =>
    SourceName.startsWith(GROUP) && admits({ ...caller, Groups: [SourceName] }) !== alone;
  if (!rules.some(matters)) return alone;

  const group = callerText({ Name: `${GROUP}GROUP`, Peer: caller.Peer });
  const undecided = (why: string) =>
    badRequest(
      `That depends on the groups of ${caller.Name}, ${why}. Check ${group} for each of them.`,
    );
  const asked = written(http, context);
  const request = DCSpecificRequest.of({ ...asked, Datacenter: caller.Peer || asked.Datacenter });
  const { People } = await context.rpc
    .call(PEOPLE_LIST, request, http.signal)
    .catch((error: unknown) => {
      throw undecided(`which cannot be read (${textOf(error)})`);
    });
  const sessions = (People ?? []).filter(({ Caller }) => Caller === caller.Name);
  if (sessions.length === 0) throw undecided('who is not logged in here');
  return sessions.some(({ Groups }) => admits(toPersonCaller(caller.Name, Groups, caller.Peer)));
}

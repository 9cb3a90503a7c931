/**
 * The steps that the commands `federation promote`, `remove`, `admit` and `expel` share: fetch the
 * plan, ask the operator to confirm it, and print the progress.
 */

import { textOf } from '../../base/errors/text.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import type { ChangePlan, ChangeProgress } from '../../model/federation/federation-change.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import { pause } from '../../world/pause.ts';
import type { Clock } from '../../world/world.ts';
import type { AgentApi, Query } from '../agent-api.ts';
import { IF_EXISTS } from '../changes.ts';
import { CommandError } from '../command.ts';
import type { Noting, OutcomePart } from './outcome.ts';
import { planText, section } from './plan-text.ts';

const PATH = '/v1/operator/federation';
const REFUSED = 409;
const POLL_MS = 100;
const ANSWER_LIMIT_MS = 60_000;
/** The command ends after this time in one phase. The change goes on without it. */
const PHASE_LIMIT_MS = 60_000;

const PHASES: Readonly<Record<string, (name: string) => string>> = {
  preparing: (name) => `Preparing ${name}`,
  draining: (name) => `Holding global writes until ${name} has all`,
  released: (name) => `Handing over to ${name}`,
  taking: (name) => `Making ${name} the primary`,
  removing: (name) => `Recording the removal of ${name}`,
  spreading: () => 'Waiting for all datacenters to follow',
  trusting: () => 'Publishing the new CA root',
  revoking: () => 'Finishing',
  unseating: (name) => `Recording the expulsion of ${name}`,
  clearing: () => 'Deleting its entries and tokens',
  sealing: () => 'Refusing the certificates that it could sign',
};

export interface Session extends Noting {
  readonly api: Pick<AgentApi, 'ask' | 'get' | 'put' | 'post' | 'delete'>;
  readonly clock: Clock;
  readonly flags: Pick<Flags, 'bool'>;
  readonly verb: 'promote' | 'remove' | 'admit' | 'expel' | 'accept-revert';
  readonly name: string;
}

/** Sends the request for a plan or a change. Throws if the leader refuses it. */
export async function request(session: Session, query: Query): Promise<ChangePlan> {
  const plan = await askFor<ChangePlan>(session, query);
  if (plan.Refusals.length > 0) session.terminal.out(planText(plan, session.name));
  return unlessRefused(plan);
}

/** With `-if-exists`: whether the leader refuses the plan because it does not know the name. */
export async function isGone(session: Session, absent: string): Promise<boolean> {
  if (!session.flags.bool(IF_EXISTS.name)) return false;
  const { Refusals } = await askFor<ChangePlan>({ ...session, note: () => {} }, { plan: true });
  const isAbsent = Refusals.some((text) => text.includes(absent));
  if (isAbsent) session.note({});
  return isAbsent;
}

export function unlessRefused<Plan extends Pick<ChangePlan, 'Refusals'>>(plan: Plan): Plan {
  if (plan.Refusals.length === 0) return plan;
  throw new CommandError(section('Nothing was changed:', plan.Refusals).trimEnd());
}

export async function askFor<Plan extends OutcomePart>(
  session: Session,
  query: Query,
): Promise<Plan> {
  const { api, verb, name } = session;
  const asked = { path: `${PATH}/${verb}`, query: { ...query, name }, timeoutMs: ANSWER_LIMIT_MS };
  const { status, body } = await api.ask({ method: 'PUT', ...asked });
  const text = body.toString('utf8');
  if (status !== 200 && status !== REFUSED) throw new CommandError(failure(session, status, text));
  const plan = JSON.parse(text) as Plan;
  session.note(plan);
  return plan;
}

function failure({ verb, name, flags }: Session, status: number, text: string): string {
  const action = verb === 'accept-revert' ? 'accept the revert of' : verb;
  const error = `Error: cannot ${action} ${name}: ${new UnexpectedStatusError(status, text).message}`;
  const isForced = verb === 'promote' && flags.bool('force');
  const asked = isForced ? name : 'the primary';
  if (verb === 'accept-revert' && text.includes('this is an untrusted site')) {
    return `${error}\nRun this command on a host of ${name}.`;
  }
  if (status === 403) return `${error}\nThe token needs operator:write and acl:write.`;
  const isOlder = status === 404 || isUnknownMethod(text);
  if (verb === 'accept-revert' && !isOlder) {
    return `${error}\nIf ${name} is offline or its tunnel is refused, run this command on its own host.`;
  }
  if (verb === 'expel' || verb === 'accept-revert') {
    return isOlder ? `${error}\nThis agent or the leader is Consul.` : error;
  }
  if (isOlder) {
    return `${error}\nThis agent or ${asked} is Consul. docs/operate/move-the-primary.md has the steps by hand.`;
  }
  if (isForced) return `${error}\nCheck the name, or run the command in ${name} itself.`;
  return `${error}\nIf the primary is lost, "mobius federation promote -force NAME" makes another datacenter the primary.`;
}

/** Prints each phase. Resolves when the change is done, and throws if it has failed. */
export async function follow(
  session: Session,
  { RunsIn }: Pick<ChangePlan, 'RunsIn'>,
  begun: ChangeProgress,
): Promise<ChangeProgress> {
  const { api, clock, terminal, name } = session;
  let [progress, shown, waiting, sinceMs] = [begun, '', '', 0];
  for (;;) {
    if (progress.ID !== begun.ID) throw new CommandError('Another change has replaced this one.');
    if (progress.Phase === 'done') {
      session.note({ Unanswered: progress.Unanswered });
      return progress;
    }
    if (progress.Phase === 'failed') throw new CommandError(`Failed: ${progress.Error}`);
    if (progress.Phase !== shown) {
      [shown, sinceMs] = [progress.Phase, clock.monotonic()];
      terminal.out(`==> ${PHASES[shown]?.(name) ?? shown}\n`);
    }
    if (clock.monotonic() - sinceMs > PHASE_LIMIT_MS) throw stuck(session, shown, RunsIn, waiting);
    terminal.status?.(waiting);
    await pause(clock, POLL_MS);
    try {
      const body = await api.get(`${PATH}/${session.verb === 'expel' ? 'expel' : 'progress'}`, {
        dc: RunsIn,
      });
      progress = JSON.parse(body.toString('utf8')) as ChangeProgress;
      waiting = progress.Waiting;
    } catch (error) {
      // A failed call may be due to an election. The next leader goes on with the change, so the
      // command keeps asking.
      waiting = textOf(error);
    }
  }
}

function stuck({ name }: Session, phase: string, runsIn: string, waiting: string): CommandError {
  const wayOut =
    phase === 'released'
      ? ` No datacenter takes global writes until then. If ${name} is lost, run ${inSentence(mobius('federation promote', { force: true }, runsIn))}.`
      : '';
  return new CommandError(
    `Not finished: ${waiting}\nThe change goes on in ${runsIn}. Run the command again to wait for it.${wayOut}`,
  );
}

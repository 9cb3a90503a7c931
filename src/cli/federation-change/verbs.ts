/**
 * The commands `federation promote`, `remove` and `admit`. The leader does the work; each command
 * shows the plan, starts the change, and reports the result.
 */

import { commandLine, mobius } from '../../base/shell/command.ts';
import type { ChangePlan, ChangeProgress } from '../../model/federation/federation-change.ts';
import type { Random } from '../../world/world.ts';
import { CommandError } from '../command.ts';
import { replaceGossipKey } from './gossip-key.ts';
import { planText } from './plan-text.ts';
import { agrees, confirm, follow, request, type Session } from './session.ts';

export async function promote(session: Session): Promise<void> {
  const { flags, terminal, name } = session;
  const query = { force: flags.bool('force') };
  let plan = await request(session, { ...query, plan: true });
  if (plan.Progress === null && plan.Steps.length > 0) {
    terminal.out(planText(plan, name));
    if (flags.bool('plan')) return;
    await confirm(session, `Make ${name} the primary in place of ${plan.Primary}?`);
    plan = await request(session, query);
  }
  if (plan.Progress === null) return terminal.out(`${name} is the primary already.\n`);
  if (flags.bool('plan')) return terminal.out(underWay(plan.Progress));
  const { Unanswered, Asking } = await follow(session, plan, plan.Progress);
  terminal.out(`${name} is the primary.\n`);
  for (const other of Unanswered) {
    terminal.out(`${other} has not confirmed it yet: see "mobius federation status".\n`);
  }
  for (const other of Asking) {
    const next = `Run "mobius operator join-primary" there`;
    terminal.out(`${other} has writes that ${name} lacks, and replicates nothing yet. ${next}.\n`);
  }
}

export async function remove(session: Session, random: Random): Promise<void> {
  const { api, flags, terminal, name } = session;
  const wanted = async (flag: string, question: string): Promise<boolean> =>
    flags.bool(flag) || (!flags.bool('yes') && (await agrees(terminal, question)));
  let deletes = flags.bool('delete-tokens') ?? false;
  let plan = await request(session, { plan: true, 'delete-tokens': deletes });
  if (plan.IsSite) return removeSite(session, plan);
  const tokens = plan.Tokens.length;
  if (plan.Progress === null) terminal.out(planText(plan, name));
  if (flags.bool('plan')) return terminal.out(plan.Progress ? underWay(plan.Progress) : '');
  if (plan.Progress === null) {
    await confirm(session, `Remove ${name}?`);
    deletes ||=
      tokens > 0 && (await wanted('delete-tokens', 'Delete the tokens that were made for it?'));
    plan = await request(session, { 'delete-tokens': deletes });
  }
  // A server of an earlier release sends no list of invitations.
  const revoked = (plan.Invitations ?? []).filter(({ Ends }) => Ends).length;
  const Unanswered = plan.Progress ? (await follow(session, plan, plan.Progress)).Unanswered : [];
  terminal.out(`${name} is removed.\n`);
  if (deletes && tokens > 0) terminal.out(`Its tokens are deleted: ${tokens}.\n`);
  if (revoked > 0) terminal.out(`Open invitations are revoked: ${revoked}.\n`);
  for (const other of Unanswered) {
    terminal.out(`${other} has not confirmed it. It drops ${name} when it is back.\n`);
  }
  const replaces = await wanted('replace-gossip-key', 'Replace the gossip key in all datacenters?');
  if (replaces && Unanswered.length > 0) {
    const cause = `${Unanswered.join(', ')} would miss the new one`;
    throw new CommandError(
      `The gossip key was not replaced: ${cause}. Run the command again later.`,
    );
  }
  if (replaces) {
    await replaceGossipKey(api, random);
    terminal.out('The gossip key is replaced. "mobius keyring -list" shows it, for new agents.\n');
  }
  const left = { 'delete-tokens': tokens > 0 && !deletes, 'replace-gossip-key': !replaces };
  if (!Object.values(left).includes(true)) return;
  terminal.out(
    `To replace its secrets later: ${commandLine(mobius('federation remove', left, name))}\n`,
  );
}

async function removeSite(session: Session, plan: ChangePlan): Promise<void> {
  const { flags, terminal, name } = session;
  const stray = ['delete-tokens', 'replace-gossip-key'].find((flag) => flags.bool(flag));
  if (stray !== undefined) {
    throw new CommandError(
      `${name} is an untrusted site, and holds no secret: leave out -${stray}.`,
    );
  }
  terminal.out(planText(plan, name));
  if (flags.bool('plan')) return;
  await confirm(session, `Remove ${name}?`);
  const [hub] = (await request(session, {})).Progress?.Unanswered ?? [];
  if (hub !== undefined) {
    throw new CommandError(
      `The removal is stored, but ${hub} has not confirmed it, and serves ${name} until it reaches ${plan.Primary} again. Run the same command later.`,
    );
  }
  terminal.out(
    `${name} is removed. It held none of the tokens, gossip keys and authorities of this federation, so these need no rotation.\n`,
  );
}

export async function admit(session: Session): Promise<void> {
  const { flags, terminal, name } = session;
  const plan = await request(session, { plan: flags.bool('plan') });
  if (plan.Steps.length === 0) terminal.out(`${name} is a member already.\n`);
  else if (flags.bool('plan')) terminal.out(planText(plan, name));
  else
    terminal.out(
      `${name} is admitted. Its servers join again if their gossip key and tokens are still valid.\n`,
    );
}

export function underWay({ Phase, Waiting }: ChangeProgress): string {
  return `This change is under way, in the phase ${Phase}.${Waiting && ` ${Waiting}`}\n`;
}

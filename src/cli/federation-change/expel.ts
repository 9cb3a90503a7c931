/**
 * The command `federation expel`: prints the plan for expelling a node, asks the operator, and
 * follows the phases that the leader carries out.
 */

import { commandLine } from '../../base/shell/command.ts';
import { rotationAfter } from '../../federation/problems/remedies.ts';
import { ABSENT } from '../../model/absence.ts';
import type { ExpelPlan } from '../../model/federation/membership.ts';
import type { Query } from '../agent-api.ts';
import { CHANGED, said, UNCHANGED } from '../changes.ts';
import type { Change } from '../command.ts';
import { agrees, confirm } from '../effect/question.ts';
import { section } from './plan-text.ts';
import { type RotateSession, rotate } from './rotate.ts';
import { askFor, follow, isGone, type Session, unlessRefused } from './session.ts';
import { underWay } from './verbs.ts';

export async function expel(session: Session & RotateSession): Promise<Change> {
  const { flags, terminal } = session;
  if (await isGone(session, ABSENT.node)) return UNCHANGED;
  const { Role, Secrets, Steps, Progress } = await takeOut(session);
  const isExposed = Secrets.length + Steps.length > 0 || Progress !== null;
  const change = said(!flags.bool('plan') && (Steps.length > 0 || Progress !== null));
  if (flags.bool('plan') || !isExposed) return change;
  const what = Role === 'server' ? 'the keys and tokens that it knows' : 'the gossip key';
  if (
    flags.bool('rotate') ||
    (!flags.bool('yes') && (await agrees(terminal, `Replace ${what} now?`)))
  ) {
    terminal.out('\n');
    const parts = Role === 'server' ? [] : (['gossip-key'] as const);
    const agreed = { ...session, flags: { bool: (name: string) => name === 'yes' } };
    await rotate(agreed, { parts, datacenters: [] });
    return CHANGED;
  }
  terminal.out(`To replace ${what}: ${commandLine(rotationAfter(Role))}\n`);
  return change;
}

async function takeOut(session: Session): Promise<ExpelPlan> {
  const { flags, terminal, name } = session;
  const query = { force: flags.bool('force') };
  const request = (asked: Query) => askFor<ExpelPlan>(session, asked).then(unlessRefused);
  let plan = await request({ ...query, plan: true });
  const secrets = section(`The host of ${name} still knows:`, plan.Secrets);
  if (plan.Progress === null && plan.Steps.length === 0) {
    terminal.out(`${name} is expelled already.\n${secrets && `\n${secrets}`}`);
    return plan;
  }
  if (plan.Progress === null) {
    terminal.out(section('Steps:', plan.Steps) + section('Warnings:', plan.Warnings) + secrets);
    if (flags.bool('plan')) return plan;
    await confirm(session, `Expel ${name} from ${plan.RunsIn}? This cannot be undone.`);
    plan = await request(query);
  } else if (flags.bool('plan')) {
    terminal.out(underWay(plan.Progress));
    return plan;
  }
  const Unanswered = plan.Progress ? (await follow(session, plan, plan.Progress)).Unanswered : [];
  terminal.out(`${name} is expelled.\n`);
  for (const other of Unanswered) {
    terminal.out(
      `${other} has not confirmed it. It refuses ${name} as soon as it can be reached, and runs this release.\n`,
    );
  }
  return plan;
}

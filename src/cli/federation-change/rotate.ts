/**
 * The command `federation rotate`: prints the plan for replacing secrets, asks the operator, and
 * follows the phases that the primary's leader carries out. It also saves the new management token.
 */

import { textOf } from '../../base/errors/text.ts';
import { printable } from '../../base/text/printable.ts';
import type { Part } from '../../federation/secrets/shared-secrets.ts';
import type { RotationPlan, RotationProgress } from '../../model/federation/rotation.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { targetOf } from '../../wire/http/api.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import { pause } from '../../world/pause.ts';
import type { Disk } from '../../world/world.ts';
import type { AgentApi } from '../agent-api.ts';
import { CommandError } from '../command.ts';
import { confirm } from '../effect/question.ts';
import { section } from './plan-text.ts';
import type { Session } from './session.ts';
import { type BegunRotation, omitStandbyToken, withStandbyToken } from './standby-token.ts';

const [FORBIDDEN, REFUSED] = [403, 409];
const POLL_MS = 100;
const ANSWER_LIMIT_MS = 60_000;
/**
 * The command stops waiting after this time in one phase, which is longer than any phase's own
 * limit. The rotation goes on without it.
 */
const PHASE_LIMIT_MS = 180_000;

const PHASES: Readonly<Record<string, string>> = {
  introducing: 'Giving all nodes the new secrets',
  switching: 'Switching to the new gossip key',
  retiring: 'Ending the old secrets',
  renewing: 'Replacing the root of the mesh',
  distrusting: 'Waiting about 40 s for services to renew their certificates',
};

export interface RotateSession extends Pick<Session, 'clock' | 'flags' | 'terminal' | 'note'> {
  readonly api: Pick<AgentApi, 'ask' | 'connection'>;
  readonly disk: Pick<Disk, 'readFile'>;
}

export interface RotateOrder {
  /** The kinds of secrets to replace. An empty list means all. */
  readonly parts: readonly Part[];
  readonly datacenters: readonly string[];
}

/** Prints the plan, and asks unless the flags have `yes`. With `plan` it only prints. */
export async function rotate(session: RotateSession, order: RotateOrder): Promise<void> {
  const { flags, terminal } = session;
  const plan = unlessRefused(await request(session, order, 'plan'));
  if (plan.Progress === null) terminal.out(planText(plan));
  else terminal.out(underWay(plan.Progress));
  if (flags.bool('plan')) return;
  if (plan.Progress === null) await confirm(session, 'Replace these secrets?');
  const begun = await begin(session, order);
  const { Progress, ManagementToken } = unlessRefused(begun);
  if (Progress === null) throw new CommandError('The servers have begun no rotation.');
  const ended = await follow(session, Progress, ManagementToken).catch(async (error: unknown) => {
    await showUnlessInFile(session, ManagementToken);
    throw error;
  });
  const { Absent } = ended;
  const NotReplaced = omitStandbyToken(ended.NotReplaced, begun.standbyId);
  session.note({ Unanswered: Absent, NotReplaced });
  terminal.out('The secrets are replaced. Make a new backup.\n');
  await showUnlessInFile(session, ManagementToken);
  const away = 'These were away. Until they return, their old certificate authorities stay trusted';
  const datacenters = Absent.filter((name) => Progress.Datacenters.includes(name));
  const owed = Progress.Parts.includes('agent-ca') && datacenters.length > 0;
  const left = [...NotReplaced, ...(owed ? [`${away}: ${datacenters.join(', ')}.`] : [])];
  const rest =
    section('These fetch their secrets when they return:', Absent) + section('Not replaced:', left);
  if (rest !== '') terminal.out(`\n${rest.trimEnd()}\n`);
}

/**
 * Begins the rotation. If the command's token is from a server's data directory, that server writes the
 * new one there. Otherwise only the answer has it, so a standby token covers the loss of that answer.
 */
function begin(session: RotateSession, order: RotateOrder): Promise<BegunRotation> {
  const { parts, datacenters } = order;
  const endsManagement =
    datacenters.length === 0 && (parts.length === 0 || parts.includes('tokens'));
  const isTokenNamed = session.api.connection.tokenFile === undefined;
  const send = async (): Promise<RotationPlan> => {
    const begun = await request(session, order, 'begin');
    // The new token is shown at once: if this command is interrupted, the old one still ends.
    if (isTokenNamed && begun.ManagementToken !== '') showToken(session, begun.ManagementToken);
    return begun;
  };
  return endsManagement && isTokenNamed ? withStandbyToken(session, send) : send();
}

/** Prints the new management token if the file from which the old one came does not have it. */
async function showUnlessInFile(session: RotateSession, ManagementToken: string): Promise<void> {
  const { tokenFile } = session.api.connection;
  if (ManagementToken === '' || tokenFile === undefined) return;
  const kept = await session.disk.readFile(tokenFile).catch(() => undefined);
  if (kept && Buffer.from(kept).toString('utf8').trim() === ManagementToken) {
    session.terminal.out(`${tokenFile} has the new management token.\n`);
  } else showToken(session, ManagementToken);
}

function showToken(session: RotateSession, ManagementToken: string): void {
  session.note({ ManagementToken });
  session.terminal.out(`The new management token: ${ManagementToken}\n`);
}

function planText({ Steps, Warnings, NotReplaced }: RotationPlan): string {
  return (
    section('Steps:', Steps) +
    section('Warnings:', Warnings) +
    section('Not replaced:', NotReplaced)
  );
}

function underWay({ Phase, Waiting }: RotationProgress): string {
  return (
    `A rotation is under way, in the phase ${printable(`${Phase}${Waiting && `: ${Waiting}`}`)}.\n` +
    'A host that was expelled since it began may know its secrets: then rotate once more.\n'
  );
}

/** Sends the request for a plan or a rotation. */
async function request(
  { api, note }: RotateSession,
  { parts, datacenters }: RotateOrder,
  what: 'plan' | 'begin',
): Promise<RotationPlan> {
  const path = targetOf('PUT /v1/operator/federation/rotate', {
    ...(parts.length > 0 && { parts: parts.join() }),
    ...(datacenters.length > 0 && { datacenters: datacenters.join() }),
    plan: what === 'plan',
  });
  const { status, body } = await api.ask({ method: 'PUT', path, timeoutMs: ANSWER_LIMIT_MS });
  const text = body.toString('utf8');
  if (status !== 200 && status !== REFUSED) throw new CommandError(failure(status, text));
  const plan = JSON.parse(text) as RotationPlan;
  note({ ...plan, ManagementToken: '' });
  return plan;
}

function unlessRefused(plan: RotationPlan): RotationPlan {
  if (plan.Refusals.length === 0) return plan;
  throw new CommandError(section('No secret was replaced:', plan.Refusals).trimEnd());
}

function failure(status: number, text: string): string {
  const error = `Error: cannot rotate: ${new UnexpectedStatusError(status, text).message}`;
  if (status === FORBIDDEN)
    return `${error}\nThe token needs operator:write, acl:write and keyring:write.`;
  if (status === 404 || isUnknownMethod(text))
    return `${error}\nThis agent or a server on the way to the primary is Consul.`;
  return `${error}\nA rotation needs the primary. "mobius federation status" shows whether it answers.`;
}

/** Prints each phase. `successor` is the token to go on with when the one in use has ended. */
async function follow(
  { api, clock, terminal }: RotateSession,
  begun: RotationProgress,
  successor: string,
): Promise<RotationProgress> {
  const path = targetOf('GET /v1/operator/federation/rotation', {});
  let [progress, shown, waiting, sinceMs] = [begun, '', '', 0];
  let token: { readonly token?: string } = {};
  for (;;) {
    if (progress.ID !== begun.ID) throw new CommandError('Another rotation has replaced this one.');
    if (progress.Phase === 'done') return progress;
    if (progress.Phase !== shown) {
      [shown, sinceMs] = [progress.Phase, clock.monotonic()];
      terminal.out(`==> ${PHASES[shown] ?? printable(shown)}\n`);
    }
    if (clock.monotonic() - sinceMs > PHASE_LIMIT_MS) {
      const next = 'The rotation goes on in the primary. Run the command again to wait for it.';
      throw new CommandError(`Not finished: ${waiting}\n${next}`);
    }
    terminal.status?.(waiting);
    await pause(clock, POLL_MS);
    try {
      const { status, body } = await api.ask({ method: 'GET', path, ...token });
      if (status === FORBIDDEN && successor !== '') token = { token: successor };
      if (status !== 200) throw new UnexpectedStatusError(status, body.toString('utf8'));
      progress = JSON.parse(body.toString('utf8')) as RotationProgress;
      waiting = printable(progress.Waiting);
    } catch (error) {
      // A failed call may be due to an election. The next leader goes on with the rotation, so the
      // command keeps asking.
      waiting = printable(textOf(error));
    }
  }
}

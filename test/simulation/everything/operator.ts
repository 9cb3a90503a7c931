/** How the operator runs commands: on a host that works, and again and again while faults last. */

import { MINUTE_MS } from '../../../src/base/time.ts';
import type { Node } from './node.ts';
import { type Datacenter, type Scene, serversOf, Violation } from './scene.ts';
import type { Answer, Outcome, Request, RunningCommand } from './stage.ts';

/** After this time the operator presses Ctrl-C. */
const COMMAND_MS = 5 * MINUTE_MS;
const INTERRUPTED = 130;
const SHOWN_LINES_MAX = 6;

/** The words of a command, such as `federation expel`, and then its flags and arguments. */
export type Line = readonly [command: string, ...rest: string[]];

/** A node, or any server of a datacenter. */
type Place = Node | Datacenter;

export function nodeAt(scene: Scene, place: Place, random = scene.random): Node {
  if ('host' in place) return place;
  const servers = serversOf(place);
  const ready = servers.filter((one) => one.isReady && !scene.avoided.includes(one));
  return scene.pick(ready.length > 0 ? ready : servers, random) as Node;
}

/** Runs a command once, and leaves it out of the story. */
export function run(scene: Scene, node: Node, line: Line): Promise<Outcome> {
  const interrupted = { exit: INTERRUPTED, stdout: '', stderr: 'It does not end.' };
  return Promise.race([
    node.host.run(wordsAt(node, line), node.datacenter.token || undefined),
    scene.stage.pause(COMMAND_MS).then(() => interrupted),
  ]);
}

export function wordsAt(node: Node, [command, ...rest]: Line): readonly string[] {
  // Only a node of `start` notes in its data directory how commands reach it.
  const place = node.agentConfig === undefined ? [`-data-dir=${node.dataDir}`] : [];
  return [...command.split(' '), ...place, ...rest];
}

/** Begins a command that does not end by itself, and leaves it out of the story. */
export function begin(node: Node, line: Line): RunningCommand {
  return node.host.begin(wordsAt(node, line), node.datacenter.token || undefined);
}

/** Runs a command once that has no time limit of its own, and kills it after `limitMs`. */
export async function runFor(scene: Scene, node: Node, line: Line, limitMs: number) {
  scene.commandBegins();
  const command = begin(node, line);
  await Promise.race([command.ended, scene.stage.pause(limitMs)]);
  const outcome = await command.stop();
  tell(scene, node, line, outcome);
  return outcome;
}

/** Runs a command once. */
export async function attempt(scene: Scene, place: Place, line: Line): Promise<Outcome> {
  const node = nodeAt(scene, place);
  const outcome = await run(scene, node, line);
  tell(scene, node, line, outcome);
  return outcome;
}

/**
 * Repeats a command until it succeeds. `isDoneAlready` is the error with which it refuses when an
 * earlier try has taken effect.
 */
export async function insist(scene: Scene, place: Place, line: Line, isDoneAlready?: RegExp) {
  let last: Outcome | undefined;
  await scene.until(`"mobius ${shown(line)}"`, async () => {
    const node = nodeAt(scene, place);
    scene.commandBegins();
    const outcome = await run(scene, node, line);
    if (outcome.exit === 0 || outcome.stderr !== last?.stderr) tell(scene, node, line, outcome);
    const isDone = outcome.exit === 0 || (last && isDoneAlready?.test(outcome.stderr));
    last = outcome;
    return isDone ? undefined : outcome.stdout + outcome.stderr;
  });
  return last as Outcome;
}

/** Gets a new invitation each time, and returns it as the flag `-join`. */
export type Invite = () => Promise<string>;

export function inviting(scene: Scene, inviter: Datacenter, line: Line): Invite {
  return async () => `-join=${(await insist(scene, inviter, line)).stdout.trim()}`;
}

/**
 * Repeats a first `start` until the node is ready. `invite` is what has made the `-join` among the
 * flags, if there is one.
 */
export async function setUp(scene: Scene, node: Node, flags: readonly string[], invite?: Invite) {
  let [stdout, stderr, last] = ['', '', flags];
  let mayRenew = true;
  scene.newcomer = node;
  await scene.until(`The start of ${node.name}`, async () => {
    if (invite !== undefined && mayRenew && isExpiredByClock(scene, stderr)) {
      mayRenew = false;
      const join = await invite();
      last = last.map((flag) => (flag.startsWith('-join=') ? join : flag));
    }
    const named = withNamedBackup(node.datacenter, last, stderr) ?? last;
    const filled = withConsent(withRemovedSites(scene, named, stderr), stderr);
    last = filled;
    const line = ['start', ...filled] as const;
    scene.commandBegins();
    const outcome = await node.setUp(filled);
    const told = { ...outcome, stdout: messagesIn(outcome.stdout) };
    if (outcome.exit === 0 || outcome.stderr !== stderr) tell(scene, node, line, told);
    stdout += `${told.stdout}\n`;
    stderr = outcome.stderr;
    return outcome.exit === 0 ? undefined : stderr;
  });
  scene.newcomer = undefined;
  return stdout;
}

/**
 * An invitation that was made by a clock hours behind has expired as soon as that clock is right.
 * The refusal says to get a new one. Without a jump of a clock, none may expire within a play.
 */
function isExpiredByClock({ played }: Scene, refusal: string): boolean {
  return played.includes('clockJump') && /the invitation expired at .*get a new one/.test(refusal);
}

/** A restore that is in doubt offers backups. The operator names the one that is known to be right. */
function withNamedBackup({ newestBackup }: Datacenter, flags: readonly string[], refusal: string) {
  if (newestBackup === undefined || !refusal.includes('Name one')) return undefined;
  const source = new RegExp(`\\S+/${newestBackup}\\.snap(\\.age)?`).exec(refusal)?.[0];
  if (source === undefined) return undefined;
  return flags.map((flag) => (flag.startsWith('-restore=') ? `-restore=${source}` : flag));
}

/**
 * A clock that was ahead leaves more backups that seem later than a restore reads. The operator knows
 * that the named one is the newest, and agrees. So does the operator of a restore that nobody can confirm,
 * unless it names something that it would undo.
 */
function withConsent(flags: readonly string[], refusal: string) {
  const isAsked =
    /(\(only the newest \d+ of \d+ later backups were tried\)|was made\. A host that was).*add -force/.test(
      refusal,
    );
  return isAsked && !flags.includes('-force') ? [...flags, '-force'] : flags;
}

/** A restore that no datacenter answers lists its sites. The operator names those that were removed. */
function withRemovedSites({ datacenters }: Scene, flags: readonly string[], refusal: string) {
  const listed = /would admit these untrusted sites.*: (.+)\. Add -removed-sites/.exec(
    refusal,
  )?.[1];
  if (listed === undefined) return flags;
  const removed = listed
    .split(', ')
    .filter((site) => !datacenters.some(({ name }) => name === site));
  return [...flags, `-removed-sites=${removed.join() || 'none'}`];
}

function messagesIn(output: string): string {
  const lines = output.split('\n').filter(Boolean);
  return lines.map((line) => (line.startsWith('{') ? JSON.parse(line).msg : line)).join('\n');
}

function shown(line: Line): string {
  return line.map((word) => word.replace(/(=.{60}).{40,}/, '$1…')).join(' ');
}

function tell(scene: Scene, node: Node, line: Line, { exit, stdout, stderr }: Outcome): void {
  const isTold = exit !== 0 || line[0] === 'start';
  const lines = isTold ? `${stdout}\n${stderr}`.split('\n').filter(Boolean) : [];
  const result = exit === 0 ? '' : `  # fails with ${exit}`;
  const said = lines.slice(-SHOWN_LINES_MAX).join('\n');
  scene.say(`${node.host.name}$ mobius ${shown(line)}${result}\n${said}`);
}

/** One request with the operator's token. */
export function ask(node: Node, method: Request['method'], path: string, body = '') {
  return node.host.request({ token: node.datacenter.token, method, path, body });
}

/** Repeats a request until a server gives an answer that is no failure. */
export async function answerOf(
  scene: Scene,
  place: Place,
  request: Pick<Request, 'path'> & Partial<Request>,
): Promise<Answer> {
  let answer: Answer = { status: 0, text: '' };
  await scene.until(`The request ${request.path}`, async () => {
    const { host, datacenter } = nodeAt(scene, place);
    answer = await host.request({ token: datacenter.token, method: 'GET', ...request });
    return [200, 404].includes(answer.status) ? undefined : `${answer.status} ${answer.text}`;
  });
  return answer;
}

/** For what must be true as soon as a command has reported it. */
export function demand(isTrue: boolean, otherwise: string): void {
  if (!isTrue) throw new Violation(`A reported success is not true: ${otherwise}`);
}

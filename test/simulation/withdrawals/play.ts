/**
 * One play of the judge: builds a setting, and then grants and withdraws one right after the other. It
 * goes on after a finding, and reports them all at its end.
 */

import { SECOND_MS } from '../../../src/base/time.ts';
import { RIGHTS, type Use, type WayToWithdraw } from '../../../src/model/rights.ts';
import { WITHDRAWN_MS } from '../everything/checks/withdrawn.ts';
import { type Scene, storyTime, Violation } from '../everything/scene.ts';
import type { Outcome } from '../everything/stage.ts';
import { HARMLESS, type HarmlessChange } from './harmless.ts';
import {
  buildSetting,
  expose,
  type Holder,
  type Position,
  reach,
  type Setting,
} from './setting.ts';
import { type Trial, USES } from './uses.ts';
import { exposeFor, tokenHolder, WAYS } from './ways.ts';

/** The mean pause between two tries of a bystander. */
const BYSTANDER_PAUSE_MS = 700;
/** At the end of a play, all withdrawn rights are tried again after this time, which outlasts caches. */
const AFTERMATH_MS = 35 * SECOND_MS;

export type Case = WayToWithdraw | HarmlessChange;

export const CASES = [...Object.keys(HARMLESS), ...Object.keys(WAYS)] as readonly Case[];

/** These end all calls of the caller's place, so they come last, in this order. */
const LAST: readonly Case[] = ['suspend', 'place-remove'];

/** The commands of these say how many open calls they have ended. */
const REPORTING: readonly Case[] = [
  ...['intention-delete', 'intention-deny', 'fleet-edit', 'expel-caller', 'expel-service'],
  ...['permit-remove-caller', 'permit-remove-service'],
] as const;

export interface Docket {
  readonly position: Position;
  readonly cases: readonly Case[];
}

interface Tried extends Trial {
  readonly use: Use;
  readonly holder: Holder;
}

export function playWithdrawals(scene: Scene, docket: Docket): Promise<void> {
  return Promise.race([playCases(scene, docket), scene.violated]);
}

async function playCases(scene: Scene, { position, cases }: Docket): Promise<void> {
  const judge = await Judge.of(await buildSetting(scene, position));
  const early = cases.filter((one) => !LAST.includes(one));
  const order = early.map((one) => ({ one, at: scene.random.float() })).sort((a, b) => a.at - b.at);
  for (const { one } of order) await judge.play(one);
  await judge.tryAgain();
  for (const one of LAST.filter((last) => cases.includes(last))) await judge.play(one);
  if (judge.findings.length > 0) throw new Violation(judge.findings.join('\n'));
}

class Judge {
  readonly findings: string[] = [];
  readonly #setting: Setting;
  /** A user beside the holders, with a token and a service of its own. */
  readonly #colleague: Holder;
  /** A caller on the host of the services. */
  readonly #resident: Holder;
  #withdrawn: (readonly [Case, Tried])[] = [];

  private constructor(setting: Setting, colleague: Holder, resident: Holder) {
    this.#setting = setting;
    this.#colleague = colleague;
    this.#resident = resident;
  }

  static async of(setting: Setting): Promise<Judge> {
    const { scene, server: node, to } = setting;
    const { holder } = await tokenHolder(setting, 'office', await exposeFor(setting, ['office']));
    const service = await expose(scene, node, ['resident']);
    const resident = await reach(scene, { name: 'resident', node, service, token: to.token });
    return new Judge(setting, holder, resident);
  }

  async play(name: Case): Promise<void> {
    this.#setting.scene.say(`Case: ${name}`);
    this.#setting.scene.played.push(name);
    if (name in WAYS) return this.#withdraw(name as WayToWithdraw);
    const change = HARMLESS[name as HarmlessChange];
    await this.#beforeBystanders(name, [], async () => {
      await change(this.#setting, this.#colleague);
      await this.#setting.scene.stage.pause(2 * WITHDRAWN_MS);
    });
  }

  async #withdraw(name: WayToWithdraw): Promise<void> {
    const grant = await WAYS[name](this.#setting);
    if (grant === undefined) return;
    const right = Object.values(RIGHTS).find((one) => one.withdrawals.some((way) => way === name));
    const trials: Tried[] = [];
    for (const holder of [grant.holder, ...(grant.others ?? [])])
      trials.push(...(await this.#begin(holder, right?.uses ?? [])));
    await this.#beforeBystanders(name, grant.neighbours, async () => {
      const outcome = await grant.withdraw();
      if (REPORTING.includes(name)) this.#checkReport(name, outcome as Outcome);
      await this.#setting.scene.stage.pause(WITHDRAWN_MS);
      const working = await Promise.all(trials.map((trial) => trial.works()));
      const uses = trials.flatMap(({ use }, at) => (working[at] ? use : []));
      if (uses.length > 0) this.#find(name, `still works after 5 s: ${uses.join(', ')}`);
      for (const trial of trials.filter(({ use }) => !uses.includes(use)))
        this.#withdrawn.push([name, trial]);
    });
    if (grant.lift === undefined) return;
    await this.tryAgain();
    await grant.lift();
  }

  /**
   * The holder has two open calls, which the sidecar at their other end counts. A site cannot ask what its
   * hub's sidecars have done, and neither of two peers can ask the other.
   */
  #checkReport(name: Case, { stderr }: Outcome): void {
    const { from, to, position } = this.#setting;
    const asking = name.endsWith('-caller') ? from : name.endsWith('-service') ? to : undefined;
    const isCounted = asking === undefined || !(asking.partner || position === 'peer');
    // A command with `-stdio` ends with its call, and reports nothing if the service has reset that first.
    const expected = name.endsWith('-service') ? /Ended [12] open call/ : /Ended 2 open calls/;
    const isRight = !isCounted || expected.test(stderr);
    if (!isRight || /not confirmed|not checked/i.test(stderr))
      this.#find(name, `reports: ${stderr}`);
  }

  /** What has ended must not come back, as it could with a retry or a renewed token. */
  async tryAgain(): Promise<void> {
    if (this.#withdrawn.length > 0) await this.#setting.scene.stage.pause(AFTERMATH_MS);
    const tries = this.#withdrawn.splice(0).map(async ([name, { use, works }]) => {
      if (await works()) this.#find(name, `works again later: ${use}`);
    });
    await Promise.all(tries);
  }

  /** Resolves when each of these uses works. */
  async #begin(holder: Holder, uses: readonly Use[]): Promise<readonly Tried[]> {
    const { scene } = this.#setting;
    const trials: Tried[] = [];
    for (const use of uses) {
      await scene.until(`The ${use} of ${holder.name}`, async () => {
        const trial = await USES[use](scene, holder);
        if (await trial.works()) return void trials.push({ ...trial, use, holder });
        trial.close?.();
        return 'it is granted, but does not work';
      });
    }
    return trials;
  }

  /** Runs `act` while all others keep trying their rights. None of their tries may fail. */
  async #beforeBystanders(name: Case, neighbours: readonly Holder[], act: () => Promise<void>) {
    const { scene } = this.#setting;
    const groups = await Promise.all([
      ...[...neighbours, this.#resident].map((one) => this.#begin(one, RIGHTS.port.uses)),
      LAST.includes(name) ? [] : this.#begin(this.#colleague, RIGHTS.token.uses),
    ]);
    let isOver = false;
    const tries = groups.flat().map(async ({ use, holder, works, close }) => {
      const random = scene.random.fork(`${name} ${holder.port} ${use}`);
      for (let isLast = false; !isLast;) {
        isLast = isOver;
        if (!(await works())) {
          this.#find(name, `the bystander ${holder.name} on ${holder.node.name} loses its ${use}`);
          break;
        }
        if (!isOver) await scene.stage.pause(BYSTANDER_PAUSE_MS * random.between(0.5, 1.5));
      }
      close?.();
    });
    await act();
    isOver = true;
    await Promise.all(tries);
  }

  #find(name: Case, text: string): void {
    const { scene, position } = this.#setting;
    this.findings.push(
      `${position} ${name}: ${text} (at ${storyTime(scene.stage.nowMs()).trim()})`,
    );
  }
}

/** Calls methods, and compares what happens on a server with the effects that they declare. */

import { expect, vi } from 'vitest';
import { isRefusal } from '../../../src/acl/errors.ts';
import { textOf } from '../../../src/base/errors/text.ts';
import { isRoutine, kindOfCall } from '../../../src/rpc/effect.ts';
import { isUnknownMethod } from '../../../src/rpc/errors.ts';
import { Fsm } from '../../../src/state/fsm/fsm.ts';
import type { SimulatedHost } from '../../../src/world/simulated/host.ts';
import type { Simulation } from '../../../src/world/simulated/simulation.ts';
import type { AnyMethod } from '../../support/protocols/all-methods.ts';

type Line = Readonly<Record<string, string | undefined>>;
export type Token = { readonly secret: string; readonly accessor: string };

/** One way into a server. */
export interface Way {
  call(method: AnyMethod, request: object): Promise<unknown>;
  /** How its audit lines name the caller, beside the token. */
  readonly caller: Readonly<Record<string, unknown>>;
}

const SECRET = 'very-secret';
const IS_SECRET = /Secret|Bearer|PeeringToken|JWT|Ticket|Rules|AgentToken/;

/** How many commands the servers of all simulations have applied. */
export const applied = { commands: 0 };

/** Call it before the servers start. `vi.restoreAllMocks` ends it. */
export function countCommands(): void {
  const { apply } = Fsm.prototype;
  vi.spyOn(Fsm.prototype, 'apply').mockImplementation(function (this: Fsm, entries, through) {
    applied.commands += entries.length;
    return apply.call(this, entries, through);
  });
}

/** Gives each text of a request a value, at any depth. */
function filled(value: unknown, field = ''): unknown {
  if (value === '' && field !== 'Filter')
    return IS_SECRET.test(field) ? SECRET : field.toLowerCase();
  if (typeof value !== 'object' || value?.constructor !== Object) return value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, filled(one, name)]));
}

/** A server with an audit stream. */
export class AuditedServer {
  readonly #simulation: Simulation;
  readonly #host: SimulatedHost;
  readonly #datacenter: string;
  readonly #secrets: readonly string[];
  #linesRead = 0;

  constructor(
    simulation: Simulation,
    host: SimulatedHost,
    datacenter: string,
    secrets: readonly string[],
  ) {
    this.#simulation = simulation;
    this.#host = host;
    this.#datacenter = datacenter;
    this.#secrets = [SECRET, ...secrets];
  }

  /** The lines that it has written since the last call. None of them has a secret. */
  async newLines(waitMs = 2_000): Promise<readonly Line[]> {
    await this.#simulation.run(waitMs);
    const { disk, world } = this.#host;
    const path = disk.files.find((one) => one.endsWith('/audit.jsonl')) ?? expect.fail('no stream');
    const text = Buffer.from(await this.#simulation.settle(world.disk.readFile(path))).toString();
    for (const secret of this.#secrets) expect(text).not.toContain(secret);
    const all = text.trim().split('\n');
    const fresh = all.slice(this.#linesRead);
    this.#linesRead = all.length;
    return fresh.map((line) => JSON.parse(line));
  }

  /** Expects of each call the line that its effect declares. Resolves with the methods that are served this way. */
  async expectLines(
    way: Way,
    methods: readonly AnyMethod[],
    token: Token,
  ): Promise<readonly AnyMethod[]> {
    await this.newLines();
    const wanted = new Map<AnyMethod, readonly object[]>();
    for (const method of methods) {
      const lines = await this.#linesDueFor(way, method, token);
      if (lines !== undefined) wanted.set(method, lines);
    }
    const lines = (await this.newLines()).filter(
      ({ Token }) => Token === undefined || Token === token.accessor,
    );
    for (const [{ name }, own] of wanted) {
      const found = lines
        .filter(({ Operation }) => Operation === name)
        .map((one) => ({ Via: undefined, Token: undefined, ...one }));
      expect.soft(found, name).toMatchObject(own);
    }
    return [...wanted.keys()];
  }

  /** Makes the call. `undefined` if the method is not served this way. */
  async #linesDueFor(way: Way, method: AnyMethod, token: Token) {
    const { name, effect } = method;
    const request = this.#requestOf(method, token);
    const call = async () => {
      const before = applied.commands;
      const answer = way.call(method, request).then(
        (reply) => ({ reply, error: '' }),
        (error: unknown) => ({ reply: undefined, error: textOf(error) }),
      );
      return { ...(await this.#simulation.settle(answer)), isChanged: before !== applied.commands };
    };
    const { reply, error, isChanged } = await call();
    if (isUnknownMethod(error) || error.includes("can't find service")) return undefined;
    const Effect = kindOfCall(effect, request, reply);
    // The servers may have written something of their own at that moment, but not twice.
    const isRepeated = isChanged && Effect !== 'change';
    if (isRepeated) {
      await this.#simulation.run(7_000);
      expect([name, (await call()).isChanged]).toEqual([name, false]);
    }
    const isRefused = isRefusal(error);
    const isNews = Effect === 'change' || (Effect === 'read secrets' && error === '');
    const isLogin = effect.does === 'change' && effect.loggedInAs !== undefined;
    const line = {
      ...{ Type: isLogin ? 'login' : 'rpc', Effect },
      ...('Token' in request && !isLogin && { Token: token.accessor }),
      ...way.caller,
      ...(isRefused && { Outcome: 'refused' }),
      ...(Effect === 'change' &&
        !Object.values(request).includes(null) && { Name: expect.any(String) }),
    };
    const count = isRefused || (isNews && !isRoutine(effect)) ? 1 + Number(isRepeated) : 0;
    return Array.from({ length: count }, () => line);
  }

  #requestOf(
    { request, routing }: AnyMethod,
    { secret }: Token,
  ): Readonly<Record<string, unknown>> {
    const fields = Object.entries(filled(request.zero()) as object);
    const given: Line = {
      Datacenter: this.#datacenter,
      TargetDatacenter: this.#datacenter,
      Token: secret,
      PeerName: '',
      ...(routing?.datacenter && { Name: this.#datacenter }),
    };
    return Object.fromEntries(fields.map(([name, value]) => [name, given[name] ?? value]));
  }
}

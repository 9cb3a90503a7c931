// The federation of `start` in which each dialog is tried: a hub of three servers, the datacenter west, and a stranger to peer with.

import type { Page } from 'playwright-core';
import { BUNDLE, killProgram, NETWORK, type Program, until } from '../../program.ts';
import { type Host, Hosts, READY_MS, untilReaches } from '../../started-nodes.ts';

/** One use of a dialog. It is tried twice, by its button and by its command, each time with objects of another `name`. */
export interface DialogCase {
  readonly title: string;
  /** Makes the state from which the change starts. */
  prepare?(lab: DialogLab, name: string): Promise<unknown>;
  /** Leads from `/ui/` to the filled dialog. */
  open(page: Page, name: string, lab: DialogLab): Promise<unknown>;
  /** The words on its button. */
  readonly verb: string;
  /** Whether the command asks before it acts. Without a terminal, the answer is the flag `-yes`. */
  readonly asks?: true;
  /** What the user types or pastes while the command runs. */
  typed?(lab: DialogLab): string;
  /** All that the change could touch, also the neighbours that it must leave alone. */
  read(lab: DialogLab, name: string): Promise<unknown>;
  /** Part of what `read` gives once the change has had its effect, with `NAME` for the name. */
  readonly leaves: unknown;
}

type Row = Readonly<Record<string, unknown>>;

const addressOf = (number: number): string => `${NETWORK}.96.${number}`;

export class DialogLab {
  readonly #hosts = new Hosts();
  readonly #programs = new Map<string, Program>();
  readonly hub = this.#hosts.host('hub-1');
  readonly acme = this.#hosts.host('acme');
  readonly origin = `http://${addressOf(1)}:8500`;
  /** What a case has prepared for the user to paste. */
  pasted = '';
  readonly #addresses = new Map([['hub-1', addressOf(1)]]);

  get token(): string {
    return this.hub.managementToken();
  }

  async start(): Promise<void> {
    const found = (host: Host, dc: string, address: string) =>
      host.start(
        `-datacenter=${dc} -node=${dc}-1 -address=${address} -wan-address=${address}:8443`,
      );
    await Promise.all([
      found(this.hub, 'hub', addressOf(1)),
      found(this.acme, 'acme', addressOf(250)),
    ]);
    await Promise.all([
      this.join('server', 'hub-2').then(() => this.join('server', 'hub-3')),
      this.join('datacenter', 'west'),
    ]);
    await untilReaches(addressOf(1), 'west', this.token);
  }

  async join(kind: string, name: string): Promise<void> {
    const address = addressOf(this.#addresses.size + 1);
    this.#addresses.set(name, address);
    const path = `operator/federation/invitations?kind=${kind}&name=${name}`;
    const { Invitation } = await this.ask<{ Invitation: string }>('PUT', path);
    const open = kind === 'datacenter' ? ` -wan-address=${address}:8443` : '';
    await this.run(name, `-join=${Invitation} -node=${name} -address=${address}${open}`);
  }

  /** Without flags, it starts a host again that was killed. */
  async run(name: string, flags = ''): Promise<void> {
    this.#programs.set(name, await this.#hosts.host(name).start(flags));
  }

  async kill(name: string): Promise<void> {
    const program = this.#programs.get(name);
    if (program === undefined) throw new Error(`${name} has never run`);
    await killProgram(program);
  }

  /** `null` for a 404. A text is sent as it is. `at` names the host that is asked. */
  async ask<Answer = Row>(
    method: string,
    path: string,
    body?: unknown,
    at = 'hub-1',
  ): Promise<Answer> {
    const answer = await fetch(`http://${this.#addresses.get(at)}:8500/v1/${path}`, {
      method,
      headers: { 'X-Consul-Token': this.token },
      body: typeof body === 'string' ? body : (JSON.stringify(body) ?? null),
    });
    const text = await answer.text();
    if (!answer.ok && answer.status !== 404) throw new Error(`${method} ${path}: ${text}`);
    return JSON.parse((answer.ok && text) || 'null');
  }

  /** The rows of a list that have `name` anywhere in them. */
  async list(path: string, name: string): Promise<readonly Row[]> {
    const all = await this.ask<readonly Row[] | null>('GET', path);
    return (all ?? []).filter((row) => JSON.stringify(row).includes(name));
  }

  /** Runs a text that the page offers for copying, as an operator's shell does. */
  async paste(text: string, { asks, typed }: DialogCase): Promise<void> {
    const script = [
      `export CONSUL_HTTP_ADDR=${this.origin} CONSUL_HTTP_TOKEN=$(cat mobius-data/management.token)`,
      `mobius() { '${process.execPath}' '${BUNDLE}' "$@" ${asks ? '-yes' : ''}; }`,
      `printf '%s\\n' "$1" | {\n${text}\n}`,
    ];
    const { child, lines } = this.hub.launch([
      'sh',
      '-c',
      script.join('\n'),
      'sh',
      typed?.(this) ?? '',
    ]);
    await until('the command', READY_MS, () => child.exitCode !== null);
    if (child.exitCode !== 0) throw new Error(`${text}\n${lines.join('\n')}`);
  }

  stop(): Promise<void> {
    return this.#hosts.close();
  }
}

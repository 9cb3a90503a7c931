// A host of the drills of upgrades. It keeps its directory, and runs whichever release it is given.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { NETWORK, type Program, until } from '../program.ts';
import { type Hosts, READY_MS } from '../started-nodes.ts';

const QUICK = { autopilot: { server_stabilization_time: '2s' }, retry_interval: '1s' };

export class ReleaseNode {
  readonly name: string;
  readonly host;
  readonly address: string;
  readonly #hosts: Hosts;
  token = '';
  #running: Program | undefined;

  constructor(hosts: Hosts, name: string, number: number) {
    this.#hosts = hosts;
    this.name = name;
    this.host = hosts.host(name);
    this.address = `${NETWORK}.89.${number}`;
    this.configure({});
  }

  /** The settings of the next `start`, besides those that shorten its waits. */
  configure(settings: object): void {
    writeFileSync(join(this.host.folder, 'quick.json'), JSON.stringify({ ...QUICK, ...settings }));
  }

  get place(): string {
    return `-node=${this.name} -address=${this.address}`;
  }

  get gateway(): string {
    return `${this.place} -wan-address=${this.address}:8443`;
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.#running?.child.kill(signal);
    await this.#running?.ended;
  }

  async launch(
    program: string,
    line: string,
    isReady: (log: string) => Promise<boolean> | boolean,
  ) {
    await this.stop('SIGTERM');
    const running = this.host.launch([process.execPath, program, ...line.trim().split(' ')]);
    this.#running = running;
    await until(`${line} on ${this.name}`, READY_MS, () => {
      if (running.child.exitCode !== null) throw new Error(`${this.name} has ended`);
      return isReady(running.lines.join('\n'));
    }).catch((cause: unknown) => {
      throw new Error(`${cause}:\n${running.lines.join('\n')}`, { cause });
    });
  }

  start(program: string, flags = ''): Promise<void> {
    const line = `start -config-file=quick.json ${flags}`;
    return this.launch(program, line, (log) => log.includes('"msg":"ready"'));
  }

  /** Runs a command of `program` at this node. */
  run(program: string, command: string, rest = ''): Promise<string> {
    const host = this.#hosts.host(this.name, [], [process.execPath, program]);
    return host.output(`${command} -data-dir=mobius-data ${rest}`.trim());
  }

  /** Rejects unless the status is 200. */
  async call(line: string, body?: string | Uint8Array<ArrayBuffer> | object) {
    const [method = '', path = ''] = line.split(' ');
    const answer = await fetch(`http://${this.address}:8500${path}`, {
      ...{ method, headers: { 'X-Consul-Token': this.token } },
      ...(body && { body: body instanceof Uint8Array ? body : JSON.stringify(body) }),
    });
    const bytes = Buffer.from(await answer.arrayBuffer());
    if (answer.status !== 200) throw new Error(`${line} at ${this.name}: ${bytes}`);
    return bytes;
  }

  async json<T = object>(line: string, body?: object): Promise<T> {
    return JSON.parse(String(await this.call(line, body)));
  }

  answers(line: string, wanted = /./): Promise<boolean> {
    return this.call(line).then(
      (bytes) => wanted.test(String(bytes)),
      () => false,
    );
  }
}

/** The answer to a call through a port of `reach`, or the text of its error. */
export async function answerAt(port: number, address = '127.0.0.1'): Promise<string> {
  const options = { signal: AbortSignal.timeout(READY_MS), headers: { Connection: 'close' } };
  return fetch(`http://${address}:${port}`, options)
    .then((one) => one.text())
    .catch(String);
}

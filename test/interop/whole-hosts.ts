/**
 * Hosts for a page of the manual that installs programs and logs in with ssh. Each has its own network
 * behind NAT, its own processes and name, an empty `/root`, and writable layers over `/etc` and `/usr`.
 * All of that ends with the host, so nothing of this machine is changed.
 *
 * They have no systemd. A loop of the shell is the service manager of each host that runs `sshd`.
 */

import { readFileSync } from 'node:fs';
import { type CommandStep, unmet } from './manual-pages.ts';
import { figure, type Program, pause, until } from './program.ts';
import { READY_MS } from './started-nodes.ts';
import type { Site } from './wide-network.ts';

const PROMISE_MS = 120_000;
const RETRY_MS = 1_000;
const ENVIRONMENT = [
  ...['PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', 'HOME=/root', 'LANG=C.UTF-8'],
];

/** Process 1 of the host. `$0` is its name. npm must not ask its registry for audits or updates. */
const BOOT = `
hostname "$0"
names=$(cat /etc/hosts)
mount -t tmpfs tmpfs /run
for top in etc usr; do
  mkdir -p /run/layers/$top/upper /run/layers/$top/work
  mount -t overlay -o lowerdir=/$top,upperdir=/run/layers/$top/upper,workdir=/run/layers/$top/work overlay /$top
done
printf '127.0.0.1 localhost %s\\n%s\\n' "$0" "$names" > /etc/hosts
: > /etc/resolv.conf
mount -t tmpfs -o mode=700 tmpfs /root
mkdir -m 700 /root/.ssh
printf 'offline=true\\naudit=false\\nfund=false\\nupdate-notifier=false\\n' > /root/.npmrc
echo booted
while :; do sleep 3600; done`;

const SSHD = 'rm -f /etc/ssh/ssh_host_*; ssh-keygen -A; mkdir /run/sshd; /usr/sbin/sshd';
const RESTART_CODE = 75;

export class WholeHost {
  readonly #name: string;
  readonly #site: Site;
  readonly #init: string;
  readonly #kind: 'hub' | 'shop';
  #node: Program | undefined;

  private constructor(name: string, site: Site, init: string, kind: 'hub' | 'shop') {
    this.#name = name;
    this.#site = site;
    this.#init = init;
    this.#kind = kind;
  }

  static async boot(name: string, site: Site, kind: 'hub' | 'shop'): Promise<WholeHost> {
    const own = ['unshare', '--pid', '--uts', '--mount-proc', '--kill-child'];
    const { child, lines } = site.host.launch([...own, 'bash', '-ec', BOOT, name]);
    await until(`the boot of ${name}`, READY_MS, () => {
      if (child.exitCode !== null) throw new Error(lines.join('\n'));
      return lines.includes('booted');
    });
    const init = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8').trim();
    const host = new WholeHost(name, site, init, kind);
    if (kind === 'shop') await host.output(SSHD);
    return host;
  }

  /** Its home directory, as this process sees it. */
  get home(): string {
    return `/proc/${this.#init}/root/root`;
  }

  async output(script: string): Promise<string> {
    const { lines, ended } = this.#launch(script);
    const { code } = await ended;
    if (code !== 0) throw new Error(`${script}: exit ${code}\n${lines.join('\n')}`);
    return lines.join('\n');
  }

  /** Ends the node as Ctrl-C does. Its service manager leaves it off. */
  async stopNode(): Promise<void> {
    await this.output('kill -INT "$(cat /run/node.pid)"');
    await this.#node?.ended;
  }

  /** Runs commands that no page shows. They are repeated until they print the lines `shows`. */
  run(commands: string, ...shows: readonly string[]): Promise<void> {
    return this.follow({ kind: 'command', place: commands, host: this.#name, commands, shows });
  }

  /** As `ManualHosts.follow`. */
  async follow(step: CommandStep): Promise<void> {
    if (step.commands.includes('# after Ctrl-C')) await this.stopNode();
    if (/#.* keeps running$/.test(step.commands)) return this.#leaveRunning(step);
    const endMs = Date.now() + PROMISE_MS;
    const wantedCode = Number(/# exits with (\d+)$/.exec(step.commands)?.[1] ?? 0);
    for (;;) {
      const { lines, ended } = this.#launch(step.commands);
      const { code } = await ended;
      const missing = unmet(step, lines);
      const told = `${step.host}$ ${step.commands}\n${lines.join('\n')}`;
      if (code === wantedCode && missing.length === 0) return figure(told);
      if (step.shows.length === 0 || Date.now() > endMs) {
        const log = this.#node?.lines.slice(-15).join('\n');
        throw new Error(
          `${step.place}: exit ${code}, missing ${missing.join('\n')}\n${told}\n${log}`,
        );
      }
      await pause(RETRY_MS);
    }
  }

  async #leaveRunning({ commands, place }: CommandStep): Promise<void> {
    if (!commands.startsWith('mobius start')) return void this.#launch(`exec ${commands}`);
    const once = `echo $BASHPID > /run/node.pid; exec ${commands}`;
    const node = this.#launch(
      this.#kind === 'hub'
        ? once
        : `set +e; while :; do (export MOBIUS_SUPERVISED=true; ${once}\n); [ $? = ${RESTART_CODE} ] || exit; done`,
    );
    this.#node = node;
    await until(place, READY_MS, () => {
      if (node.child.exitCode !== null) throw new Error(`${place}:\n${node.lines.join('\n')}`);
      return node.lines.some((line) => line.includes('"msg":"ready"'));
    });
  }

  #launch(script: string): Program {
    const enter = ['nsenter', `--target=${this.#init}`, '--mount', '--pid', '--uts'];
    const shell = ['bash', '-ec', `cd; exec < /dev/null; ${script}`];
    return this.#site.host.launch([...enter, 'env', '-i', ...ENVIRONMENT, ...shell]);
  }
}

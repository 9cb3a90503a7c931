// A real Kubernetes node in namespaces of its own, with our image, and those that Consul's Helm chart
// needs if its programs are given.

import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { addFile, addProgram, addTools, writeArchive } from '../../../deploy/oci.ts';
import { imageFlags } from '../packaged.ts';
import {
  condaPeer,
  dataplanePeer,
  debianFiles,
  envoyPeer,
  type Peer,
  pathOr,
  presentPeer,
} from '../peers/find.ts';
import {
  BUNDLE,
  killProgram,
  type Program,
  pause,
  startCommand,
  temporaryFolder,
  until,
} from '../program.ts';

export const REPOSITORY = fileURLToPath(new URL('../../..', import.meta.url));
const HERE = fileURLToPath(new URL('.', import.meta.url));
const START_MS = 600_000;
const POLL_MS = 3_000;
const CONTROLLERS = ['devices', 'freezer'];

function given(variable: string): Peer {
  const path = process.env[variable];
  return path === undefined ? { missing: `nothing in ${variable}` } : { path };
}

function permitted(): Peer {
  if (process.getuid?.() !== 0) return { missing: 'it needs root' };
  const path = '/sys/fs/cgroup/devices';
  return existsSync(path) ? { path } : { missing: 'it needs cgroups of version 1' };
}

const CHART_PEERS = {
  permitted,
  chart: () => given('CONSUL_CHART'),
  controller: () => given('CONSUL_K8S_BIN'),
  dataplane: dataplanePeer,
  envoy: envoyPeer,
  helm: () => condaPeer('kubernetes-helm=3', 'helm'),
};

const NODE_PEERS = {
  permitted,
  iptables: () => presentPeer('iptables'),
  busybox: () => debianFiles('busybox-static', 'bin/busybox'),
  containerd: () => debianFiles('containerd', 'usr/bin/containerd'),
  runc: () => debianFiles('runc', 'usr/sbin/runc'),
  plugins: () => debianFiles('containernetworking-plugins', 'usr/lib/cni'),
  kubelet: () => condaPeer('kubernetes-server=1.34', 'kubelet'),
  kubectl: () => condaPeer('kubernetes-client=1.34', 'kubectl'),
  etcd: () => condaPeer('etcd', 'etcd'),
};

type Paths<Peers> = Readonly<Record<keyof Peers, string>>;
type NodePeers = Paths<typeof NODE_PEERS>;
type ClusterPeers = NodePeers | (NodePeers & Paths<typeof CHART_PEERS>);

export const nodePeers = () => pathsOf(NODE_PEERS);
export const clusterPeers = () => pathsOf({ ...CHART_PEERS, ...NODE_PEERS });

/** `null` if one is missing; those after it are not installed. */
function pathsOf<Peers extends Record<string, () => Peer>>(peers: Peers): Paths<Peers> | null {
  const paths: Record<string, string> = {};
  for (const [name, find] of Object.entries(peers)) {
    const path = pathOr('Kubernetes', find());
    if (path === null) return null;
    paths[name] = path;
  }
  return paths as Paths<Peers>;
}

function writeImages(peers: ClusterPeers, work: string): void {
  const image = (name: string, config: object, add = (_root: string): void => {}): void => {
    const folder = join(work, 'roots', name);
    addProgram(folder, peers.busybox, 'bin/busybox');
    for (const tool of ['sh', 'cat', 'echo', 'httpd', 'mkdir', 'sleep']) {
      symlinkSync('busybox', join(folder, 'bin', tool));
    }
    add(folder);
    const layers = [{ folder, owner: '0:0' }];
    const all = { Env: ['PATH=/bin'], ...config };
    writeArchive({ name: `${name}:1`, layers, config: all }, join(work, 'images', `${name}.tar`));
  };
  image('tools', { Entrypoint: ['sleep', '86400'] }, (root) => addTools(root, ['curl']));
  const flags = [...imageFlags(work), `--out=${join(work, 'images/mobius.tar')}`];
  execFileSync('npm', ['run', 'image', '--', ...flags], { cwd: REPOSITORY });
  if (!('chart' in peers)) return;
  image('consul-dataplane', { User: '100', Entrypoint: ['consul-dataplane'] }, (root) => {
    addProgram(root, peers.dataplane, 'bin/consul-dataplane');
    // The program in the Python package, which the one on its path only starts.
    const search = [join(peers.envoy, '../..'), '-type', 'f', '-name', 'envoy', '-size', '+10M'];
    addProgram(root, String(execFileSync('find', search)).trim() || peers.envoy, 'bin/envoy');
  });
  image('consul-k8s', { User: '100' }, (root) => {
    addProgram(root, peers.controller, 'bin/consul-k8s-control-plane');
    addProgram(root, peers.iptables, 'bin/iptables');
    const [folder = ''] = String(execFileSync('find', ['/usr/lib', '-name', 'xtables'])).split(
      '\n',
    );
    const extensions = readdirSync(folder).filter((name) =>
      /NAT|REDIRECT|owner|tcp|udp|standard/.test(name),
    );
    for (const name of extensions) addProgram(root, join(folder, name), join(folder, name));
    addFile(root, 'etc/protocols', 'tcp 6 TCP\nudp 17 UDP\n');
  });
}

export class Cluster {
  readonly #folder = temporaryFolder();
  readonly #cgroup = `mobius-drill-${process.pid}`;
  readonly #environment: NodeJS.ProcessEnv;
  readonly #node: Program;

  /** Its commands run in `work`. */
  constructor(peers: ClusterPeers) {
    const { work } = this;
    mkdirSync(join(work, 'images'));
    writeImages(peers, work);
    addFile(work, 'bin/mobius', `#!/bin/sh\nexec '${process.execPath}' '${BUNDLE}' "$@"\n`, 0o755);
    const { containerd, runc, kubelet, kubectl, etcd } = peers;
    const helm = 'helm' in peers ? [peers.helm] : [];
    const folders = [containerd, runc, kubelet, ...helm, etcd].map((path) => dirname(path));
    const PATH = [join(work, 'bin'), ...folders, process.env['PATH'], dirname(kubectl)].join(':');
    // Without the variables of this process, which may name a proxy.
    this.#environment = { PATH, HOME: work, KUBECONFIG: join(work, 'kubeconfig') };
    const namespaces = [
      '--mount',
      '--net',
      '--pid',
      '--uts',
      '--ipc',
      '--mount-proc',
      '--kill-child',
    ];
    const dns = [process.execPath, join(HERE, 'dns.mjs')];
    const script = [join(HERE, 'node.sh'), work, peers.plugins, this.#cgroup, ...dns];
    this.#node = startCommand('unshare', [...namespaces, ...script], this.#environment);
  }

  get work(): string {
    return this.#folder.path;
  }

  async ready(): Promise<void> {
    const { lines, child } = this.#node;
    await until('the start of the node', START_MS, () => {
      if (child.exitCode !== null) throw new Error(`the node has ended: ${lines.join('\n')}`);
      return lines.includes('started');
    });
    await this.soon('kubectl get nodes', / Ready /);
  }

  /** Runs a script on the node; resolves with its output, and rejects if it fails. */
  async run(script: string): Promise<string> {
    const { pid } = this.#node.child;
    const [first] = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ');
    const enter = ['--target', `${first}`, '--mount', '--net', '--pid', '--uts'];
    const shell = ['bash', '-ec', `cd "$HOME"\n${script}`];
    const options = { env: this.#environment };
    return (await promisify(execFile)('nsenter', [...enter, ...shell], options)).stdout;
  }

  /** Repeats a script until its output, or its error, matches. */
  async soon(script: string, wanted: RegExp): Promise<string> {
    let last = '';
    await until(`${wanted} of ${script}`, START_MS, async () => {
      last = await this.run(script).catch((error: Error) => error.message.replace(script, ''));
      if (!wanted.test(last)) await pause(POLL_MS);
      return wanted.test(last);
    }).catch(async (error: Error) => {
      throw new Error(`${error.message}\n${last}\n${await this.run('kubectl get pods -A')}`);
    });
    return last;
  }

  /** All processes end with the first one of their namespace. */
  async stop(): Promise<void> {
    await killProgram(this.#node);
    const remove = (folder: string): void => {
      for (const one of readdirSync(folder, { withFileTypes: true })) {
        if (one.isDirectory()) remove(join(folder, one.name));
      }
      rmdirSync(folder);
    };
    const folders = CONTROLLERS.map((name) => `/sys/fs/cgroup/${name}/${this.#cgroup}`);
    await until('empty cgroups', START_MS, () => {
      try {
        folders.filter((one) => existsSync(one)).forEach(remove);
        return true;
      } catch {
        return false;
      }
    });
    this.#folder.remove();
  }
}

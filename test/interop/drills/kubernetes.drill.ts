/**
 * Goal: Consul's unchanged Helm chart installs with our image on a real Kubernetes node, and joins a
 * federation of `start`, by the commands of the manual. It needs root, and `CONSUL_CHART`,
 * `CONSUL_K8S_BIN` and `CONSUL_DATAPLANE_BIN`.
 */

import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { addFile } from '../../../deploy/oci.ts';
import { Cluster, clusterPeers, REPOSITORY } from '../kubernetes/cluster.ts';
import { figure } from '../program.ts';

const peers = clusterPeers();
const SERVERS = Number(process.env['KUBERNETES_SERVERS'] ?? 3);
const page = readFileSync(join(REPOSITORY, 'docs/operate/kubernetes.md'), 'utf8');
const [invite = '', install = '', allow = ''] = Array.from(
  page.matchAll(/```sh\n([\s\S]*?)\s*```/g),
  ([, script = '']) => script,
);

/** What this cluster lacks: a registry, a load balancer, more nodes, and memory for requests. */
const VALUES = {
  global: { imageK8S: 'consul-k8s:1', imageConsulDataplane: 'consul-dataplane:1' },
  server: { replicas: SERVERS, affinity: null, resources: { requests: { cpu: '50m' } } },
  meshGateway: { service: { type: 'ClusterIP' } },
};

const REFUSED = /curl: .*(reset by peer|Empty reply)/;
const BY_GATEWAYS = { Kind: 'proxy-defaults', Name: 'global', MeshGateway: { Mode: 'local' } };

const volume = (at: number, work: string) => ({
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  metadata: { name: `data-${at}` },
  spec: {
    capacity: { storage: '10Gi' },
    accessModes: ['ReadWriteOnce'],
    hostPath: { path: `${work}/data-${at}` },
  },
});

function application(name: string, annotations: object = {}): readonly object[] {
  const metadata = { name, labels: { app: name } };
  const serve = `mkdir /dev/shm/www; echo ${name} in west > /dev/shm/www/index.html; exec httpd -f -p 8080 -h /dev/shm/www`;
  const container = {
    name,
    image: 'tools:1',
    command: ['sh', '-ec', serve],
    ports: [{ containerPort: 8080 }],
  };
  const injected = { 'consul.hashicorp.com/connect-inject': 'true', ...annotations };
  return [
    { kind: 'ServiceAccount', metadata },
    {
      kind: 'Service',
      metadata,
      spec: { selector: metadata.labels, ports: [{ port: 80, targetPort: 8080 }] },
    },
    {
      kind: 'Pod',
      metadata: { ...metadata, annotations: injected },
      spec: { serviceAccountName: name, containers: [container] },
    },
  ].map((one) => ({ apiVersion: 'v1', ...one }));
}

describe.skipIf(peers === null)('the Helm chart', () => {
  let cluster: Cluster;
  const apply = (items: readonly object[]) => {
    addFile(cluster.work, 'items.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    return cluster.soon('kubectl apply -f items.json && echo applied', /^applied$/m);
  };
  const calls = (url: string, wanted: RegExp) =>
    cluster.soon(`kubectl exec web -c web -- curl -sS -m 20 ${url}`, wanted);

  beforeAll(async () => {
    if (peers === null) return;
    cluster = new Cluster(peers);
    figure(`the node's files are in ${cluster.work}`);
    await cluster.ready();
    const { work } = cluster;
    cpSync(peers.chart, join(work, 'hashicorp/consul'), { recursive: true });
    cpSync(join(REPOSITORY, 'deploy/values.yaml'), join(work, 'deploy/values.yaml'));
    addFile(work, 'drill.json', JSON.stringify(VALUES));
    addFile(work, 'db/index.html', 'db in east\n');
    const numbers = Array.from({ length: SERVERS }, (_, at) => at);
    for (const at of numbers) await cluster.run(`mkdir -m 777 data-${at}`);
    await apply(numbers.map((at) => volume(at, work)));
    await cluster.run(`
      mobius start -datacenter=east -address=10.200.0.2 -wan-address=10.200.0.2:8443 > logs/east 2>&1 &
      ${peers.busybox} httpd -p 127.0.0.1:9090 -h db`);
    await cluster.soon('mobius catalog services', /mesh-gateway/);
  }, 1_200_000);
  afterAll(() => cluster?.stop(), 600_000);

  test('installs with TLS and ACLs, and joins the federation', async () => {
    await cluster.soon(invite, /federation-discovery[\s\S]*AccessorID/);
    await cluster.run(
      `${install.replace('cluster.example', '10.200.0.1')} -f drill.json --timeout 14m`,
    );
    await cluster.soon('mobius catalog services -datacenter=west', /mesh-gateway/);
    figure(await cluster.soon('mobius federation status && echo healthy', /^healthy$/m));
  });

  test('a pod is refused without an intention, and calls by a Kubernetes name with one', async () => {
    const upstreams = { 'consul.hashicorp.com/connect-service-upstreams': 'db:9191:east' };
    await apply([...application('api'), ...application('web', upstreams)]);
    await cluster.soon('kubectl get pods', /api +2\/2[\s\S]*web +2\/2/);
    await calls('http://api', REFUSED);
    await cluster.run('mobius intention create web api');
    await calls('http://api', /api in west/);
    await calls('http://api.virtual.consul', /api in west/);
  });

  test('a pod calls a service in the datacenter of start', async () => {
    const service = { Name: 'db', Port: 9090, Connect: { SidecarService: {} } };
    addFile(cluster.work, 'db.json', JSON.stringify({ service }));
    addFile(cluster.work, 'mesh.json', JSON.stringify(BY_GATEWAYS));
    await cluster.run(`mobius config write mesh.json
      mobius services register db.json
      mobius connect proxy -sidecar-for=db -token-file="$(find . -name management.token)" > logs/db 2>&1 &
      ${allow}`);
    await calls('http://127.0.0.1:9191', /db in east/);
  });

  test('deleting all server pods loses nothing', async () => {
    const servers = '-n consul pods -l component=server';
    const peak = 'kubectl -n consul exec consul-server-0 -c consul -- grep VmHWM /proc/1/status';
    figure(`memory of a server: ${await cluster.run(peak)}`);
    await cluster.run(`mobius kv put -datacenter=west kept yes\nkubectl delete ${servers}`);
    await cluster.soon('mobius kv get -datacenter=west kept', /^yes$/m);
    await cluster.run('mobius intention create -replace -deny web api');
    await calls('http://api', REFUSED);
    await calls('http://127.0.0.1:9191', /db in east/);
  });
});

// The DNS of the drill's cluster: the IPv4 addresses of `<service>.<namespace>.svc.cluster.local`.

import { createSocket } from 'node:dgram';

const [address, token] = process.argv.slice(2);
const HEAD_BYTES = 12;
const [TYPE_A, NO_SUCH_NAME] = [1, 3];

async function read(kind, namespace, name) {
  const url = `https://${address}:6443/api/v1/namespaces/${namespace}/${kind}/${name}`;
  return (await fetch(url, { headers: { authorization: `Bearer ${token}` } })).json();
}

/** A service without an address stands for its pods. */
async function addressesOf(name) {
  const [, service, namespace] = /^([^.]+)\.([^.]+)\.svc\.cluster\.local$/.exec(name) ?? [];
  const own = service && (await read('services', namespace, service)).spec?.clusterIP;
  if (own !== 'None') return own ? [own] : [];
  const { subsets = [] } = await read('endpoints', namespace, service);
  return subsets.flatMap(({ addresses = [] }) => addresses.map(({ ip }) => ip));
}

const socket = createSocket('udp4', async (question, client) => {
  const labels = [];
  let at = HEAD_BYTES;
  for (; question[at] > 0; at += question[at] + 1) {
    labels.push(question.toString('latin1', at + 1, at + 1 + question[at]));
  }
  const found = await addressesOf(labels.join('.').toLowerCase()).catch(() => []);
  const answers = question.readUInt16BE(at + 1) === TYPE_A ? found : [];
  const head = Buffer.from(question.subarray(0, at + 5));
  head.set(
    [0x85, 0x80 | (found.length > 0 ? 0 : NO_SUCH_NAME), 0, 1, 0, answers.length, 0, 0, 0, 0],
    2,
  );
  const record = (ip) =>
    Buffer.from([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, ...ip.split('.').map(Number)]);
  socket.send(Buffer.concat([head, ...answers.map(record)]), client.port, client.address);
});
socket.bind(53, address);

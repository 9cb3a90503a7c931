// The least that a client agent in Node can do: `node bare.cjs HOST SERVER FOLDER`. It decrypts and
// encrypts the bytes between a client and one server, and never reads them. Once a second it sends
// a packet and answers one, as gossip does.

const { createSocket } = require('node:dgram');
const { readFileSync } = require('node:fs');
const { connect, createServer } = require('node:tls');

const [host, server, folder] = process.argv.slice(2);
const file = (name) => readFileSync(`${folder}/${name}.pem`);
const own = { cert: file('dc1-client-consul-0'), key: file('dc1-client-consul-0-key') };

const upstream = { host: server, port: 8501, ca: file('consul-agent-ca'), servername: 'localhost' };
createServer(own, (client) => {
  const forwarded = connect(upstream);
  for (const socket of [client, forwarded]) socket.setNoDelay().on('error', () => {});
  client.pipe(forwarded).pipe(client);
}).listen(8501, host, () => process.stdout.write('ready\n'));

const gossip = createSocket('udp4').bind(8301, host);
gossip.on('message', (packet) => packet.length > 1 && gossip.send('a', 8301, host));
setInterval(() => gossip.send('ping', 8301, host), 1_000);

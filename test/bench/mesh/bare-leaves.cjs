// The least that Node can do for a leaf certificate, in two processes. `agent` creates a key and
// signs a request with it; `server` verifies that, syncs a file once for all requests at hand, and
// signs. Nothing is parsed, encoded as X.509 or kept. Arguments: the role, the agent's address,
// the server's, and the file.

const crypto = require('node:crypto');
const fs = require('node:fs');
const net = require('node:net');

const [role, agent, server, file] = process.argv.slice(2);
const addressOf = (text) => ({ host: text.split(':')[0], port: Number(text.split(':')[1]) });
const CONTENT = Buffer.alloc(400);
const ecdh = crypto.createECDH('prime256v1');

/** As in the product, keys reach OpenSSL as numbers. */
function createKey() {
  const scalar = crypto.randomBytes(32);
  ecdh.setPrivateKey(scalar);
  const point = ecdh.getPublicKey();
  const [x, y] = [point.toString('base64url', 1, 33), point.toString('base64url', 33)];
  const jwk = { kty: 'EC', crv: 'P-256', x, y, d: scalar.toString('base64url') };
  return { x, y, key: crypto.createPrivateKey({ key: jwk, format: 'jwk' }) };
}

const sign = (key) => crypto.sign('sha256', CONTENT, key).toString('base64');

function verify(line) {
  const [x, y, signature] = line.split(' ');
  const key = crypto.createPublicKey({ key: { kty: 'EC', crv: 'P-256', x, y }, format: 'jwk' });
  if (!crypto.verify('sha256', CONTENT, key, Buffer.from(signature, 'base64'))) throw new Error();
}

function onLines(socket, take) {
  let unread = '';
  socket.setEncoding('latin1').on('error', () => {});
  socket.on('data', (text) => {
    const lines = (unread + text).split('\n');
    unread = lines.pop();
    take(lines);
  });
}

function runServer() {
  const { key } = createKey();
  const log = fs.openSync(
    file,
    fs.constants.O_WRONLY | fs.constants.O_CREAT | fs.constants.O_DSYNC,
  );
  const serve = (socket) =>
    onLines(socket, (lines) => {
      lines.forEach(verify);
      const answer = () => socket.write(lines.map(() => `${sign(key)}\n`).join(''));
      fs.write(log, CONTENT, 0, CONTENT.length, 0, answer);
    });
  net.createServer({ noDelay: true }, serve).listen(addressOf(server));
}

function runAgent() {
  const waiting = [];
  const link = net.connect({ ...addressOf(server), noDelay: true });
  onLines(link, (lines) => {
    for (const line of lines) {
      waiting.shift().write(`HTTP/1.1 200 OK\r\nContent-Length: ${line.length}\r\n\r\n${line}`);
    }
  });
  const serve = (client) =>
    client
      .on('error', () => {})
      .on('data', () => {
        const { x, y, key } = createKey();
        waiting.push(client);
        link.write(`${x} ${y} ${sign(key)}\n`);
      });
  net.createServer({ noDelay: true }, serve).listen(addressOf(agent));
}

if (role === 'server') runServer();
else runAgent();

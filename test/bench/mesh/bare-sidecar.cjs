// The least that Node can do as a sidecar: mutual TLS with resumed sessions, and `pipe`. It asks no
// agent and reads no certificate. Arguments: `in` or `out`, the own address, the next one, and the
// JSON of `ca`, `cert` and `key`.

const net = require('node:net');
const tls = require('node:tls');

const [side, own, next, pems] = process.argv.slice(2);
const addressOf = (text) => ({ host: text.split(':')[0], port: Number(text.split(':')[1]) });
const both = { allowHalfOpen: true, noDelay: true };
const secureContext = tls.createSecureContext(JSON.parse(pems));
let session;

function join(near, far) {
  near.on('error', () => far.destroy()).pipe(far);
  far.on('error', () => near.destroy()).pipe(near);
}

function dial(near) {
  const trust = { secureContext, session, checkServerIdentity: () => undefined };
  const far = tls.connect({ ...both, ...addressOf(next), ...trust }).setNoDelay(true);
  far.once('session', (ticket) => {
    if (!far.isSessionReused()) session = ticket;
  });
  join(near, far);
}

const server =
  side === 'out'
    ? net.createServer(both, dial)
    : tls.createServer({ ...both, ...JSON.parse(pems), requestCert: true }, (near) =>
        join(near, net.connect({ ...both, ...addressOf(next) })),
      );
server.listen(addressOf(own));

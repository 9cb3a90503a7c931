// The least that Node can do as a sidecar: mutual TLS with resumed sessions, reads into shared
// buffers, and a copy only of bytes that must wait. It asks no agent and reads no certificate.
// Arguments: `in` or `out`, the own address, the next one, and the JSON of `ca`, `cert` and `key`.

const { writeSync } = require('node:fs');
const net = require('node:net');
const tls = require('node:tls');

const { streamBaseState, kReadBytesOrError } = process.binding('stream_wrap');
const [side, own, next, pems] = process.argv.slice(2);
const addressOf = (text) => ({ host: text.split(':')[0], port: Number(text.split(':')[1]) });
const both = { allowHalfOpen: true, noDelay: true };
const secureContext = tls.createSecureContext(JSON.parse(pems));
const RECORD_BYTES = 16 * 1024;
const [read, gathered] = [new Uint8Array(256 * 1024), new Uint8Array(256 * 1024)];
let session;

/** OpenSSL has taken all bytes when `write` returns, unless an earlier write is pending. */
function encrypt(from, to, bytes) {
  const chunk = to.writableLength === 0 ? read.subarray(0, bytes) : read.slice(0, bytes);
  if (!to.write(chunk)) from._handle.readStop();
}

/** The records that arrive in one turn of the event loop get one write. */
const pending = { from: undefined, to: undefined, bytes: 0 };

function gather(from, to, bytes) {
  if (pending.from !== from || pending.bytes + bytes > gathered.length) flush();
  if (pending.bytes === 0 && bytes === RECORD_BYTES) setImmediate(flush);
  gathered.set(read.subarray(0, bytes), pending.bytes);
  Object.assign(pending, { from, to, bytes: pending.bytes + bytes });
  if (bytes < RECORD_BYTES) flush();
}

function flush() {
  const { from, to, bytes } = pending;
  pending.bytes = 0;
  if (bytes === 0 || to.destroyed) return;
  let sent = 0;
  try {
    if (!to.connecting && to.writableLength === 0)
      sent = writeSync(to._handle.fd, gathered, 0, bytes);
  } catch {
    // The write below waits, or fails too.
  }
  if (sent < bytes && !to.write(gathered.slice(sent, bytes))) from._handle?.readStop();
}

function forward(from, to) {
  const handle = from._handle;
  const ofSocket = handle.onread;
  const pass = from.encrypted ? gather : encrypt;
  handle.useUserBuffer(read);
  handle.onread = () => {
    const bytes = streamBaseState[kReadBytesOrError];
    if (bytes > 0) pass(from, to, bytes);
    else if (bytes < 0) ofSocket.call(handle);
  };
  to.on('drain', () => from._handle?.readStart());
  from.on('error', () => to.destroy());
  from.on('end', () => {
    flush();
    to.end();
  });
  from.resume();
}

function join(near, far) {
  forward(near, far);
  forward(far, near);
}

function dial(near) {
  const trust = { secureContext, session, checkServerIdentity: () => undefined };
  const far = tls.connect({ ...both, ...addressOf(next), ...trust }).setNoDelay(true);
  far.on('error', () => near.destroy()).once('secureConnect', () => join(near, far));
  far.once('session', (ticket) => {
    if (!far.isSessionReused()) session = ticket;
  });
}

const server =
  side === 'out'
    ? net.createServer({ ...both, pauseOnConnect: true }, dial)
    : tls.createServer({ ...both, ...JSON.parse(pems), requestCert: true }, (near) =>
        join(near, net.connect({ ...both, ...addressOf(next) })),
      );
server.listen(addressOf(own));

// The least that Node can do as a gateway: no name is read, nothing is limited or counted, and a
// write that the system does not take at once is copied. Arguments: the own address, the service's.

const { writeSync } = require('node:fs');

const { TCP, TCPConnectWrap, constants } = process.binding('tcp_wrap');
const { ShutdownWrap, WriteWrap, streamBaseState, ...at } = process.binding('stream_wrap');
const [[ownHost, ownPort], [host, port]] = process.argv.slice(2).map((text) => text.split(':'));
const buffer = new Uint8Array(1024 * 1024);

function forward(from, to) {
  from.useUserBuffer(buffer);
  from.onread = () => {
    const bytes = streamBaseState[at.kReadBytesOrError];
    if (bytes > 0) write(from, to, bytes);
    else if (bytes < 0 && (to.hasEnded || bytes !== -4095))
      for (const end of [from, to]) end.close();
    else if (bytes < 0) {
      from.hasEnded = true;
      to.shutdown(Object.assign(new ShutdownWrap(), { oncomplete: () => {} }));
    }
  };
  from.readStart();
}

function write(from, to, bytes) {
  let sent = 0;
  try {
    sent = writeSync(to.fd, buffer, 0, bytes);
  } catch {
    // The write below waits, or fails too.
  }
  if (sent === bytes) return;
  const rest = buffer.slice(sent, bytes);
  const request = Object.assign(new WriteWrap(), { rest, oncomplete: () => from.readStart() });
  if (to.writeBuffer(request, rest) < 0) for (const end of [from, to]) end.close();
  else if (streamBaseState[at.kLastWriteWasAsync]) from.readStop();
}

const server = new TCP(constants.SERVER);
server.bind(ownHost, Number(ownPort));
server.setNoDelay(true);
server.onconnection = (_, near) => {
  const far = new TCP(constants.SOCKET);
  const oncomplete = (status) => {
    if (status < 0) return void [near.close(), far.close()];
    far.setNoDelay(true);
    forward(near, far);
    forward(far, near);
  };
  far.connect(Object.assign(new TCPConnectWrap(), { oncomplete }), host, Number(port));
};
server.listen(511);

// Both ends of the load for `isolation.ts`, each a process of its own.
//
//     serve PORT        sends without end to a client that sends `d`, and one byte to any other
//     fetch PORT COUNT  downloads on COUNT connections, and prints `running` when all have bytes

const { connect, createServer } = require('node:net');

const [role, port, count] = process.argv.slice(2).map((word) => Number(word) || word);
const block = Buffer.alloc(256 * 1024);

function serve(socket) {
  const fill = () => {
    while (socket.write(block));
  };
  socket.on('error', () => {});
  socket.on('data', (order) => {
    if (order.toString() === 'd') fill(socket.on('drain', fill));
    else socket.write('.');
  });
}

function fetchAll() {
  let silent = count;
  for (let opened = 0; opened < count; opened++) {
    let isOpen = false;
    const callback = () => {
      if (isOpen) return;
      isOpen = true;
      if (--silent === 0) process.stdout.write('running\n');
    };
    const socket = connect({ port, host: '127.0.0.1', onread: { buffer: block, callback } });
    socket.on('close', () => process.exit(1)).write('d');
  }
}

if (role === 'serve') createServer(serve).listen({ port, host: '127.0.0.1', backlog: 65_535 });
else fetchAll();

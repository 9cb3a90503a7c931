// The least that a server in Node can do for a change: `node bare.cjs HOST FILE`. It appends the
// request to a file durably, and sends a fixed answer to the writer and to the watchers that it
// concerns. It has no store, no raft and no JSON.

const { constants, openSync, write } = require('node:fs');
const { createServer } = require('node:net');

const [host, file] = process.argv.slice(2);
const log = openSync(file, constants.O_CREAT | constants.O_WRONLY | constants.O_DSYNC);
const BODY = 'x'.repeat(1_000);
const ALL = '';
/** The index of each watched node's last change, and the sockets that wait for its next one. */
const subjects = new Map();
let latest = 1;

function subjectOf(name) {
  if (!subjects.has(name)) subjects.set(name, { index: 1, waiting: [] });
  return subjects.get(name);
}

function answer(socket, index) {
  const head = `HTTP/1.1 200 OK\r\nX-Consul-Index: ${index}\r\nContent-Length: ${BODY.length}`;
  socket.write(`${head}\r\n\r\n${BODY}`, 'latin1');
}

function watch(socket, text) {
  const subject = subjectOf(/\/node\/([\w-]+)/.exec(text)?.[1] ?? ALL);
  if (Number(/index=(\d+)/.exec(text)[1]) < subject.index) answer(socket, subject.index);
  else subject.waiting.push(socket);
}

function changed(socket, text) {
  answer(socket, ++latest);
  for (const subject of [subjectOf(ALL), subjectOf(/node-\d+/.exec(text)[0])]) {
    subject.index = latest;
    for (const watcher of subject.waiting.splice(0)) answer(watcher, latest);
  }
}

createServer({ noDelay: true }, (socket) => {
  socket.on('error', () => {});
  socket.on('data', (bytes) => {
    const text = bytes.toString('latin1');
    if (text.startsWith('GET')) watch(socket, text);
    else if (text.endsWith(']')) write(log, bytes, () => changed(socket, text));
  });
}).listen(8500, host);

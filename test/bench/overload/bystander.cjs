// Reads a small key every 50 ms, and reports the most CPU time that the agent has spent during one read.
// It is a process of its own, so that the work of making the load does not delay it.

const { readFileSync } = require('node:fs');
const http = require('node:http');
const { setTimeout: sleep } = require('node:timers/promises');

const [host, pid, token] = process.argv.slice(2);
const TICK_MS = 10;
const agent = new http.Agent({ keepAlive: true });

function readCpuMs() {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').pop().split(' ');
  return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
}

function readKey() {
  return new Promise((resolve) => {
    const options = { agent, headers: { 'X-Consul-Token': token } };
    const answered = (answer) =>
      answer.resume().on('close', () => resolve(answer.statusCode === 200));
    http
      .get(`http://${host}:8500/v1/kv/quiet`, options, answered)
      .on('error', () => resolve(false));
  });
}

async function watch() {
  const seen = { waitMs: 0, failedReads: 0 };
  let isOver = false;
  process.on('disconnect', () => process.exit());
  process.on('message', () => {
    isOver = true;
  });
  await readKey();
  process.send('ready');
  do {
    await sleep(50);
    const beforeMs = readCpuMs();
    if (!(await readKey())) seen.failedReads += 1;
    seen.waitMs = Math.max(seen.waitMs, readCpuMs() - beforeMs);
  } while (!isOver);
  process.send(seen);
}

void watch();

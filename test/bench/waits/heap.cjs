// Loaded into a server with `--require`: at SIGURG it notes the size of its live heap.

const { writeFileSync } = require('node:fs');
const { join } = require('node:path');

require('node:v8').setFlagsFromString('--expose-gc');
const gc = require('node:vm').runInNewContext('gc');

process.on('SIGURG', () => {
  gc();
  const file = join(process.env.MOBIUS_BENCH_FOLDER, `heap-${process.pid}`);
  writeFileSync(file, String(process.memoryUsage().heapUsed));
});

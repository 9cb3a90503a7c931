// Loaded into a measured server: prints the longest turn of its event loop in each second, by the
// clock and without the time in which the thread was ready but had no core.

const { readFileSync } = require('node:fs');

/** Milliseconds that this thread has waited for a core: the second number of schedstat. */
function queuedMs() {
  const [, nanoseconds] = readFileSync('/proc/thread-self/schedstat', 'utf8').split(' ');
  return Number(nanoseconds) / 1e6;
}

/** A wait between the two readings would be taken off the wrong turn, so they are repeated then. */
function times() {
  for (;;) {
    const [queued, now] = [queuedMs(), performance.now()];
    if (queuedMs() === queued) return [now, queued];
  }
}

let longest = 0;
let longestOwn = 0;
let [last, lastQueued] = times();
setInterval(() => {
  const [now, queued] = times();
  const turn = now - last;
  longest = Math.max(longest, turn);
  longestOwn = Math.max(longestOwn, turn - (queued - lastQueued));
  [last, lastQueued] = [now, queued];
}, 1).unref();
setInterval(() => {
  const own = longestOwn.toFixed(1);
  process.stdout.write(`longest turn ${longest.toFixed(1)} ms, with a core ${own} ms\n`);
  [longest, longestOwn] = [0, 0];
}, 1_000).unref();

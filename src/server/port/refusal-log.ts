/** Logs refused and broken connections, ten in a second: a port scan must not fill the disk. */

import { SECOND_MS } from '../../base/time.ts';
import type { Log } from '../../world/log/log.ts';
import { Repeats } from '../../world/log/repeats.ts';
import type { Clock, Endpoint } from '../../world/world.ts';

export function refusalLog(log: Log, clock: Clock, text = 'connection refused') {
  const repeats = new Repeats(clock, { intervalMs: SECOND_MS, linesMax: 10 });
  return ({ address, port }: Endpoint, reason: string, level: 'warn' | 'info' = 'warn'): void => {
    const times = repeats.happened(text);
    if (times === undefined) return;
    log[level](text, {
      from: `${address}:${port}`,
      reason,
      ...(times > 1 && { suppressed: times - 1 }),
    });
  };
}

/** Reads what the nodes write about a job, until they have written nothing new for long enough. */

import type { Clock } from '../../world/world.ts';
import type { KvClient } from '../locks/kv-client.ts';
import { ACK_KEY, EXIT_KEY, JOB_KEY, OUTPUT_FOLDER } from './protocol.ts';

export type JobNews =
  | { readonly kind: 'acknowledged' | 'heartbeat'; readonly node: string }
  | { readonly kind: 'output'; readonly node: string; readonly output: Buffer }
  | { readonly kind: 'exit'; readonly node: string; readonly code: number };

export interface JobCounts {
  readonly acknowledged: number;
  readonly finished: number;
  readonly failed: number;
}

export interface FollowJob {
  readonly kv: KvClient;
  readonly clock: Clock;
  /** Key prefix of the job, with a slash at its end. */
  readonly folder: string;
  /** Reading ends after this time without news, or twice this time while nodes run the job. */
  readonly quietMs: number;
  readonly signal: AbortSignal;
  readonly tell: (news: JobNews) => void;
}

// Linear: it is anchored, and each part after the first ends at the next slash.
const OUTPUT = new RegExp(`^(.*)/${OUTPUT_FOLDER}/[^/]*$`, 's');

/** Rejects when the keys cannot be read, or `signal` is aborted. */
export async function followJob(options: FollowJob): Promise<JobCounts> {
  const { kv, clock, folder, quietMs, signal, tell } = options;
  const seen = new Set([`${folder}${JOB_KEY}`]);
  const counts = { acknowledged: 0, finished: 0, failed: 0 };
  let index: string | undefined;
  let newsAt = clock.monotonic();
  for (;;) {
    const patienceMs = counts.acknowledged > counts.finished ? 2 * quietMs : quietMs;
    const waitMs = patienceMs - (clock.monotonic() - newsAt);
    if (waitMs <= 0) return counts;
    const read = await kv.keys(folder, { waitMs, signal, ...(index !== undefined && { index }) });
    index = read.index;
    for (const key of exitsLast(read.found.filter((one) => !seen.has(one)))) {
      seen.add(key);
      const news = await newsOf(kv, key, key.slice(folder.length));
      if (news === undefined) continue;
      if (news.kind === 'acknowledged') counts.acknowledged += 1;
      if (news.kind === 'exit') {
        counts.finished += 1;
        if (news.code !== 0) counts.failed += 1;
      }
      tell(news);
      newsAt = clock.monotonic();
    }
  }
}

/** Keys come sorted, `exit` before `out/`, although a node writes its exit code after its output. */
function exitsLast(keys: readonly string[]): string[] {
  const isExit = (key: string): boolean => key.endsWith(`/${EXIT_KEY}`);
  return [...keys.filter((key) => !isExit(key)), ...keys.filter(isExit)];
}

/** `undefined` when the key is of no known kind or has been deleted. */
async function newsOf(kv: KvClient, key: string, name: string): Promise<JobNews | undefined> {
  if (name.endsWith(`/${ACK_KEY}`)) {
    return { kind: 'acknowledged', node: name.slice(0, -ACK_KEY.length - 1) };
  }
  const isExit = name.endsWith(`/${EXIT_KEY}`);
  const node = isExit ? name.slice(0, -EXIT_KEY.length - 1) : OUTPUT.exec(name)?.[1];
  if (node === undefined) return undefined;
  const { found } = await kv.get(key);
  if (found === undefined) return undefined;
  if (isExit) return { kind: 'exit', node, code: Number(found.value.toString('utf8')) };
  if (found.value.length === 0) return { kind: 'heartbeat', node };
  return { kind: 'output', node, output: found.value };
}

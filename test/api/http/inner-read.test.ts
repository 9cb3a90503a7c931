/** Goal: the reads that one request makes, such as its watches, take turns like the requests of its caller. */

import { expect, it } from 'vitest';
import type { HttpContext } from '../../../src/api/http/context.ts';
import { innerReads } from '../../../src/api/http/inner-read.ts';
import { type HttpRequest, jsonAnswer } from '../../../src/api/http/message.ts';
import { NO_QUERY } from '../../../src/api/http/query.ts';
import { RouteTable } from '../../../src/api/http/router.ts';
import { findFairQueue, ROUND_MS } from '../../../src/world/queue/fair-queue.ts';
import type { Clock } from '../../../src/world/world.ts';
import { TurnClock } from '../../support/world/turn-clock.ts';

it('runs one costly read in each round, and charges it to the caller', async () => {
  const clock = new TurnClock();
  const callers: string[] = [];
  const handler = () => {
    callers.push(findFairQueue(clock).current.caller);
    clock.work(ROUND_MS);
    return jsonAnswer('[]');
  };
  const table = new RouteTable<HttpContext>([{ path: '/v1/costly', methods: ['GET'], handler }]);
  const http = { headers: {}, query: NO_QUERY, remoteAddress: '10.0.0.7' } as HttpRequest;
  const read = innerReads(() => table)(http, { clock: clock as Clock } as HttpContext);
  const answers = [1, 2, 3].map(() => read('/v1/costly', new AbortController().signal));
  expect(callers).toHaveLength(1);
  await clock.finish();
  expect((await Promise.all(answers)).map(({ status }) => status)).toEqual([200, 200, 200]);
  expect(callers).toEqual(['10.0.0.7', '10.0.0.7', '10.0.0.7']);
});

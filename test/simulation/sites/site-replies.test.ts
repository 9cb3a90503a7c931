/** Goal: no reply of a site takes more memory when it is shown than its limit allows. */

import { expect, test } from 'vitest';
import { Indenter, indentedLength } from '../../../src/base/json/indent.ts';
import { scrapeText } from '../../../src/federation/metrics/scrape.ts';
import type { ScrapedDatacenter } from '../../../src/model/federation/metrics.ts';
import { replyOfSite } from '../../../src/server/sites/replies.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import {
  crowded,
  ENDLESS_METRICS,
  historyWith,
  SWELLING_REPLIES,
} from '../../support/federation/site-replies.ts';

test.each(Object.entries(SWELLING_REPLIES))('refuses %s', (_, { method, bytes }) => {
  const sent = bytes();
  expect(() => replyOfSite('shop', method, sent)).toThrow(/more than \d+ (values|bytes)/);
});

test.each([
  historyWith('config', 'service-intentions/a', () => crowded('Sources', 5_000, 0x80)),
  historyWith('acl', 'policy/a', () => Buffer.from(JSON.stringify({ Rules: '{'.repeat(1e5) }))),
  historyWith('key', 'a', () => Buffer.alloc(512 * 1024)),
])('takes a large value that a server may have', ({ method, bytes }) => {
  const sent = bytes();
  expect(Buffer.compare(encode(method.reply, replyOfSite('shop', method, sent)), sent)).toBe(0);
});

test('the metrics of a site have its name, and the limit of one datacenter', () => {
  const { method, bytes } = ENDLESS_METRICS;
  const steps = scrapeText(replyOfSite('shop', method, bytes()) as readonly ScrapedDatacenter[]);
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  expect(step.value.join('').match(/^consul.*/gm)).toEqual([
    'consul_datacenter_up{dc="shop"} 1',
    'consul_datacenter_reporting{dc="shop",reason="failed"} 0',
  ]);
});

test.each(['{"a":[1,{"b":"}}"},[]],"c":{}}', '"]]]"[[[1,2,3', '[[[[,,,,]]]],'])(
  'indenting %s gives no more than was counted',
  (text) => expect(new Indenter().indent(text).length).toBeLessThanOrEqual(indentedLength(text)),
);

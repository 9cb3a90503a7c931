/** Goal: requests of xDS are read as protobufjs writes them, and no bytes make the reader hang. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { typeOf } from '../../../src/mesh/xds/codec.ts';
import { proxyIn, requestIn } from '../../../src/mesh/xds/request.ts';
import { encodeMessage } from '../../../src/wire/protobuf.ts';
import { LENGTH } from '../../../src/wire/protobuf-writer.ts';

const MESSAGES = 'envoy.service.discovery.v3.';
const text = fc.string({ unit: 'grapheme', maxLength: 8 });
const texts = fc.array(text, { maxLength: 4 });

const requests = fc.record({
  id: text,
  node: text,
  type: text,
  nonce: text,
  refusal: text,
  names: texts,
  unsubscribed: texts,
  known: fc.dictionary(fc.stringMatching(/^[a-z.]{0,8}$/), text, { maxKeys: 4 }),
});

it.each(['changes', 'whole state'] as const)('reads every field of the form %j', async (form) => {
  const isDelta = form === 'changes';
  const described = typeOf(`${MESSAGES}${isDelta ? 'Delta' : ''}DiscoveryRequest`);
  const property = fc.property(requests, ({ id, node, ...request }) => {
    const fields = { other: { numberValue: 1.5 }, node_name: { stringValue: node } };
    const bytes = described
      .encode({
        node: { id, cluster: 'c', metadata: { fields }, extensions: [{ name: 'e' }] },
        versionInfo: 'v',
        typeUrl: request.type,
        responseNonce: request.nonce,
        errorDetail: request.refusal === '' ? null : { code: 3, message: request.refusal },
        resourceNames: request.names,
        resourceNamesSubscribe: request.names,
        resourceNamesUnsubscribe: request.unsubscribed,
        initialResourceVersions: request.known,
      })
      .finish();
    expect(proxyIn(bytes, form)).toEqual(id === '' ? undefined : { id, node });
    const lacked = isDelta ? {} : { unsubscribed: [], known: {} };
    expect(requestIn(bytes, form)).toEqual({ ...request, ...lacked });
  });
  await fc.assert(property, { numRuns: 100 });
});

it('any bytes give a request no larger than they are, or an error', async () => {
  const bytes = fc.uint8Array({ maxLength: 40, max: 60 });
  const property = fc.property(bytes, (message) => {
    try {
      proxyIn(message, 'changes');
      const { names } = requestIn(message, 'changes');
      return names.length + names.join('').length <= message.length;
    } catch (error) {
      return error instanceof RangeError || /wire type|varint/.test(String(error));
    }
  });
  await fc.assert(property, { numRuns: 500 });
});

it('reads only a limited number of texts before the rights of a stream are known', () => {
  const names = Buffer.alloc(2 * 20_001, Buffer.of(0x1a, 0));
  expect(requestIn(names, 'changes', 'allowed').names).toHaveLength(20_001);
  expect(() => requestIn(names, 'changes', 'unchecked')).toThrow('register the proxy first');
  const node = Buffer.alloc(2 * 20_001, Buffer.of(0x0a, 0));
  const named = encodeMessage([{ number: 1, wire: LENGTH, value: node }]);
  expect(() => proxyIn(named, 'changes')).toThrow('register the proxy first');
});

import { describe, expect, it } from 'vitest';
import { labelsBelow, parseQuestionName } from '../../../src/api/dns/question-name.ts';
import { TYPE } from '../../../src/wire/dns/constants.ts';

const ZONES = { domain: 'consul.', altDomain: 'eu.consul.' };

const service = (name: string, more: object = {}) => ({
  kind: 'service',
  service: name,
  tag: '',
  datacenter: 'dc1',
  instances: 'plain',
  ...more,
});
const virtual = (cluster: string) => ({ kind: 'virtual', service: 'web', cluster });
const none = { kind: 'no such name' };

describe('a name is parsed as', () => {
  it.each<[string, string, object | null]>([
    ['web.service.consul.', 'A', service('web')],
    ['web.service.eu.consul.', 'A', service('web')],
    ['web.service.dc2.consul.', 'A', service('web', { datacenter: 'dc2' })],
    ['web.service.x.dc2.consul.', 'A', none],
    ['a.b.web.service.consul.', 'A', service('web', { tag: 'a.b' })],
    ['_web._tcp.service.consul.', 'A', service('web')],
    ['_web._v1.service.consul.', 'A', service('web', { tag: 'v1' })],
    ['_web._v1.dc2.consul.', 'SRV', service('web', { tag: 'v1', datacenter: 'dc2' })],
    ['_web._v1.dc2.consul.', 'A', none],
    ['node.service.consul.', 'A', service('node')],
    ['web.connect.consul.', 'A', service('web', { instances: 'connect' })],
    ['x.web.ingress.consul.', 'A', service('web', { instances: 'ingress' })],
    ['a.b.node.dc2.consul.', 'A', { kind: 'node', node: 'a.b', datacenter: 'dc2' }],
    ['a.b.query.consul.', 'A', { kind: 'query', query: 'a.b', datacenter: 'dc1' }],
    ['7f000001.addr.dc9.consul.', 'A', { kind: 'address', address: Buffer.of(127, 0, 0, 1) }],
    ['7f00.addr.consul.', 'A', none],
    ['7f00000x.addr.consul.', 'A', none],
    ['service.consul.', 'A', none],
    ['web.service.dc2.dc.consul.', 'A', service('web', { datacenter: 'dc2' })],
    ['web.service.dc.consul.', 'A', service('web', { datacenter: 'dc' })],
    ['_web._tcp.service.adm.port.consul.', 'SRV', service('web', { port: 'adm' })],
    ['web.service.dc2.dc.a.port.consul.', 'SRV', service('web', { port: 'a', datacenter: 'dc2' })],
    ['web.service.adm.port.dc2.consul.', 'SRV', none],
    ['web.service.other.peer.consul.', 'A', service('web', { peer: 'other' })],
    ['web.service.other.ns.consul.', 'A', none],
    ['web.connect.adm.port.consul.', 'SRV', none],
    ['a.node.dc2.dc.consul.', 'A', { kind: 'node', node: 'a', datacenter: 'dc2' }],
    ['_a.b._tcp.query.consul.', 'SRV', { kind: 'query', query: 'a.b', datacenter: 'dc1' }],
    ['web.virtual.consul.', 'A', virtual('own')],
    ['web.virtual.dc1.dc.consul.', 'A', virtual('own')],
    ['web.virtual.dc2.dc.consul.', 'A', virtual('other')],
    ['web.virtual.dc1.consul.', 'A', { ...virtual('own'), peer: 'dc1' }],
    ['web.virtual.other.peer.consul.', 'A', { ...virtual('own'), peer: 'other' }],
    ['consul.', 'A', none],
    ['web.service.notconsul.', 'A', null],
    ['.', 'A', null],
  ])('%s %s', (name, type, wanted) => {
    const labels = labelsBelow(ZONES, name);
    const asked =
      labels === null ? null : parseQuestionName(labels, TYPE[type as keyof typeof TYPE], 'dc1');
    expect(asked).toEqual(wanted);
  });
});

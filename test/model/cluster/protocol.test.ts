import { expect, test } from 'vitest';
import {
  OWN_PROTOCOL,
  protocolOfServer,
  protocolTags,
} from '../../../src/model/cluster/protocol.ts';

test.each([
  ['Consul', { ft_fs: '1', ft_si: '1' }, 0],
  ['a server that sends no number', { ft_fs: '1', ft_status: '1' }, 1],
  ['this program in the LAN pool', protocolTags('lan'), OWN_PROTOCOL],
  ['this program in the WAN pool', protocolTags('wan'), OWN_PROTOCOL],
  ['a later one that names no abilities', { ft_v: '7' }, 7],
  ['a server whose number is malformed', { ft_v: 'x' }, 0],
])('the protocol of %s', (_, tags, protocol) => {
  expect(protocolOfServer(tags)).toBe(protocol);
});

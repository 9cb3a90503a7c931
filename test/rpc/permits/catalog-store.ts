/** The catalog against which the tests of permits check writes. */

import { NodeService } from '../../../src/model/catalog/catalog.ts';
import { AclStore, uuid } from '../../acl/builders.ts';

/** The node `n1`, as it was registered. */
export const N1 = {
  ID: uuid(1),
  Node: 'n1',
  Address: '10.0.0.1',
  TaggedAddresses: { wan: '10.1.0.1' },
  NodeMeta: { rack: 'a' },
};

/** `n1` has the instance `db-1` of `db` with the check `db-up`, and its own check `disk`. */
export function catalog(): AclStore {
  const store = new AclStore();
  store.node('n1', N1);
  store.node('bare');
  store.service('n1', { ID: 'db-1', Service: 'db' });
  store.check('n1', { CheckID: 'db-up', ServiceID: 'db-1' });
  store.check('n1', { CheckID: 'disk' });
  return store;
}

export function proxyOf(DestinationServiceName: string): NodeService {
  const settings = { ...NodeService.zero().Proxy, DestinationServiceName };
  return NodeService.of({ Kind: 'connect-proxy', ID: 'proxy', Service: 'proxy', Proxy: settings });
}

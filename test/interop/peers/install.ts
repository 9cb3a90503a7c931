/**
 * Installs the peers that two runs of the suite side by side would both begin to install, and the
 * Node of `npm run test:node26`.
 */

import { consulPeer, envoyPeer, NODE_LTS, nodePeer, pathOr } from './find.ts';

pathOr('tests beside Consul', consulPeer());
pathOr('tests with Envoy', envoyPeer());
pathOr(`tests on Node ${NODE_LTS}`, nodePeer(NODE_LTS));

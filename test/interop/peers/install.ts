/** Installs the peers that two runs of the suite side by side would both begin to install. */

import { consulPeer, envoyPeer, pathOr } from './find.ts';

pathOr('tests beside Consul', consulPeer());
pathOr('tests with Envoy', envoyPeer());

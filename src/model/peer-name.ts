/** The field that tells imports from the rows of this cluster. */

import { str } from '../wire/msgpack/schema.ts';
import { field } from './record.ts';

/** The name that this cluster has for the peer from which a row was imported; else empty. */
export const PeerName = field(str, { since: '1.13', internal: true });

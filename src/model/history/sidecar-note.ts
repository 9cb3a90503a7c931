/** What an agent tells the history about an `expose` or a `reach`, which no server sees as a whole. */

import { bool, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { WriteRequest } from '../blocks.ts';

export const SidecarNote = struct({
  Datacenter: str,
  Node: str,
  /** `false`: the command is `reach`. */
  Exposes: bool,
  /** The name under which the sidecar runs. */
  Service: str,
  /** As they are typed. */
  Arguments: str,
  TookMs: u64,
  ...WriteRequest.fields,
});
export type SidecarNote = TypeOf<typeof SidecarNote>;

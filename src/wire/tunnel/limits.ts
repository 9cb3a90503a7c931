/**
 * Limits the size and the structure of a tunnel's messages, so that the other end cannot exhaust
 * this process. The size is checked in the header of the frame. The structure is checked in the
 * bytes, before `JSON.parse` builds anything: a megabyte of `{},` would become 340,000 objects.
 */

/**
 * The most bytes that the other end may send before its tunnel is admitted. That is enough for a
 * greeting or a refusal, and pings.
 */
export const GREETING_BYTES_MAX = 8 * 1024;
/** The largest message. It has room for `BATCH_MAX` announced paths with the longest names. */
export const MESSAGE_BYTES_MAX = 1024 * 1024;
/** The most paths that one message may announce or report, in its field `set`. */
export const BATCH_MAX = 250;
/**
 * The most datacenters whose paths one message may withdraw, in its field `gone`. It is large
 * because a gateway may withdraw all of them at once.
 */
export const GONE_MAX = 20_000;
/**
 * The most gateways on one path, the first included. After a datacenter is lost, gateways may offer
 * each other ever longer paths to it, and this limit ends that.
 */
export const PATH_GATEWAYS_MAX = 16;

/** The most cores for the traffic between two gateways: one for the tunnel, and one for each lane. */
export const LANE_CORES_MAX = 8;

/** The most further connections over which the transfers of one tunnel spread on a lossy line. */
export const SUBFLOWS_MAX = 8;

/** The most key digests of its datacenter's servers that a host lists in its greeting. */
export const SERVERS_MAX = 32;
/**
 * The most hosts that a gateway reports to its servers as refused clones, in a message `copies`.
 */
export const COPIES_MAX = 32;

/**
 * The deepest nesting of a message's JSON. Today's messages nest four levels deep, and have two
 * lists for each entry; this limit and the next leave room for later versions.
 */
const DEPTH_MAX = 8;
const CONTAINERS_MAX = 8 * BATCH_MAX;
const VALUES_MAX = 30_000;

const [QUOTE, BACKSLASH, COMMA] = [0x22, 0x5c, 0x2c];
const [OPEN_LIST, CLOSE_LIST, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

/**
 * Says which limit the JSON exceeds; `undefined` if none. Whether it is well-formed is left to the
 * parser.
 */
export function structureViolation(bytes: Uint8Array): string | undefined {
  let [depth, containers, values] = [0, 0, 1];
  let isInText = false;
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = bytes[at];
    if (isInText) {
      if (byte === BACKSLASH) at += 1;
      else if (byte === QUOTE) isInText = false;
    } else if (byte === QUOTE) isInText = true;
    else if (byte === CLOSE_LIST || byte === CLOSE_OBJECT) depth -= 1;
    else if (byte === COMMA) {
      values += 1;
      if (values > VALUES_MAX) return `more than ${VALUES_MAX} values`;
    } else if (byte === OPEN_LIST || byte === OPEN_OBJECT) {
      depth += 1;
      containers += 1;
      if (depth > DEPTH_MAX) return `more than ${DEPTH_MAX} levels`;
      if (containers > CONTAINERS_MAX) return `more than ${CONTAINERS_MAX} lists and objects`;
    }
  }
  return undefined;
}

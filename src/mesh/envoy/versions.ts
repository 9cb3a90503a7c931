/** Envoy versions that support all of the configuration that agents send. */

/** Older versions are out of support and lack fields that the configuration uses. */
export const OLDEST_ENVOY = [1, 23] as const;
/** The version that the interop suite runs. */
const NEWEST_MINOR = 40;

/** The first release of each minor version, newest first, as `/v1/agent/self` lists them. */
export const SUPPORTED_ENVOYS: readonly string[] = Array.from(
  { length: NEWEST_MINOR - OLDEST_ENVOY[1] + 1 },
  (_, back) => `${OLDEST_ENVOY[0]}.${NEWEST_MINOR - back}.0`,
);

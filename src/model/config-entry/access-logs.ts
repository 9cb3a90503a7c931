/** Settings for the access logs of proxies (`proxy-defaults`, Consul 1.15 and later). */

import { textOf } from '../../base/errors/text.ts';
import { bool, type TypeOf } from '../../wire/msgpack/schema.ts';
import { fileText, longText, shortText, storedRecord } from '../limits/limits.ts';
import { optional } from '../record.ts';

export const AccessLogs = storedRecord('AccessLogsConfig', {
  Enabled: optional(bool, { protobuf: 1 }),
  /** Turns off logs of connections that no filter chain of a listener matches. */
  DisableListenerLogs: optional(bool, { protobuf: 2 }),
  /** `''` and `stdout`, `stderr`, `file`. */
  Type: optional(shortText, { protobuf: 3 }),
  Path: optional(longText, { protobuf: 4 }),
  JSONFormat: optional(fileText, { protobuf: 5 }),
  TextFormat: optional(fileText, { protobuf: 6 }),
});
export type AccessLogs = TypeOf<typeof AccessLogs>;

const OUTPUTS = ['', 'stdout', 'stderr', 'file'];

/** The error in the words of Consul 1.16; `null` for valid settings. */
export function accessLogsViolation(logs: AccessLogs | null): string | null {
  if (logs === null) return null;
  const { Type, Path, JSONFormat, TextFormat } = logs;
  if (!OUTPUTS.includes(Type)) return `invalid access log type: ${Type}`;
  if (Type === 'file' && Path === '') {
    return 'path must be specified when using file type access logs';
  }
  if (JSONFormat !== '' && TextFormat !== '') {
    return 'cannot specify both access log JSONFormat and TextFormat';
  }
  if (Type !== 'file' && Path !== '') return 'path is only valid for file type access logs';
  if (JSONFormat === '') return null;
  try {
    const format: unknown = JSON.parse(JSONFormat);
    if (format !== null && typeof format === 'object' && !Array.isArray(format)) return null;
    return 'invalid access log json for JSON format: it is no object';
  } catch (error) {
    return `invalid access log json for JSON format: ${textOf(error)}`;
  }
}

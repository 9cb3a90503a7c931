/** Checks as clients and configuration files describe them to an agent. */

import { bool, duration, i64, pointer, type TypeOf } from '../../wire/msgpack/schema.ts';
import {
  FEW,
  fileText,
  listOf,
  longText,
  mapOf,
  SOME,
  shortText,
  storedRecord,
} from '../limits/limits.ts';

/** The catalog stores only some of these fields, in `HealthCheck`. */
export const CheckDescription = storedRecord('CheckType', {
  Name: shortText,
  Notes: longText,
  Status: shortText,
  ScriptArgs: listOf(fileText, SOME),
  HTTP: longText,
  Header: mapOf(listOf(longText, FEW), FEW),
  Method: shortText,
  Body: fileText,
  TCP: shortText,
  TCPUseTLS: bool,
  UDP: shortText,
  H2PING: shortText,
  /** `null` = true. */
  H2PingUseTLS: pointer(bool),
  OSService: shortText,
  Interval: duration,
  Timeout: duration,
  TTL: duration,
  DockerContainerID: shortText,
  Shell: shortText,
  GRPC: shortText,
  GRPCUseTLS: bool,
  TLSSkipVerify: bool,
  TLSServerName: shortText,
  DisableRedirects: bool,
  AliasNode: shortText,
  AliasService: shortText,
  SuccessBeforePassing: i64,
  FailuresBeforeWarning: i64,
  FailuresBeforeCritical: i64,
  DeregisterCriticalServiceAfter: duration,
  OutputMaxSize: i64,
});
export type CheckDescription = TypeOf<typeof CheckDescription>;

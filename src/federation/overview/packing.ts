/**
 * Compresses the report of a datacenter for the WAN. A healthy report consists mostly of field names,
 * so it compresses well.
 */

import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { DatacenterReport } from '../../model/federation/overview.ts';
import { decode, encode } from '../../wire/msgpack/schema.ts';

const INFLATED_BYTES_MAX = 4 * 2 ** 20;

/** The words of a usual report. The dictionary is part of the format, and must never change. */
const dictionary = Buffer.from(
  'Acceptable AcceptedAt Cause Health Key Kind RemedyParts Since Site Subject Problem Accepted ' +
    'Backup Store Time Calls Refused Seconds Peers Problems Releases Names Release Servers ' +
    'Services Nodes Failing Total Unknown',
);

export function packDatacenterReport(report: DatacenterReport): Uint8Array {
  return deflateRawSync(encode(DatacenterReport, report), { dictionary });
}

/** Throws if the bytes are no report. */
export function unpackDatacenterReport(sent: Uint8Array): DatacenterReport {
  const options = { dictionary, maxOutputLength: INFLATED_BYTES_MAX };
  return decode(DatacenterReport, inflateRawSync(sent, options));
}

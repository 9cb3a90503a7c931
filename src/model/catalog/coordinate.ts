/** Network coordinates (Vivaldi) of nodes. */

import { f64, slice, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { sequence } from '../../wire/msgpack/sequence.ts';
import { QueryMeta, WriteRequest } from '../blocks.ts';
import { FEW, listOf, orNull, shortText, storedRecord } from '../limits/limits.ts';
import { record } from '../record.ts';

/** `Vec` has 8 elements, in seconds. */
export const NetworkCoordinate = storedRecord('Coordinate', {
  Vec: listOf(f64, FEW),
  Error: f64,
  Adjustment: f64,
  Height: f64,
});
export type NetworkCoordinate = TypeOf<typeof NetworkCoordinate>;

/** The coordinate of a node in a network segment. */
export const Coordinate = storedRecord('Coordinate', {
  Node: shortText,
  Segment: shortText,
  Coord: orNull(NetworkCoordinate),
});
export type Coordinate = TypeOf<typeof Coordinate>;

/** A batch of coordinates: the body of the FSM command. */
export const Coordinates = slice(Coordinate);

export const CoordinateUpdateRequest = record('CoordinateUpdateRequest', {
  Datacenter: str,
  ...Coordinate.fields,
  ...WriteRequest.fields,
});
export type CoordinateUpdateRequest = TypeOf<typeof CoordinateUpdateRequest>;

export const IndexedCoordinates = struct({
  Coordinates: sequence(Coordinate),
  ...QueryMeta.fields,
});
export type IndexedCoordinates = TypeOf<typeof IndexedCoordinates>;

export const DatacenterMap = record('DatacenterMap', {
  Datacenter: str,
  AreaID: str,
  Coordinates: slice(Coordinate),
});
export type DatacenterMap = TypeOf<typeof DatacenterMap>;

/** The response of `Coordinate.ListDatacenters`. */
export const DatacenterMaps = slice(DatacenterMap);

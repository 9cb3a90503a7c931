/**
 * Publishes the coordinates of members. Each ack of a ping moves a coordinate, but receivers need
 * them only from time to time. So one view contains everything that has changed since the last one.
 */

import type { Work } from './work.ts';

/** Shortest time between two views. */
const COORDINATES_INTERVAL_MS = 1_000;

/** Whether any coordinate has changed since the last view. */
function coordinatesMoved({ values, coordinates }: Work): boolean {
  const told = values.toldCoordinates;
  return told?.own !== values.vivaldi.coordinate || told.others !== coordinates.current;
}

/**
 * Publishes changed coordinates, unless the last view is too recent; then a later event does it.
 * There is no timer for this: the next probe comes soon, and each wake-up of an idle member costs
 * time.
 */
export function publishChangedCoordinates(work: Work): void {
  const { values, config, now } = work;
  if (now < values.coordinatesAtMs || !coordinatesMoved(work)) return;
  const view = {
    pool: config.pool,
    self: config.name,
    own: values.vivaldi.coordinate,
    others: work.coordinates.current,
  };
  values.toldCoordinates = view;
  values.coordinatesAtMs = now + COORDINATES_INTERVAL_MS;
  work.effects.coordinates = view;
}

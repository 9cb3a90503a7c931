/** Whether a user event is addressed to this agent: by node name, services and their tags. */

import { FilterWork, FilterWorkError } from '../model/filter/work.ts';
import { patternOrNull } from '../model/pattern.ts';

/** Regular expressions; an empty one matches everything. */
export interface EventFilters {
  readonly nodeFilter: string;
  readonly serviceFilter: string;
  /** Applied to the tags of the services that match. */
  readonly tagFilter: string;
}

export interface FilteredService {
  readonly ID: string;
  readonly Tags: readonly string[] | null;
}

/**
 * An invalid expression matches nothing, and so does one that is too much work. Services are matched
 * by their IDs.
 */
export function isEventFor(
  { nodeFilter, serviceFilter, tagFilter }: EventFilters,
  node: string,
  services: Iterable<FilteredService>,
): boolean {
  const work = new FilterWork();
  try {
    if (nodeFilter !== '' && !matcher(nodeFilter, work)(node)) return false;
    if (serviceFilter === '') return true;
    const isService = matcher(serviceFilter, work);
    const isTag = matcher(tagFilter, work);
    for (const { ID, Tags } of services) {
      work.nextRecord();
      if (isService(ID) && (tagFilter === '' || (Tags ?? []).some(isTag))) return true;
    }
    return false;
  } catch (error) {
    if (error instanceof FilterWorkError) return false;
    throw error;
  }
}

function matcher(expression: string, work: FilterWork): (text: string) => boolean {
  const pattern = patternOrNull(expression);
  return (text) => {
    if (pattern === null) return false;
    work.take(pattern.size * text.length);
    return pattern.matches(text);
  };
}

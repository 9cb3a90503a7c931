/**
 * Checks the ACL rights for changing an intention: the caller must have the right to write the
 * intentions of its destination service.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import type { IntentionRequest } from '../../model/intention/intention.ts';
import { uuidKeyViolation } from '../../model/uuid.ts';
import { intentionById } from '../../state/store/read/intentions.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { allowsOnEntries } from './stored-names.ts';

/**
 * Whether the token may make this change of an intention. A change by ID is checked against the
 * stored intention. An unknown ID passes here, and the endpoint reports it.
 */
export function mayApplyIntention(
  { Op, Intention }: IntentionRequest,
  may: Authorizer,
  stored: StoreReader,
): boolean {
  if (Intention === null) return true;
  const names: string[] = [];
  if (Intention.ID !== '' && uuidKeyViolation(Intention.ID) === null) {
    const known = intentionById(stored, Intention.ID).result;
    if (known !== null) names.push(known.DestinationName);
  }
  const byId = Intention.ID !== '' && (Op === 'update' || Op === 'delete');
  if (!byId) names.push(Intention.DestinationName);
  return names.every(
    (name) =>
      may.allows('intention:write', name) &&
      allowsOnEntries(may, 'intention:write', stored, ['service-intentions'], name),
  );
}

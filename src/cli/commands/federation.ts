/** The commands that begin with `federation`. */

import type { World } from '../../world/world.ts';
import type { Command } from '../command.ts';
import { federationChangeCommands } from './federation-change.ts';
import { federationExplainCommand } from './federation-explain.ts';
import { formerAddressCommands } from './federation-former-addresses.ts';
import { invitationCommands } from './federation-invite.ts';
import { memberCommands } from './federation-members.ts';
import { federationRotateCommand } from './federation-rotate.ts';
import { federationAddressCommand } from './federation-set-address.ts';
import { federationShapeCommand } from './federation-shape.ts';
import { federationSitesCommand } from './federation-sites.ts';
import { federationStatusCommand } from './federation-status.ts';

export function federationCommands(world: World): readonly Command[] {
  return [
    federationStatusCommand(world),
    federationExplainCommand(world.disk),
    federationAddressCommand(world),
    ...formerAddressCommands(world.disk),
    federationShapeCommand(world.disk),
    ...invitationCommands(world),
    ...memberCommands(world),
    federationSitesCommand(world.disk),
    ...federationChangeCommands(world),
    federationRotateCommand(world),
  ];
}

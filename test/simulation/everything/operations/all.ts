/** All that the operator can do. A seed draws from these with equal chances. */

import type { Operation } from '../operation.ts';
import { admit } from './admit.ts';
import { apart } from './apart.ts';
import { applyFile } from './apply.ts';
import { backUp } from './back-up.ts';
import { deny } from './deny.ts';
import { expel } from './expel.ts';
import { expose } from './expose.ts';
import { fromHub } from './from-hub.ts';
import { goBack } from './go-back.ts';
import { joinDatacenter, joinNode } from './join.ts';
import { loseMajority } from './lose-majority.ts';
import { moveHub } from './move-hub.ts';
import { peer } from './peer.ts';
import { promote } from './promote.ts';
import { promoteByForce } from './promote-by-force.ts';
import { remove } from './remove.ts';
import { repairLog } from './repair-log.ts';
import { restart } from './restart.ts';
import { restore } from './restore.ts';
import { restoreByFile } from './restore-by-file.ts';
import { restoreFromDirectory } from './restore-from-directory.ts';
import { restoreTwice } from './restore-twice.ts';
import { restoreWithoutKeeperServer } from './restore-without-keeper-server.ts';
import { rotate } from './rotate.ts';
import { secondHub } from './second-hub.ts';
import { setAddress } from './set-address.ts';
import { share } from './share.ts';
import { suspend } from './suspend.ts';
import { theft } from './theft.ts';
import { undo } from './undo.ts';

const BY_NAME = {
  admit,
  apart,
  applyFile,
  backUp,
  deny,
  expel,
  expose,
  fromHub,
  goBack,
  joinDatacenter,
  joinNode,
  loseMajority,
  moveHub,
  peer,
  promote,
  promoteByForce,
  remove,
  repairLog,
  restoreByFile,
  restoreFromDirectory,
  restoreTwice,
  restoreWithoutKeeperServer,
  restart,
  restore,
  rotate,
  secondHub,
  setAddress,
  share,
  suspend,
  theft,
  undo,
} satisfies Record<string, Operation>;

export type OperationName = keyof typeof BY_NAME;
export const OPERATIONS = Object.entries(BY_NAME) as [OperationName, Operation][];

/** Goal: only a sender that goes too far ahead is refused. What other streams hold is not its fault. */

import { expect, test } from 'vitest';
import { OpenSiteTunnels } from '../../../src/federation/sites/tunnels/open.ts';
import {
  ArrivingPiece,
  encodePiece,
  KEPT_MAX,
  PIECE_DATA_MAX,
  PIECE_FLAG,
  PieceOrder,
} from '../../../src/wire/tunnel/pieces.ts';
import { GATEWAY_WINDOW_BYTES, WindowBudget } from '../../../src/wire/tunnel/window-budget.ts';
import { FRAME } from '../../../src/wire/yamux/frames.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

function pieceOf(number: number): ArrivingPiece {
  const payload = encodePiece({ streamId: number, flags: 0, data: new Uint8Array(PIECE_DATA_MAX) });
  const header = { version: 0, type: FRAME.data, flags: PIECE_FLAG, streamId: number };
  const piece = ArrivingPiece.begin({ ...header, length: payload.length });
  if (piece === undefined) throw new Error('the largest piece is refused');
  piece.add(Buffer.from(payload));
  return piece;
}

test('pieces may wait behind a lost one while paused readers hold the whole budget', () => {
  const windows = new WindowBudget(GATEWAY_WINDOW_BYTES);
  windows.countHeld(GATEWAY_WINDOW_BYTES);
  const delivered: number[] = [];
  const order = new PieceOrder(windows, ({ streamId }) => delivered.push(streamId));
  const numbers = Array.from({ length: KEPT_MAX.bytes / PIECE_DATA_MAX }, (_, at) => at);
  expect(numbers.toReversed().filter((number) => !order.take(pieceOf(number)))).toEqual([]);
  expect([delivered, windows.heldBytes]).toEqual([numbers, GATEWAY_WINDOW_BYTES]);
});

test('all tunnels of a site share one limit, which each of its gateways can use at once', () => {
  const world = { clock: new ManualClock(), random: createSeededRandom(1) };
  const whole = new WindowBudget(GATEWAY_WINDOW_BYTES);
  const tunnels = new OpenSiteTunnels(world, 'hub', whole, () => {});
  const numbers = Array.from({ length: KEPT_MAX.bytes / PIECE_DATA_MAX }, (_, at) => at + 1);
  const fillTunnel = (site: string): boolean => {
    const order = new PieceOrder(tunnels.budgetOf(site), () => {});
    const isTaken = numbers.every((number) => order.take(pieceOf(number)));
    if (!isTaken) order.close();
    return isTaken;
  };
  expect(Array.from({ length: 32 }, () => fillTunnel('kiosk')).filter(Boolean)).toHaveLength(9);
  expect(tunnels.budgetOf('kiosk').heldBytes).toBe(whole.heldBytes);
  expect(fillTunnel('plant')).toBe(true);
});

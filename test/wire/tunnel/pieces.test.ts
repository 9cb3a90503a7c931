/** Goal: only a sender that goes too far ahead is refused. What other streams hold is not its fault. */

import { expect, test } from 'vitest';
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

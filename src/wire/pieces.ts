/** Small pieces are joined up to this size. */
const JOINED_BYTES_MAX = 4096;

/** Adds bytes to those that wait. Bytes that arrive singly must not cost an object each. */
export function pushJoined<Piece extends Uint8Array>(
  pieces: (Piece | Buffer)[],
  piece: Piece,
): void {
  const last = pieces.at(-1);
  if (last === undefined || last.length + piece.length > JOINED_BYTES_MAX) pieces.push(piece);
  else pieces[pieces.length - 1] = Buffer.concat([last, piece]);
}

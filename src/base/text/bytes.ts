/** A size for people to read, such as `2.9 KiB`. */
export function bytesText(bytes: number): string {
  if (bytes < 2 ** 10) return `${bytes} bytes`;
  const [size, unit] =
    bytes >= 2 ** 30 ? [2 ** 30, 'GiB'] : bytes >= 2 ** 20 ? [2 ** 20, 'MiB'] : [2 ** 10, 'KiB'];
  return `${Math.round((10 * bytes) / size) / 10} ${unit}`;
}

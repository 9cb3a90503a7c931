/** The kinds of problems that the running file of tests has seen end by their printed remedy. */

export const cured = new Set<string>();

export function noteCured(kind: string): void {
  cured.add(kind);
}

/** The version of a listener ends in a part that changes only with its intentions. */

export const ACCESS_MARK = '.';

/** That part of a version; '' for a resource that enforces no intentions. */
export function accessVersionOf(version = ''): string {
  return version.includes(ACCESS_MARK) ? version.slice(version.indexOf(ACCESS_MARK)) : '';
}

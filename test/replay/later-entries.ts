/** What Consul has added to config entries and chains since 1.9, which the recordings are of. */

const ADDED = [
  /^\$(\[\d+\])?\.(TransparentProxy|AccessLogs)$/,
  /^\$\.Chain\.(Partition|Default|ServiceMeta|AutoVirtualIPs)$/,
  /^\$\.Chain\.Targets\..+\.(ConnectTimeout|Partition|TransparentProxy)$/,
  /^\$\.Chain\.Nodes\.splitter:.+\.Splits\[\d+\]\.Definition$/,
  /^\$\.Chain\.Nodes\.router:.+\.Definition\.Destination\.Partition$/,
];

/** Without ACLs, later versions give the same reason as with them. */
const REASON =
  '$.Reason is "Default behavior configured by ACLs", expected "ACLs disabled, access is allowed by default"';

export function isLaterInEntries(difference: string): boolean {
  const [, path = ''] = /^(.*) is not expected$/.exec(difference) ?? [];
  return difference === REASON || ADDED.some((pattern) => pattern.test(path));
}

/** The output of `config read` without the fields that are always there and empty. */
export function entryOf19(text: string): string {
  return text.replace(/^ +"(TransparentProxy|AccessLogs)": \{\},\n/gm, '');
}

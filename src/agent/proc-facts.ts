/** Facts about a machine from the files of Linux, under the names that Consul's tools read. */

export type Facts = Readonly<Record<string, string | number | readonly string[]>>;

/** The files to read; the text of a missing one is `''`. */
export const FACT_FILES = {
  memory: '/proc/meminfo',
  cpus: '/proc/cpuinfo',
  system: '/etc/os-release',
  machine: '/etc/machine-id',
  mounts: '/proc/mounts',
} as const;
export interface FactTexts extends Readonly<Record<keyof typeof FACT_FILES, string>> {
  /** Number of processes. */
  readonly processes: number;
}

const BYTES_PER_KIB = 1024;

/** Field names with their names in `/proc/meminfo`. */
const MEMORY: Readonly<Record<string, string>> = {
  active: 'Active',
  inactive: 'Inactive',
  buffers: 'Buffers',
  cached: 'Cached',
  writeBack: 'Writeback',
  dirty: 'Dirty',
  writeBackTmp: 'WritebackTmp',
  shared: 'Shmem',
  slab: 'Slab',
  sreclaimable: 'SReclaimable',
  sunreclaim: 'SUnreclaim',
  pageTables: 'PageTables',
  swapCached: 'SwapCached',
  commitLimit: 'CommitLimit',
  committedAS: 'Committed_AS',
  highTotal: 'HighTotal',
  highFree: 'HighFree',
  lowTotal: 'LowTotal',
  lowFree: 'LowFree',
  swapTotal: 'SwapTotal',
  swapFree: 'SwapFree',
  mapped: 'Mapped',
  vmallocTotal: 'VmallocTotal',
  vmallocUsed: 'VmallocUsed',
  vmallocChunk: 'VmallocChunk',
  hugePagesTotal: 'HugePages_Total',
  hugePagesFree: 'HugePages_Free',
  hugePageSize: 'Hugepagesize',
};

/** Sizes in bytes; counts of pages are unchanged. `{}` on systems without the file. */
export function memoryFacts(text: string): Facts {
  if (text === '') return {};
  // Short input: the kernel writes /proc/meminfo.
  const lines = new Map(
    [...text.matchAll(/^([^:]+): +(\d+)( kB)?$/gm)].map(([, name = '', value, unit]) => [
      name,
      Number(value) * (unit === undefined ? 1 : BYTES_PER_KIB),
    ]),
  );
  const value = (name: string): number => lines.get(name) ?? 0;
  const figures = Object.entries(MEMORY).map(([field, name]) => [field, value(name)]);
  const total = value('MemTotal');
  const used = total - value('MemFree') - value('Buffers') - value('Cached');
  return {
    total,
    available: value('MemAvailable'),
    used,
    usedPercent: total === 0 ? 0 : (used / total) * 100,
    free: value('MemFree'),
    ...Object.fromEntries(figures),
    wired: 0,
    laundry: 0,
  };
}

/** One for each processor; `[]` on systems without the file. */
export function cpuFacts(text: string): readonly Facts[] {
  return text
    .split('\n\n')
    .filter((block) => /^processor/m.test(block))
    .map((block) => {
      const lines = new Map(
        // Short input: the kernel writes /proc/cpuinfo.
        [...block.matchAll(/^([^\t:]+)\s*: ?(.*)$/gm)].map(([, name = '', value = '']) => [
          name,
          value,
        ]),
      );
      const word = (name: string): string => lines.get(name) ?? '';
      return {
        cpu: Number(word('processor')),
        vendorId: word('vendor_id'),
        family: word('cpu family'),
        model: word('model'),
        stepping: Number.parseInt(word('stepping'), 10) || 0,
        physicalId: word('physical id'),
        coreId: word('core id'),
        cores: 1,
        modelName: word('model name'),
        mhz: Number(word('cpu MHz')),
        cacheSize: Number.parseInt(word('cache size'), 10) || 0,
        flags: word('flags').split(' ').filter(Boolean),
        microcode: word('microcode'),
      };
    });
}

/** Platform families by the values of `ID` and `ID_LIKE` in `/etc/os-release`. */
const FAMILIES: Readonly<Record<string, string>> = {
  debian: 'debian',
  fedora: 'rhel',
  rhel: 'rhel',
  suse: 'suse',
  arch: 'arch',
  alpine: 'alpine',
};

export function systemFacts({ system, machine, cpus, processes }: FactTexts): Facts {
  const value = (name: string): string =>
    // Short input: the file os-release of this host.
    new RegExp(`^${name}="?([^"\n]*)"?$`, 'm').exec(system)?.[1] ?? '';
  const platform = value('ID');
  const like = [platform, ...value('ID_LIKE').split(' ')];
  const id = machine.trim().replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
  return {
    procs: processes,
    ...(platform && { platform }),
    platformFamily: like.map((name) => FAMILIES[name]).find(Boolean) ?? platform,
    platformVersion: value('VERSION_ID'),
    virtualizationSystem: '',
    virtualizationRole: /^flags.*\bhypervisor\b/m.test(cpus) ? 'guest' : '',
    hostId: id,
  };
}

/** Type of the file system that contains a folder: that of the longest mount point above it. */
export function fileSystemType(mounts: string, folder: string): string {
  let best = { at: '', type: '' };
  for (const line of mounts.split('\n')) {
    const [, at = '', type = ''] = line.split(' ');
    const above = at === '/' || folder === at || folder.startsWith(`${at}/`);
    if (at !== '' && above && at.length >= best.at.length) best = { at, type };
  }
  return best.type;
}

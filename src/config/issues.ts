/**
 * The problems of a configuration, as data; the text is rendered last. Where Consul reports the
 * same problem, the text is exactly Consul's, since scripts and people search for it.
 */

/**
 * The step that finds the issue: reading a file, building the plan, checking single values, or
 * checking rules over the whole plan. It decides which of several issues are shown. Warnings do not
 * prevent a start.
 */
export type IssuePhase = 'file' | 'build' | 'value' | 'rule' | 'warning';

export interface ConfigIssue {
  readonly phase: IssuePhase;
  /** Stable name of the kind of issue: `datacenter.invalid`. */
  readonly id: string;
  /** The dotted key, if the issue is about one. */
  readonly key?: string;
  /** The file that contains the problem; set for `file` issues. */
  readonly file?: string;
  readonly text: string;
}

/** An unreadable or malformed file, or one problem in it. */
export function fileIssue(id: string, file: string, text: string, key?: string): ConfigIssue {
  return { phase: 'file', id, file, text, ...(key === undefined ? {} : { key }) };
}

/** A value that is invalid for its key. */
export function valueIssue(id: string, key: string, text: string): ConfigIssue {
  return { phase: 'value', id, key, text };
}

/** A problem that prevents building the plan. */
export function buildIssue(id: string, text: string, key?: string): ConfigIssue {
  return { phase: 'build', id, text, ...(key === undefined ? {} : { key }) };
}

/** Values that conflict or break a rule. */
export function ruleIssue(id: string, text: string, key?: string): ConfigIssue {
  return { phase: 'rule', id, text, ...(key === undefined ? {} : { key }) };
}

export function warning(id: string, text: string): ConfigIssue {
  return { phase: 'warning', id, text };
}

/** Why a configuration is rejected: one text, and the issues behind it. */
export interface Failure {
  readonly text: string;
  readonly issues: readonly ConfigIssue[];
}

/**
 * `undefined` if the configuration is accepted. As in Consul, the result holds all issues of the
 * first invalid file; else the first build issue; else all invalid values; else the first broken
 * rule.
 */
export function failureOf(issues: readonly ConfigIssue[]): Failure | undefined {
  const inFiles = issues.filter((issue) => issue.phase === 'file');
  const [first] = inFiles;
  if (first !== undefined) {
    if (first.id === 'file.unreadable') return { text: first.text, issues: [first] };
    const malformed = first.id === 'file.malformed';
    const shown = malformed ? [first] : inFiles.filter((issue) => issue.file === first.file);
    const reason = malformed ? first.text : fileListText(shown);
    return { text: `failed to parse ${first.file}: ${reason}`, issues: shown };
  }
  const unbuildable = issues.find((issue) => issue.phase === 'build');
  if (unbuildable !== undefined) return { text: unbuildable.text, issues: [unbuildable] };
  const values = issues.filter((issue) => issue.phase === 'value');
  if (values.length > 0) {
    return { text: listText(values.map((issue) => issue.text)), issues: values };
  }
  const rule = issues.find((issue) => issue.phase === 'rule');
  return rule && { text: rule.text, issues: [rule] };
}

/** The texts of the warnings, in order. */
export function warningTexts(issues: readonly ConfigIssue[]): readonly string[] {
  return issues.filter((issue) => issue.phase === 'warning').map((issue) => issue.text);
}

/** Wrong types are listed in the format of Consul's decoder. */
function fileListText(issues: readonly ConfigIssue[]): string {
  const texts = issues.map((issue) => issue.text);
  if (issues[0]?.id !== 'type.wrong') return listText(texts);
  return `${texts.length} error(s) decoding:\n\n${texts
    .sort()
    .map((text) => `* ${text}`)
    .join('\n')}`;
}

/** The format of Go's multierror. */
function listText(texts: readonly string[]): string {
  const head = texts.length === 1 ? '1 error occurred:' : `${texts.length} errors occurred:`;
  return `${head}\n${texts.map((text) => `\t* ${text}\n`).join('')}\n`;
}

/** A command with a value in it is built by `src/base/shell`, and never by joining texts. */

import { expect, it } from 'vitest';
import { codeOf, type Source, sourcesIn } from './sources.ts';

/** The help puts together only fixed texts. */
const sources = sourcesIn('src', 'actors', 'machines').filter(
  ({ path }) => !path.startsWith('src/cli/help/'),
);

/** The first words of all commands. */
const FIRST_WORDS = sources
  .filter(({ path }) => path.startsWith('src/cli/commands/'))
  .flatMap(({ text }) => text.match(/(?<=\bpath: \[')[\w-]+/g) ?? []);

const OURS = `(?:mobius|consul|\\$\\{program\\}) (?=(?:${FIRST_WORDS.join('|')})\\b|\\$\\{)`;
const OTHERS = '(?:curl|openssl|ip|chmod|chown|rm|mv|kill|sudo|ssh|systemctl|nft|iptables|export) ';
/** A command begins a text or a line, or follows a quote, a colon, a pipe or the word "run". */
const BEGINNING = '(?:["\'`]|^ *|\\\\n *|[:|] |[rR]un |` +)';
/** A double quote, a comma or the end of a sentence ends it. */
const WORDS = '(?:(?![,.;] )[^"`\'\\n$])*';
const VALUE = `(?:'?\\$\\{(?!quoted?(?:InSentence)?\\()|['\`] \\+\\s*[\\w(]|(?<= |=)['\`] \\+\\s*\`${WORDS}\\$\\{)`;
const JOINED = new RegExp(`${BEGINNING}(?:${OURS}|(?<!^ *)${OTHERS})${WORDS}${VALUE}`, 'gm');
/** A remedy that has its command as text would not offer it on the page. */
const COMMAND_AS_TEXT = /advice`[^`]*"mobius (?!start")/g;

/** Texts that only look like commands, and lines whose values are quoted a few lines above. */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  'src/cli/first-steps.ts': '`mobius ${',
  'src/cli/federated/output.ts': '`mobius ${',
  'src/api/page/app/views/nodes/changes.tsx': '`curl -X PUT${',
  'src/api/page/app/editor/command.ts': '`curl -fsS -X PUT ${',
};

function joinedCommands(source: Source): readonly string[] {
  const code = codeOf(source);
  return [...code.matchAll(JOINED), ...code.matchAll(COMMAND_AS_TEXT)]
    .map(([found]) => found)
    .filter((found) => found !== EXCEPTIONS[source.path]);
}

it('no file builds a command by interpolation', () => {
  const found = sources.flatMap((source) =>
    joinedCommands(source).map((text) => `${source.path}: ${text}… Use src/base/shell/command.ts.`),
  );
  if (found.length > 0) expect.fail(found.join('\n'));
});

it.each([
  '`Run "mobius services deregister -id=#{ID}" on #{Node}.`',
  '`"mobius federation #{words} west"`',
  '`run "consul force-leave -prune NODE.#{removed}"`',
  '`To do it later: mobius federation remove #{name}`',
  '`  #{program} members -http-addr=#{api}`',
  "`curl '#{api}/v1/kv/greeting?raw'`",
  '`export CONSUL_HTTP_ADDR=#{api}`',
  "'mobius force-leave ' + node",
  '\'Run "mobius federation invite \' +\n  `-datacenter=#{name}"`',
  'advice`Run "mobius reload".`',
])('finds %s', (text) => {
  expect(joinedCommands({ path: '', text: text.replaceAll('#', '$') })).toHaveLength(1);
});

/** The frame of a view, and the blocks inside it. */

import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';

interface Link {
  readonly title: string;
  readonly href: string;
}

interface PageProps {
  readonly title: string;
  /** The places above this one, the outermost first. */
  readonly trail?: readonly Link[];
  /** Beside the title: a count, badges. */
  readonly note?: ComponentChildren;
  readonly actions?: ComponentChildren;
  /** A row below the title: tabs and filters. */
  readonly tools?: ComponentChildren;
  /** `list`: a `Table` fills the height and scrolls. `text`: the content has margins, and scrolls. */
  readonly layout?: 'list' | 'text';
  readonly children?: ComponentChildren;
}

export function Page({ title, trail, note, actions, tools, layout = 'text', children }: PageProps) {
  useEffect(() => {
    document.title = `${title} · mobius`;
  }, [title]);
  return (
    <>
      <header class="page-head">
        <div class="page-title">
          {trail?.map((step) => (
            <a key={step.href} class="trail" href={step.href}>
              {step.title}
            </a>
          ))}
          <h1>{title}</h1>
          {note !== undefined && <span class="page-note">{note}</span>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </header>
      {tools && <div class="page-tools">{tools}</div>}
      <div class={`page-${layout}`} tabIndex={layout === 'text' ? 0 : undefined}>
        {children}
      </div>
    </>
  );
}

interface SectionProps {
  readonly title: string;
  readonly note?: ComponentChildren;
  readonly actions?: ComponentChildren;
  readonly children?: ComponentChildren;
}

export function Section({ title, note, actions, children }: SectionProps) {
  return (
    <section class="section">
      <header>
        <h2>{title}</h2>
        {note !== undefined && <span class="muted">{note}</span>}
        {actions && <div class="row push">{actions}</div>}
      </header>
      {children}
    </section>
  );
}

/** Names with their values. Those without a value are left out. */
export function Facts({ facts }: { readonly facts: Readonly<Record<string, ComponentChildren>> }) {
  const given = Object.entries(facts).filter(([, value]) => value || value === 0);
  return (
    <dl class="facts">
      {given.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

interface TabsProps {
  readonly label: string;
  readonly tabs: readonly (Link & { readonly current: boolean })[];
}

export function Tabs({ label, tabs }: TabsProps) {
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map((tab) => (
        <a key={tab.title} href={tab.href} aria-current={tab.current ? 'page' : undefined}>
          {tab.title}
        </a>
      ))}
    </nav>
  );
}

// The frames of a view: the page, its cards, tables and lists of facts.

import type { ComponentChildren } from "preact";
import { useEffect, useId } from "preact/hooks";

interface PageProps {
  title: string;
  /** The list that this page is an item of. */
  parent?: { readonly title: string; readonly href: string };
  /** Beside the title. */
  badges?: ComponentChildren;
  subtitle?: ComponentChildren;
  actions?: ComponentChildren;
  children: ComponentChildren;
}

export function Page({ title, parent, badges, subtitle, actions, children }: PageProps) {
  useEffect(() => {
    document.title = `${title} · Systole`;
  }, [title]);

  return (
    <div class="page">
      <header class="page-header">
        <div>
          {parent && (
            <a class="page-parent" href={parent.href}>
              {parent.title}
            </a>
          )}
          <div class="row">
            <h1>{title}</h1>
            {badges}
          </div>
          {subtitle && <p class="muted">{subtitle}</p>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </header>
      {children}
    </div>
  );
}

interface CardProps {
  title: string;
  /** Beside the title: a count, a filter or buttons. */
  aside?: ComponentChildren;
  /** Without padding, for a table or a list. */
  flush?: boolean;
  children: ComponentChildren;
}

/** A region that is named by its title. */
export function Card({ title, aside, flush = false, children }: CardProps) {
  const id = useId();
  return (
    <section class="card" aria-labelledby={id}>
      <header>
        <h2 id={id}>{title}</h2>
        {aside && <div class="row">{aside}</div>}
      </header>
      <div class={flush ? "card-flush" : "card-body"}>{children}</div>
    </section>
  );
}

/** Content that may be wider than the screen. It can be scrolled by keyboard. */
export function Scroller({ label, children }: { label: string; children: ComponentChildren }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex lint/a11y/useSemanticElements: a scrollable area must take the focus
    <div class="scroller" role="group" aria-label={label} tabIndex={0}>
      {children}
    </div>
  );
}

/** `children` are its rows. */
export function Table(props: { label: string; columns: readonly string[]; children: ComponentChildren }) {
  return (
    <Scroller label={props.label}>
      <table>
        <thead>
          <tr>
            {props.columns.map((column) => (
              <th key={column} scope="col">
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{props.children}</tbody>
      </table>
    </Scroller>
  );
}

export function Facts({ facts }: { facts: readonly (readonly [name: string, value: ComponentChildren])[] }) {
  return (
    <dl class="facts">
      {facts.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

// Badges, callouts and the placeholders for empty, loading and failed content. A state is always shown with a shape and
// a word, never by colour alone.

import type { ComponentChildren } from "preact";
import type { ApiFailure } from "../../web/contract.ts";
import type { QueryState } from "../data/queries.ts";
import { Icon, type IconName } from "./icon.tsx";

export type Tone = "good" | "warn" | "bad" | "info" | "neutral" | "busy";

export function Badge({ tone, icon, children }: { tone: Tone; icon?: IconName; children: ComponentChildren }) {
  return (
    <span class={`badge tone-${tone}`}>
      <Icon name={icon ?? tone} />
      {children}
    </span>
  );
}

export function Callout(props: { tone: Tone; title: ComponentChildren; children?: ComponentChildren }) {
  return (
    <div class={`callout tone-${props.tone}`}>
      <Icon name={props.tone} />
      <div>
        <strong>{props.title}</strong>
        {props.children && <div class="callout-body">{props.children}</div>}
      </div>
    </div>
  );
}

export function Callouts({ tone, titles }: { tone: Tone; titles: readonly string[] }) {
  return titles.map((title) => <Callout key={title} tone={tone} title={title} />);
}

export function Paragraphs({ texts }: { texts: readonly string[] }) {
  return texts.map((text, index) => <p key={index}>{text}</p>);
}

export function Failure({ failure }: { failure: ApiFailure }) {
  return (
    <div role="alert">
      <Callout tone={failure.code === "not-in-report" ? "neutral" : "bad"} title={failure.message}>
        {failure.details.length > 0 && <Paragraphs texts={failure.details} />}
      </Callout>
    </div>
  );
}

export function Empty(props: { icon: IconName; title: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <Icon name={props.icon} />
      <strong>{props.title}</strong>
      {props.children && <div class="muted">{props.children}</div>}
    </div>
  );
}

export function Loading({ text = "Loading" }: { text?: string }) {
  return (
    <p class="loading" role="status">
      <Icon name="busy" /> {text}…
    </p>
  );
}

/** The result of a query. A failed reload is shown above the earlier result. */
export function Loaded<Result>(props: { of: QueryState<Result>; children: (data: Result) => ComponentChildren }) {
  const { data, failure } = props.of;
  return (
    <>
      {failure !== undefined && <Failure failure={failure} />}
      {data !== undefined ? props.children(data) : failure === undefined && <Loading />}
    </>
  );
}

// Filters of a list. Their values are kept in the URL, so that a link and the browser's back button restore them.

import { href, route } from "../data/route.ts";
import { thousands } from "./format.tsx";
import { Icon } from "./icon.tsx";
import type { Tone } from "./status.tsx";
import "./filters.css";

/** An empty value removes a filter. Adds no entry to the browser's history. */
export function setFilters(values: Readonly<Record<string, string>>): void {
  const { section, id, search } = route.value;
  const kept = Object.entries({ ...Object.fromEntries(search), ...values }).filter(([, value]) => value !== "");
  route.value = { section, id, search: new URLSearchParams(kept) };
  history.replaceState(null, "", href(section, id, kept.length === 0 ? undefined : Object.fromEntries(kept)));
}

export interface Choice {
  readonly value: string;
  readonly label: string;
  readonly count: number;
  readonly tone?: Tone;
}

/** Buttons of which one is pressed. `name`: the filter's name in the URL. */
export function Choices(props: { label: string; name: string; value: string; choices: readonly Choice[] }) {
  return (
    <fieldset class="choices" aria-label={props.label}>
      {props.choices.map(({ value, label, count, tone }) => (
        <button
          key={value}
          type="button"
          class={tone && `tone-${tone}`}
          aria-pressed={value === props.value}
          onClick={() => setFilters({ [props.name]: value })}
        >
          {tone && <Icon name={tone} />}
          {label} <span class="number">{thousands(count)}</span>
        </button>
      ))}
    </fieldset>
  );
}

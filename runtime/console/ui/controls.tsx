// Small interactive elements.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { href } from "../data/route.ts";
import { thousands } from "./format.tsx";
import { Icon } from "./icon.tsx";

export function ResourceLink({ id }: { id: string }) {
  return <a href={href("resources", id)}>{id}</a>;
}

export function NodeLink({ name }: { name: string }) {
  return <a href={href("nodes", name)}>{name}</a>;
}

export function SearchBox(props: { label: string; value: string; onInput: (value: string) => void }) {
  return (
    <label class="search">
      <Icon name="search" />
      <input
        type="search"
        aria-label={props.label}
        placeholder={props.label}
        value={props.value}
        onInput={(event) => props.onInput(event.currentTarget.value)}
      />
    </label>
  );
}

export type Choice = readonly [value: string, text: string];

/** One choice for each distinct name. */
export const namedChoices = (names: readonly string[]): Choice[] => [...new Set(names)].map((name) => [name, name]);

export function Options({ choices }: { choices: readonly Choice[] }) {
  return choices.map(([value, text]) => (
    <option key={value} value={value}>
      {text}
    </option>
  ));
}

/** A command line, with a button that copies it. */
export function Command({ text }: { text: string }) {
  const [copied, setCopied] = useState<string>();
  const copy = () => void navigator.clipboard.writeText(text).then(() => setCopied(text));
  return (
    <span class="command">
      <code>{text}</code>
      <button type="button" class="quiet" aria-label={copied === text ? "Copied" : "Copy the command"} onClick={copy}>
        <Icon name={copied === text ? "check" : "copy"} />
      </button>
    </span>
  );
}

/** The first `step` items of a long list, and the button that shows more: few elements keep an update fast. */
export function usePaged<Item>(items: readonly Item[], step: number): [readonly Item[], ComponentChildren] {
  const [count, setCount] = useState(step);
  const hidden = items.length - count;
  const more = hidden > 0 && (
    <div class="more">
      <button type="button" onClick={() => setCount(count + step)}>
        Show {Math.min(step, hidden)} more
      </button>
      <span class="muted">
        {count} of {thousands(items.length)} shown
      </span>
    </div>
  );
  return [items.slice(0, count), more];
}

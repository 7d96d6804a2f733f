// Shows the difference between two configurations.

import type { DiffEntry, RedactedDiff } from "../../client/change/redacted-diff.ts";
import { usePaged } from "./controls.tsx";
import { counted } from "./format.tsx";
import "./diff.css";

const KINDS = {
  added: { sign: "+", tone: "good", word: "Added" },
  removed: { sign: "−", tone: "bad", word: "Removed" },
  changed: { sign: "~", tone: "warn", word: "Changed" },
} as const;

export function Diff({ diff, empty = "The configuration is the same." }: { diff: RedactedDiff; empty?: string }) {
  const [entries, more] = usePaged(diff.entries, 50);
  if (entries.length === 0) return <p class="muted">{empty}</p>;
  return (
    <div class="diff">
      <ul aria-label="Differences">
        {entries.map((entry, index) => (
          <Entry key={index} entry={entry} />
        ))}
      </ul>
      {more || (diff.omitted > 0 && <p class="more muted">and {counted(diff.omitted, "more difference")}</p>)}
    </div>
  );
}

function Entry({ entry: { kind, place, text, contents } }: { entry: DiffEntry }) {
  const { sign, tone, word } = KINDS[kind];
  return (
    <li class={`tone-${tone}`}>
      <span class="diff-sign" title={word}>
        <span aria-hidden="true">{sign}</span>
        <span class="visually-hidden">{word}:</span>
      </span>
      <div>
        <code>
          <span class="muted">{place.map((step) => `${step} / `).join("")}</span>
          {text}
        </code>
        {contents.length > 0 && <pre>{contents.join("\n")}</pre>}
      </div>
    </li>
  );
}

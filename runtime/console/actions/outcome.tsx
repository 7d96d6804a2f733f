// Shows the progress and the observed result of an action.

import type { ComponentChildren } from "preact";
import type { Action, Outcome } from "../../web/actions/contract.ts";
import { href, route } from "../data/route.ts";
import { Callout } from "../ui/status.tsx";
import { CloseButton, Pane } from "./pane.tsx";
import { closeDialog } from "./task.ts";

const STATES = {
  running: { tone: "busy", title: "In progress", advice: "The cluster continues if you close this dialog." },
  done: { tone: "good", title: "Done", advice: "" },
  stale: { tone: "warn", title: "The preview is out of date", advice: "" },
  refused: { tone: "bad", title: "Refused", advice: "" },
  failed: { tone: "bad", title: "Failed", advice: "" },
  unknown: {
    tone: "warn",
    title: "The result is unknown",
    advice: "Check the overview and the changes before you try again.",
  },
} as const;

export function OutcomePane({
  outcome,
  action,
  again,
}: {
  outcome: Outcome;
  action: Action;
  again: ComponentChildren;
}) {
  const { state, text, details } = outcome;
  const { tone, title, advice } = STATES[state];
  const exists = action.action === "create" && (state === "done" || state === "failed");
  const isGone = action.action === "delete" && state === "done" && route.value.id === action.resource;

  const buttons = (
    <>
      <CloseButton text="Close" />
      {state === "stale" && again}
      {(exists || isGone) && (
        <a class="button primary" href={href("resources", exists ? action.resource : undefined)} onClick={closeDialog}>
          {exists ? `Show ${action.resource}` : "Show the resources"}
        </a>
      )}
    </>
  );

  return (
    <Pane label="Result" buttons={buttons}>
      <div role="status" class="action-outcome" data-state={state}>
        <Callout tone={tone} title={title}>
          {[text, ...details].map((line, at) => (
            <p key={at}>{line}</p>
          ))}
        </Callout>
      </div>
      {advice && <p class="muted">{advice}</p>}
    </Pane>
  );
}

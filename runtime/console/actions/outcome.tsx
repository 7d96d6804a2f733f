// Applies an action, and shows its progress and the observed result.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Action, ApplyRequest, Outcome } from "../../web/actions/contract.ts";
import { sleep, useAsyncEffect } from "../data/async.ts";
import { failureOf, request as send } from "../data/http.ts";
import { href, route } from "../data/route.ts";
import { Callout, Paragraphs } from "../ui/status.tsx";
import { CloseButton, Pane } from "./pane.tsx";
import { closeDialog } from "./task.ts";

const POLL_MS = 250;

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

export function OutcomePane(props: { request: ApplyRequest; action: Action; again: ComponentChildren }) {
  const { request, action, again } = props;
  const [outcome, setOutcome] = useState<Outcome>({ state: "running", text: "Applying.", details: [] });
  useAsyncEffect((closed) => follow(request, setOutcome, closed), [request.id]);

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
          <Paragraphs texts={[text, ...details]} />
        </Callout>
      </div>
      {advice && <p class="muted">{advice}</p>}
    </Pane>
  );
}

async function follow(request: ApplyRequest, report: (outcome: Outcome) => void, closed: AbortSignal): Promise<void> {
  let isAccepted = false;
  try {
    let outcome = await send<Outcome>("action/apply", request);
    isAccepted = true;
    for (report(outcome); outcome.state === "running" && !closed.aborted; report(outcome)) {
      await sleep(POLL_MS);
      outcome = await send<Outcome>("action/outcome", { id: request.id });
    }
  } catch (error) {
    const { code, message, details } = failureOf(error);
    // The action may have run if the server has accepted it, or if the response was lost.
    report({ state: isAccepted || code === "unreachable" ? "unknown" : "refused", code, text: message, details });
  }
}

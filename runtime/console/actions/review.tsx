// Loads the preview of an action, and has the operator confirm it.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { ApplyRequest, PreviewRequest, PreviewResponse } from "../../web/actions/contract.ts";
import type { ApiFailure } from "../../web/contract.ts";
import { useAsyncEffect } from "../data/async.ts";
import { failureOf, request as send } from "../data/http.ts";
import { freshness } from "../data/state.ts";
import { Failure, Loading } from "../ui/status.tsx";
import { TextField } from "./fields.tsx";
import { OutcomePane } from "./outcome.tsx";
import { CloseButton, Pane } from "./pane.tsx";
import { PreviewBody } from "./preview.tsx";

interface ReviewProps {
  request: PreviewRequest;
  /** Previews another request. Pass a copy of the current request to repeat its preview. */
  onChange(request: PreviewRequest): void;
  /** Returns to the form, if there is one. */
  onBack: ((isStale: boolean) => void) | undefined;
}

export function Review({ request, onChange, onBack }: ReviewProps) {
  const [loaded, setLoaded] = useState<{ of: PreviewRequest; preview?: PreviewResponse; failure?: ApiFailure }>();
  const [reason, setReason] = useState("");
  const [application, setApplication] = useState<ApplyRequest>();

  const load = async (ended: AbortSignal) => {
    const result = await send<PreviewResponse>("action/preview", request).then(
      (preview) => ({ preview }),
      (error: unknown) => ({ failure: failureOf(error) }),
    );
    if (!ended.aborted) setLoaded({ of: request, ...result });
  };
  useAsyncEffect(load, [request]);

  const { preview, failure } = loaded?.of === request ? loaded : {};
  const { action } = request;
  const back = onBack && (
    <button type="button" class="action-back" onClick={() => onBack(false)}>
      Back
    </button>
  );
  // The button for an outdated preview. An edit form (it has a `base`) is outdated too, so the form is reloaded.
  const again = (
    <button
      type="button"
      class="primary"
      onClick={() => (request.base && onBack ? onBack(true) : onChange({ ...request }))}
    >
      {request.base ? "Reload the form" : "Preview again"}
    </button>
  );

  if (failure !== undefined) {
    const force = failure.code === "needed" && action.action === "delete" && (
      <button type="button" class="danger" onClick={() => onChange({ action: { ...action, force: true } })}>
        Preview a forced deletion
      </button>
    );
    const isTemporary = ["stale", "unreachable", "not-running", "no-answer"].includes(failure.code);
    return (
      <Pane label="Refusal" buttons={[back, <CloseButton key="close" />, force, isTemporary && again]}>
        <Failure failure={failure} />
      </Pane>
    );
  }
  if (preview === undefined) {
    return (
      <Pane label="Preview" buttons={[back, <CloseButton key="close" />]}>
        <Loading text="Planning" />
      </Pane>
    );
  }

  if (application?.id === preview.id) return <OutcomePane request={application} action={action} again={again} />;
  return (
    <Confirmation
      key={preview.id}
      preview={preview}
      action={action}
      back={back}
      reason={reason}
      onReason={setReason}
      onApply={setApplication}
    />
  );
}

interface ConfirmationProps extends Pick<PreviewRequest, "action"> {
  preview: PreviewResponse;
  back: ComponentChildren;
  reason: string;
  onReason(reason: string): void;
  onApply(request: ApplyRequest): void;
}

function Confirmation({ preview, action, back, reason, onReason, onApply }: ConfirmationProps) {
  const [typed, setTyped] = useState("");
  const { id, confirmation, unchanged, veto, diff, risks, steps } = preview;
  const isPossible = unchanged === undefined && veto === undefined;
  const isReady = isPossible && freshness.value.state === "live" && (confirmation ?? typed) === typed;
  const isHarmful =
    action.action === "delete" ||
    action.action === "fence" ||
    risks.length > 0 ||
    steps.some(({ interrupts }) => interrupts);

  const apply = () => {
    if (isReady)
      onApply({ id, ...(reason.trim() && { reason: reason.trim() }), ...(confirmation && { confirmation: typed }) });
  };

  const buttons = (
    <>
      {back}
      <CloseButton text={isPossible ? "Cancel" : "Close"} />
      {isPossible && (
        <button
          type="submit"
          class={isHarmful ? "primary danger" : "primary"}
          disabled={!isReady}
          // The second click of a double click was meant for the button that was here before.
          onClick={(event) => event.detail > 1 && event.preventDefault()}
        >
          {applyLabel(action)}
        </button>
      )}
    </>
  );

  return (
    <Pane label="Preview" buttons={buttons} onSubmit={apply}>
      <PreviewBody preview={preview} isPlanned={action.action !== "confirm-fence"} />
      {isPossible && diff && (
        <TextField
          label="Reason"
          hint="Optional. The history records it with your name."
          maxLength={400}
          value={reason}
          onInput={onReason}
        />
      )}
      {confirmation && (
        <TextField label={`Type ${confirmation} to confirm`} required value={typed} onInput={setTyped} />
      )}
    </Pane>
  );
}

function applyLabel(action: PreviewRequest["action"]): string {
  if (action.action === "confirm-fence") return `${action.node} is off`;
  return action.action === "fence" ? `Fence ${action.node}` : "Apply";
}

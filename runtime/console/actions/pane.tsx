// One step of the dialog: a body that scrolls, above its buttons.

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { freshness } from "../data/state.ts";
import { Icon } from "../ui/icon.tsx";
import { Callout } from "../ui/status.tsx";
import { closeDialog } from "./task.ts";

interface PaneProps {
  /** Names the step. The focus moves to the pane when it changes. */
  label: string;
  buttons: ComponentChildren;
  onSubmit?: () => void;
  /** Focuses the first field instead of the pane. */
  isForm?: boolean;
  children: ComponentChildren;
}

export function Pane({ label, buttons, onSubmit, isForm = false, children }: PaneProps) {
  const body = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const field = isForm ? body.current?.querySelector<HTMLElement>("input:enabled, select:enabled") : undefined;
    (field ?? body.current)?.focus();
  }, [label]);
  const submit = (event: Event) => {
    event.preventDefault();
    onSubmit?.();
  };
  return (
    <form class="action-pane" autocomplete="off" onSubmit={submit}>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex lint/a11y/useSemanticElements: a scrollable area must take the focus */}
      <div ref={body} class="action-body" role="group" aria-label={label} tabIndex={0}>
        {children}
      </div>
      <footer>{buttons}</footer>
    </form>
  );
}

export function CloseButton({ text = "Cancel" }: { text?: string }) {
  return (
    <button type="button" onClick={closeDialog}>
      {text}
    </button>
  );
}

/** The buttons of a form. */
export function PreviewButtons({ disabled = false }: { disabled?: boolean }) {
  return (
    <>
      <CloseButton />
      <button type="submit" class="primary" disabled={disabled || freshness.value.state !== "live"}>
        Preview <Icon name="arrow" />
      </button>
    </>
  );
}

export function ReloadNotice({ reloads }: { reloads: number }) {
  return (
    reloads > 0 && (
      <Callout tone="warn" title="The configuration has changed">
        The form now shows the present values, with your edits on top. Check them before you continue.
      </Callout>
    )
  );
}

// The task that the dialog shows: a form that leads to a preview, or a preview alone.

import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import type { Action, PreviewRequest } from "../../web/actions/contract.ts";

export interface FormProps {
  onPreview(request: PreviewRequest): void;
  /**
   * Rises when the configuration has changed while the form is open. The form then reloads, and keeps the user's edits.
   */
  readonly reloads: number;
}

export type Task = { readonly title: string } & (
  | { readonly action: Action }
  | { form(props: FormProps): ComponentChildren }
);

export const task = signal<Task | undefined>(undefined);

export function closeDialog(): void {
  task.value = undefined;
}

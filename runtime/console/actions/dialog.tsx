// The dialog in which a change is entered, previewed and applied.

import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { PreviewRequest } from "../../web/actions/contract.ts";
import { Icon } from "../ui/icon.tsx";
import { Review } from "./review.tsx";
import { closeDialog, type Task, task } from "./task.ts";
import "./actions.css";

export function ActionDialog() {
  const current = task.value;
  return current && <Dialog key={current.title} task={current} />;
}

function Dialog({ task }: { task: Task }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  const [request, setRequest] = useState<PreviewRequest | undefined>(
    "action" in task ? { action: task.action } : undefined,
  );
  const [reloads, setReloads] = useState(0);

  useLayoutEffect(() => {
    const element = dialog.current;
    const opener = document.activeElement;
    element?.showModal();
    return () => {
      element?.close();
      const target = opener instanceof HTMLElement && opener.isConnected ? opener : document.querySelector("main");
      target?.focus({ preventScroll: true });
    };
  }, []);

  const back = (isStale: boolean) => {
    setRequest(undefined);
    if (isStale) setReloads(reloads + 1);
  };

  const isEditing = request === undefined;
  const form = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => form.current?.querySelector<HTMLElement>("input, select")?.focus(), [isEditing]);

  return (
    <dialog ref={dialog} class="action-dialog" aria-labelledby={titleId} onClose={closeDialog}>
      <header>
        <h2 id={titleId}>{task.title}</h2>
        <button type="button" class="quiet" aria-label="Close the dialog" onClick={closeDialog}>
          <Icon name="close" />
        </button>
      </header>
      {/* It stays mounted during the preview, so that going back loses no input. */}
      {"form" in task && (
        <div ref={form} class="action-pane" hidden={!isEditing}>
          {task.form({ onPreview: setRequest, reloads })}
        </div>
      )}
      {request && <Review request={request} onChange={setRequest} onBack={"form" in task ? back : undefined} />}
    </dialog>
  );
}

// The form that edits the cluster's properties.

import { useState } from "preact/hooks";
import { useQuery } from "../data/queries.ts";
import { Loaded } from "../ui/status.tsx";
import { changedValues, type Edits, Fields } from "./fields.tsx";
import { Pane, PreviewButtons, ReloadNotice } from "./pane.tsx";
import type { FormProps } from "./task.ts";

export function PropertiesForm({ onPreview, reloads }: FormProps) {
  const form = useQuery("propertiesForm", {}, reloads);
  const [edits, setEdits] = useState<Edits>(new Map());
  const values = changedValues(form.data?.fields ?? [], edits);
  const isChanged = Object.keys(values).length > 0;
  const submit = () => {
    if (form.data !== undefined && isChanged)
      onPreview({ action: { action: "properties", values }, base: form.data.base });
  };
  return (
    <Pane
      label={form.data ? "Properties" : "Loading"}
      isForm
      onSubmit={submit}
      buttons={<PreviewButtons disabled={!isChanged || form.loading} />}
    >
      <ReloadNotice reloads={reloads} />
      <p class="muted">Only what you change is sent. An emptied field gets its default.</p>
      <Loaded of={form}>{({ fields }) => <Fields fields={fields} edits={edits} onEdit={setEdits} />}</Loaded>
    </Pane>
  );
}

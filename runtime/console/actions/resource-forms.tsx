// The forms that create and edit a resource or a fence device. Their fields come from the agent's schema.

import { useState } from "preact/hooks";
import type { AgentKind } from "../../client/forms/agents.ts";
import type { ResourceForm } from "../../client/forms/resource.ts";
import { useQuery } from "../data/queries.ts";
import { snapshot } from "../data/state.ts";
import type { Choice } from "../ui/controls.tsx";
import { Callouts, Loaded } from "../ui/status.tsx";
import { AgentPicker } from "./agent-picker.tsx";
import { Checkbox, changedValues, type Edits, FieldGroup, Fields, SelectField, TextField } from "./fields.tsx";
import { Pane, PreviewButtons, ReloadNotice } from "./pane.tsx";
import { allResources } from "./resources.ts";
import type { FormProps } from "./task.ts";

const ID_PATTERN = "[^\\s*\\-][^\\s*]*";

/** Holds the user's edits of a resource. Returns the changed values for the action, and the fields to render. */
function useSettings(form: ResourceForm | undefined) {
  const [parameters, setParameters] = useState<Edits>(new Map());
  const [meta, setMeta] = useState<Edits>(new Map());
  const [monitor, setMonitor] = useState<Edits>(new Map());
  if (form === undefined) return undefined;

  const monitors = form.monitor === undefined ? [] : [form.monitor];
  return {
    parameters: changedValues([...form.hosts, ...form.parameters], parameters),
    meta: changedValues(form.meta, meta),
    monitor: changedValues(monitors, monitor)["monitor"],
    fields: (
      <>
        {form.hosts.length > 0 && (
          <FieldGroup title="Nodes">
            <Fields fields={form.hosts} edits={parameters} onEdit={setParameters} />
          </FieldGroup>
        )}
        {form.parameters.length > 0 && (
          <FieldGroup title="Parameters">
            <Fields fields={form.parameters} edits={parameters} onEdit={setParameters} />
          </FieldGroup>
        )}
        {monitors.length > 0 && (
          <FieldGroup title="Monitor interval">
            <Fields fields={monitors} edits={monitor} onEdit={setMonitor} />
          </FieldGroup>
        )}
        <details
          class="action-group"
          open={form.parameters.length + monitors.length === 0 || form.meta.some(({ value }) => value)}
        >
          <summary>Meta attributes</summary>
          <Fields fields={form.meta} edits={meta} onEdit={setMeta} />
        </details>
      </>
    ),
  };
}

export function CreateForm({ kind, onPreview }: FormProps & { kind: AgentKind }) {
  const [agent, setAgent] = useState<string>();
  if (agent === undefined) return <AgentPicker kind={kind} onPick={setAgent} />;
  return <AgentForm key={agent} kind={kind} agent={agent} onPreview={onPreview} onBack={() => setAgent(undefined)} />;
}

function AgentForm(props: Pick<FormProps, "onPreview"> & { kind: AgentKind; agent: string; onBack(): void }) {
  const { kind, agent } = props;
  const form = useQuery("createForm", { kind, agent });
  const settings = useSettings(form.data);
  const [resource, setResource] = useState("");
  const [placement, setPlacement] = useState("");
  const [group, setGroup] = useState("");
  const [disabled, setDisabled] = useState(false);

  const submit = () => {
    if (settings === undefined) return;
    const { parameters, meta, monitor } = settings;
    const place =
      placement === "clone" || placement === "promotable"
        ? ({ clone: placement } as const)
        : placement === "group" && { group };
    props.onPreview({
      action: {
        action: "create",
        kind,
        resource,
        agent,
        parameters,
        meta,
        disabled,
        ...(monitor && { monitor }),
        ...place,
      },
    });
  };

  const placements: Choice[] = [
    ["", "On one node"],
    ["group", "In a group"],
    ["clone", "On every node (clone)"],
  ];
  if (form.data?.isPromotable) placements.push(["promotable", "On every node, one promoted"]);
  const groups = allResources(snapshot.value?.status.resources).flatMap((one) => (one.kind === "group" ? one.id : []));
  const back = (
    <button type="button" class="action-back" onClick={props.onBack}>
      Choose another agent
    </button>
  );

  return (
    <Pane
      label={`Settings of ${agent}`}
      isForm
      onSubmit={submit}
      buttons={[back, <PreviewButtons key="preview" disabled={!settings} />]}
    >
      <div class="action-grid">
        <TextField
          label="Name"
          hint={`The id of the new ${agent} ${kind === "fence-device" ? "device" : "resource"}.`}
          required
          pattern={ID_PATTERN}
          value={resource}
          onInput={setResource}
        />
        {kind === "resource-agent" && (
          <SelectField label="Runs" choices={placements} value={placement} onInput={setPlacement} />
        )}
        {placement === "group" && (
          <TextField
            label="Group"
            hint="It becomes the last member. A new name creates the group."
            required
            pattern={ID_PATTERN}
            suggestions={groups}
            value={group}
            onInput={setGroup}
          />
        )}
      </div>
      <Loaded of={form}>{() => settings?.fields}</Loaded>
      <Checkbox label="Do not start it yet" checked={disabled} onChange={setDisabled} />
    </Pane>
  );
}

export function EditForm({ kind, resource, onPreview, reloads }: FormProps & { kind: AgentKind; resource: string }) {
  const form = useQuery("editForm", { id: resource }, reloads);
  const settings = useSettings(form.data);
  const { parameters = {}, meta = {}, monitor } = settings ?? {};
  const [timeoutEdits, setTimeoutEdits] = useState<Edits>(new Map());
  const timeouts = changedValues(form.data?.timeouts ?? [], timeoutEdits);
  const isChanged = monitor !== undefined || Object.keys({ ...parameters, ...meta, ...timeouts }).length > 0;

  const submit = () => {
    if (form.data === undefined || !isChanged) return;
    const interval = monitor !== undefined && { monitor: monitor === "" ? (false as const) : monitor };
    onPreview({
      action: { action: "update", kind, resource, parameters, meta, timeouts, ...interval },
      base: form.data.base,
    });
  };

  return (
    <Pane
      label={settings ? "Settings" : "Loading"}
      isForm
      onSubmit={submit}
      buttons={<PreviewButtons disabled={!isChanged || form.loading} />}
    >
      <ReloadNotice reloads={reloads} />
      <Loaded of={form}>
        {({ agent, notes, timeouts: fields }) => (
          <>
            <p class="muted">
              {agent && `Agent: ${agent}. `}Only what you change is sent. Rules and all else stay as they are.
            </p>
            <Callouts tone="info" titles={notes} />
            {settings?.fields}
            {fields.length > 0 && (
              <details class="action-group" open={fields.some(({ value }) => value)}>
                <summary>Timeouts</summary>
                <Fields fields={fields} edits={timeoutEdits} onEdit={setTimeoutEdits} />
              </details>
            )}
          </>
        )}
      </Loaded>
    </Pane>
  );
}

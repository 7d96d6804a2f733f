// The form that moves a resource to a node, or off one.

import { useState } from "preact/hooks";
import type { NodeStatus, ResourceStatus } from "../../model/status/schema.ts";
import { snapshot } from "../data/state.ts";
import type { Choice } from "../ui/controls.tsx";
import { Checkbox, SelectField } from "./fields.tsx";
import { Pane, PreviewButtons } from "./pane.tsx";
import { allResources } from "./resources.ts";
import type { FormProps } from "./task.ts";

const DIRECTIONS: readonly Choice[] = [
  ["to", "To a node"],
  ["from", "Off a node"],
];
const LIFETIMES: readonly Choice[] = [
  ["", "Until it is cleared"],
  ["30min", "30 minutes"],
  ["4h", "4 hours"],
  ["24h", "1 day"],
];

export function MoveForm({ resource, onPreview }: FormProps & { resource: ResourceStatus }) {
  const [direction, setDirection] = useState(resource.kind === "clone" ? "from" : "to");
  const [node, setNode] = useState("");
  const [promoted, setPromoted] = useState(resource.kind === "promotable");
  const [lifetime, setLifetime] = useState("");

  const activities = allResources([resource]).flatMap((part) => part.activities);
  const remarkOn = ({ name, state, standby, maintenance }: NodeStatus): string => {
    const role = activities.find((activity) => activity.node === name && activity.role !== "Stopped")?.role;
    const here = role && (role === "Promoted" ? "promoted here" : "runs here");
    const remarks = [here, state !== "online" && state, standby && "standby", maintenance && "maintenance"].filter(
      Boolean,
    );
    return remarks.length === 0 ? name : `${name} (${remarks.join(", ")})`;
  };
  const nodes = (snapshot.value?.status.nodes ?? []).map((candidate): Choice => [candidate.name, remarkOn(candidate)]);

  const submit = () => {
    const target = direction === "to" ? { to: node } : { from: node };
    onPreview({
      action: { action: "move", resource: resource.id, ...target, promoted, ...(lifetime && { lifetime }) },
    });
  };

  return (
    <Pane label="Target" isForm onSubmit={submit} buttons={<PreviewButtons />}>
      <div class="action-grid">
        <SelectField label="Move" choices={DIRECTIONS} value={direction} onInput={setDirection} />
        <SelectField label="Node" required choices={[["", "Choose a node"], ...nodes]} value={node} onInput={setNode} />
        <SelectField
          label="Lifetime"
          hint="A move is a constraint. It holds the resource for this long."
          choices={LIFETIMES}
          value={lifetime}
          onInput={setLifetime}
        />
      </div>
      {resource.kind === "promotable" && (
        <Checkbox label="Move only the promoted role" checked={promoted} onChange={setPromoted} />
      )}
    </Pane>
  );
}

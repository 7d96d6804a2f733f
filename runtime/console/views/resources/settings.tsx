// The parameters, meta attributes and utilization of a resource.

import { useState } from "preact/hooks";
import type { Setting, Settings } from "../../../client/resources/settings.ts";
import { counted } from "../../ui/format.tsx";
import { Card, Table } from "../../ui/layout.tsx";
import { Badge } from "../../ui/status.tsx";

export function SettingsCards({ id, settings }: { id: string; settings: readonly Settings[] }) {
  const cards = (title: string, part: "parameters" | "meta" | "utilization") =>
    settings.map((owner) => (
      <SettingsCard
        key={owner.resource}
        title={owner.resource === id ? title : `${title} of ${owner.resource}`}
        settings={owner[part]}
      />
    ));
  return (
    <>
      {cards("Parameters", "parameters")}
      {cards("Meta attributes", "meta")}
      {cards("Utilization", "utilization")}
    </>
  );
}

function SettingsCard({ title, settings }: { title: string; settings: readonly Setting[] }) {
  const [showsUnset, setShowsUnset] = useState(false);
  if (settings.length === 0) return null;

  const unset = settings.filter(({ state }) => state === "unset").length;
  const shown = settings.filter(({ state }) => showsUnset || state !== "unset");
  const toggle = unset > 0 && (
    <button type="button" class="small" aria-expanded={showsUnset} onClick={() => setShowsUnset(!showsUnset)}>
      {showsUnset ? "Hide" : "Show"} {counted(unset, "unset parameter")}
    </button>
  );

  return (
    <Card title={title} aside={toggle} flush>
      {shown.length === 0 ? (
        <p class="resource-note muted">None is set.</p>
      ) : (
        <div class="resource-settings">
          <Table label={title} columns={["Name", "Value", "Description"]}>
            {shown.map((setting, index) => (
              <tr key={index}>
                <th scope="row">
                  <code>{setting.name}</code>
                </th>
                <td>
                  <Value setting={setting} />
                </td>
                <td class="muted">{setting.description}</td>
              </tr>
            ))}
          </Table>
        </div>
      )}
    </Card>
  );
}

function Value({ setting: { state, value, default: fallback, condition } }: { setting: Setting }) {
  return (
    <>
      {state === "hidden" && (
        <Badge tone="neutral" icon="lock">
          hidden
        </Badge>
      )}
      {state === "set" && <code>{value || '""'}</code>}
      {state === "unset" && !fallback && <span class="muted">Not set</span>}
      {fallback && fallback !== value && (
        <p class="muted small-text">
          Default: <code>{fallback}</code>
        </p>
      )}
      {condition !== undefined && <p class="muted small-text">Under the rule of {condition}</p>}
    </>
  );
}

// The list of recent incidents.

import type { ShownSummary } from "../../../web/queries/timeline.ts";
import { useQuery } from "../../data/queries.ts";
import { href } from "../../data/route.ts";
import { usePaged } from "../../ui/controls.tsx";
import { counted, Time } from "../../ui/format.tsx";
import { Card } from "../../ui/layout.tsx";
import { Empty, Loaded } from "../../ui/status.tsx";
import { OutcomeBadge } from "./outcome.tsx";
import { useHistoryVersion } from "./refresh.ts";

export function IncidentList() {
  const list = useQuery("incidents", {}, useHistoryVersion());
  const range = list.data && (
    <span class="muted small-text">
      {list.data.truncated ? (
        <>
          Since <Time epochMs={list.data.sinceEpochMs} />
        </>
      ) : (
        "Last 7 days"
      )}
    </span>
  );

  return (
    <Card title="Incidents" aside={range} flush>
      <Loaded of={list}>
        {({ incidents }) =>
          incidents.length > 0 ? (
            <Rows incidents={incidents} />
          ) : (
            <Empty icon="good" title="No incidents on record">
              A lost node, a failed operation or lost quorum appears here, with its recovery.
            </Empty>
          )
        }
      </Loaded>
    </Card>
  );
}

function Rows({ incidents }: { incidents: readonly ShownSummary[] }) {
  const open = incidents.filter(({ state }) => state === "open");
  const [shown, more] = usePaged([...open, ...incidents.filter(({ state }) => state !== "open")], 5);

  return (
    <>
      <ul class="list incident-list">
        {shown.map((incident) => (
          <li key={incident.id}>
            <span class="muted">
              <Time epochMs={incident.startEpochMs} />
            </span>
            <a href={href("incidents", incident.id)}>{incident.title}</a>
            <span class="incident-impact muted">
              {incident.affected > 0 && `${counted(incident.affected, "resource")} · `}
              {incident.downtime.kind === "none" ? (
                "no downtime"
              ) : (
                <>
                  downtime <strong>{incident.downtimeText}</strong>
                </>
              )}
            </span>
            <span class="incident-outcome">
              <OutcomeBadge incident={incident} />
            </span>
          </li>
        ))}
      </ul>
      {more}
    </>
  );
}

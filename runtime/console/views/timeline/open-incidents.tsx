// Links to the incidents that are open, for the overview.

import { useQuery } from "../../data/queries.ts";
import { href } from "../../data/route.ts";
import { Time } from "../../ui/format.tsx";
import { Callout } from "../../ui/status.tsx";
import { useHistoryVersion } from "./refresh.ts";

/** Further open incidents are listed only in the timeline. */
const MAX_SHOWN = 3;

export function OpenIncidents() {
  const incidents = useQuery("openIncidents", {}, useHistoryVersion()).data?.incidents ?? [];
  return incidents.slice(0, MAX_SHOWN).map(({ id, title, startEpochMs }) => (
    <Callout key={id} tone="bad" title={`Open incident: ${title}`}>
      <p>
        Began <Time epochMs={startEpochMs} />
      </p>
      <p>
        <a class="button" href={href("incidents", id)}>
          Show the incident
        </a>
      </p>
    </Callout>
  ));
}

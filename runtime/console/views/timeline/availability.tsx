// The availability of each service over a period that is kept in the URL.

import type { QueryResult } from "../../../web/queries/table.ts";
import type { AvailabilityDays } from "../../../web/queries/timeline.ts";
import { useQuery } from "../../data/queries.ts";
import { href } from "../../data/route.ts";
import { Options, ResourceLink, usePaged } from "../../ui/controls.tsx";
import { setFilters } from "../../ui/filters.tsx";
import { counted, Time } from "../../ui/format.tsx";
import { Card, Table } from "../../ui/layout.tsx";
import { Empty, Loaded } from "../../ui/status.tsx";
import { StyledBadge } from "./outcome.tsx";
import { useHistoryVersion } from "./refresh.ts";

const AVAILABILITY_DAYS: AvailabilityDays = [1, 7, 30, 365];
const DEFAULT_DAYS = 30;

export function Availability({ search }: { search: URLSearchParams }) {
  const days = AVAILABILITY_DAYS.find((period) => `${period}` === search.get("days")) ?? DEFAULT_DAYS;
  const report = useQuery("availability", { days }, useHistoryVersion());

  const aside = (
    <>
      {report.data && (
        <span class="muted small-text">
          Since <Time epochMs={report.data.sinceEpochMs} />
        </span>
      )}
      <select
        aria-label="Period"
        value={days}
        onChange={({ currentTarget }) => setFilters({ days: currentTarget.value })}
      >
        <Options choices={AVAILABILITY_DAYS.map((count) => [`${count}`, counted(count, "day")])} />
      </select>
    </>
  );

  return (
    <Card title="Availability" aside={aside} flush>
      <Loaded of={report}>
        {({ rows }) =>
          rows.length > 0 ? (
            <Rows rows={rows} />
          ) : (
            <Empty icon="clock" title="No service on record">
              A service appears here once it has run.
            </Empty>
          )
        }
      </Loaded>
    </Card>
  );
}

function Rows({ rows }: Pick<QueryResult<"availability">, "rows">) {
  const [shown, more] = usePaged(rows, 5);
  return (
    <>
      <Table label="Downtime by service" columns={["Service", "State", "Available", "Unplanned", "Planned"]}>
        {shown.map(({ id, label, availability, unplanned, planned, lastIncident }) => (
          <tr key={id}>
            <th scope="row">
              <ResourceLink id={id} />
            </th>
            <td>
              <StyledBadge label={label} />
            </td>
            <td class="number">{availability}</td>
            <td class="number">
              {lastIncident === undefined ? unplanned : <a href={href("incidents", lastIncident)}>{unplanned}</a>}
            </td>
            <td class="number">{planned}</td>
          </tr>
        ))}
      </Table>
      {more}
    </>
  );
}

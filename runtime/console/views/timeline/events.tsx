// The events of all nodes, with their filters. A link can preset these: `#/timeline?resource=web`.

import { useEffect, useState } from "preact/hooks";
import type { HistoryEvent } from "../../../advice/history/incidents/types.ts";
import type { ClusterStatus } from "../../../model/status/schema.ts";
import type { QueryParams, QueryResult } from "../../../web/queries/table.ts";
import { allResources } from "../../actions/resources.ts";
import { useQuery } from "../../data/queries.ts";
import { timeZone } from "../../data/time-zone.ts";
import { type Choice, namedChoices, Options, SearchBox, usePaged } from "../../ui/controls.tsx";
import { setFilters } from "../../ui/filters.tsx";
import { clock, counted, Time } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Card } from "../../ui/layout.tsx";
import { Badge, Empty, Loaded } from "../../ui/status.tsx";
import { useHistoryVersion } from "./refresh.ts";

const FIELDS = ["text", "node", "resource", "severity", "transitions", "until"] as const;
type Filter = Partial<Record<(typeof FIELDS)[number], string>>;

/** Typing causes no search until it pauses. */
const TYPING_MS = 250;

function paramsOf(
  { severity, until, text: _typed, transitions: _shown, ...names }: Filter,
  text: string | undefined,
): QueryParams<"events"> {
  return {
    ...names,
    ...(text === undefined ? {} : { text }),
    ...(severity === "warning" || severity === "error" ? { severity } : {}),
    ...(/^\d{1,15}$/.test(until ?? "") ? { untilEpochMs: Number(until) } : {}),
  };
}

/** A transition and its decisions tell what was planned. The other events tell what has happened. */
function isPlan({ kind, code }: HistoryEvent): boolean {
  return kind === "transition" && (code === "begins" || code === "because");
}

export function Events({ search, status }: { search: URLSearchParams; status: ClusterStatus }) {
  const filter: Filter = Object.fromEntries(
    FIELDS.flatMap((name) => (search.get(name) ? [[name, search.get(name)]] : [])),
  );

  const [text, setText] = useState(filter.text);
  useEffect(() => {
    const timer = setTimeout(() => setText(filter.text), TYPING_MS);
    return () => clearTimeout(timer);
  }, [filter.text]);

  const params = paramsOf(filter, text);
  const version = useHistoryVersion();
  const page = useQuery("events", params, params.untilEpochMs === undefined ? version : 0);

  return (
    <Card title="Events" aside={<Filters filter={filter} status={status} />} flush>
      {params.untilEpochMs !== undefined && (
        <p class="event-notice tone-info">
          <Icon name="clock" />
          <span>
            Events until <Time epochMs={params.untilEpochMs} />
          </span>
          <button type="button" class="small" onClick={() => setFilters({ until: "" })}>
            Show the newest
          </button>
        </p>
      )}
      <Loaded of={page}>
        {(data) => (
          <EventPage
            key={JSON.stringify(params)}
            page={filter.transitions ? data : { ...data, events: data.events.filter((event) => !isPlan(event)) }}
            onOlder={(until) => setFilters({ until: `${until}` })}
          />
        )}
      </Loaded>
    </Card>
  );
}

function Filters({ filter, status }: { filter: Filter; status: ClusterStatus }) {
  const select = (name: keyof Filter, label: string, all: string, options: readonly Choice[]) => {
    const value = filter[name] ?? "";
    // A link may name a resource that no longer exists.
    const isListed = value === "" || options.some(([option]) => option === value);
    return (
      <select aria-label={label} value={value} onChange={(event) => setFilters({ [name]: event.currentTarget.value })}>
        <option value="">{all}</option>
        <Options choices={isListed ? options : [...options, [value, value]]} />
      </select>
    );
  };

  return (
    <div class="event-filters">
      <SearchBox label="Search events" value={filter.text ?? ""} onInput={(text) => setFilters({ text })} />
      {select("node", "Node", "All nodes", namedChoices(status.nodes.map(({ name }) => name)))}
      {select(
        "resource",
        "Resource",
        "All resources",
        namedChoices(allResources(status.resources).map(({ id }) => id)),
      )}
      {select("severity", "Severity", "All severities", [
        ["warning", "Warnings and errors"],
        ["error", "Errors"],
      ])}
      {select("transitions", "Transitions", "Hide transitions", [["shown", "Show transitions"]])}
    </div>
  );
}

function EventPage({ page, onOlder }: { page: QueryResult<"events">; onOlder: (untilEpochMs: number) => void }) {
  const { events, gap, olderEpochMs } = page;
  const [shown, more] = usePaged(events, 100);

  const dayFormat = new Intl.DateTimeFormat("en", { dateStyle: "full", timeZone: timeZone.value });
  const days = Map.groupBy(shown, ({ epochMs }) => dayFormat.format(epochMs));

  return (
    <>
      {gap !== undefined && (
        <p class="event-notice tone-warn">
          <Icon name="warn" />
          <span>{gap}</span>
        </p>
      )}
      {events.length === 0 && (
        <Empty
          icon="search"
          title={olderEpochMs === undefined ? "No events match" : "None of the latest events match"}
        />
      )}
      {[...days].map(([day, same]) => (
        <div key={day}>
          <h3 class="event-day">{day}</h3>
          <ol class="event-list" aria-label={`${counted(same.length, "event")} of ${day}`}>
            {same.map((event) => (
              <EventRow key={`${event.epochMs} ${event.recordedBy} ${event.text}`} event={event} />
            ))}
          </ol>
        </div>
      ))}
      {more ||
        (olderEpochMs !== undefined && (
          <div class="more">
            <button type="button" onClick={() => onOlder(olderEpochMs)}>
              Older events
            </button>
          </div>
        ))}
    </>
  );
}

function EventRow({ event: { epochMs, severity, text, recordedBy = [] } }: { event: HistoryEvent }) {
  const tone = severity === "error" ? "bad" : "warn";
  const date = new Date(epochMs);
  return (
    <li class={severity === "info" ? undefined : `event-marked tone-${tone}`}>
      <time dateTime={date.toISOString()}>
        {clock(date)}.{`${date.getMilliseconds()}`.padStart(3, "0")}
      </time>
      <span class="event-text">
        {severity !== "info" && <Badge tone={tone}>{severity}</Badge>} {text}
      </span>
      {recordedBy.length > 0 && (
        <span class="event-source" title={`Recorded by ${recordedBy.join(", ")}`}>
          <span class="visually-hidden">Recorded by </span>
          {recordedBy.length > 2 ? counted(recordedBy.length, "node") : recordedBy.toSorted().join(", ")}
        </span>
      )}
    </li>
  );
}

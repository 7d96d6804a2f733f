// What the cluster is doing now, and its latest events.

import type { ClusterStatus, StatusEvent, TransitionStatus } from "../../../model/status/schema.ts";
import { isClusterBusy } from "../../data/live.ts";
import { useQuery } from "../../data/queries.ts";
import { href } from "../../data/route.ts";
import { liveEvents } from "../../data/state.ts";
import { ResourceLink } from "../../ui/controls.tsx";
import { duration, Time, thousands } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Card } from "../../ui/layout.tsx";
import { Failure } from "../../ui/status.tsx";

const MAX_EVENTS = 9;
const MAX_PENDING = 4;
/** The interval of reloads while the cluster is busy. Each load makes every member search its history. */
const BUSY_RELOAD_MS = 2_000;
const SAME_EVENT_MS = 2_000;
const TONES = { info: "neutral", warning: "warn", error: "bad" } as const;

export function Activity({ status }: { status: ClusterStatus }) {
  return (
    <Card title="Activity" aside={<a href={href("timeline")}>Timeline</a>} flush>
      <InProgress status={status} />
      <Events status={status} />
    </Card>
  );
}

function InProgress({ status: { transition, inFlight } }: { status: ClusterStatus }) {
  if (transition === undefined && inFlight.length === 0) return null;
  const moves = transition?.moves ?? [];
  const hidden = Math.max(0, moves.length - MAX_PENDING) + Math.max(0, inFlight.length - MAX_PENDING);
  return (
    <div class="overview-progress">
      {transition !== undefined && <Transition transition={transition} />}
      <ul>
        {moves.slice(0, MAX_PENDING).map(({ resource, from, to, step }) => (
          <li key={resource}>
            <ResourceLink id={resource} /> moves from {from} to {to} <span class="muted">{step}</span>
          </li>
        ))}
        {inFlight.slice(0, MAX_PENDING).map(({ what, sinceMs }) => (
          <li key={what}>
            {what} <span class="muted number">{duration(sinceMs)}</span>
          </li>
        ))}
        {hidden > 0 && <li class="muted">and {thousands(hidden)} more</li>}
      </ul>
    </div>
  );
}

function Transition({ transition: { number, actions, confirmed, reason } }: { transition: TransitionStatus }) {
  return (
    <>
      <div class="row">
        <Icon name="busy" />
        <strong>Transition {number}</strong>
        <span class="muted number">{actions === 0 ? "being planned" : `${confirmed} of ${actions} actions done`}</span>
      </div>
      <progress aria-label="Actions done" max={Math.max(actions, 1)} value={confirmed} />
      {reason !== "" && <p>Cause: {reason}</p>}
    </>
  );
}

function Events({ status: { localNode, epochMs } }: { status: ClusterStatus }) {
  // The feed does not push the events of other nodes, so reload when the status changes.
  const version = isClusterBusy.value ? Math.floor(epochMs / BUSY_RELOAD_MS) : epochMs;
  const { data = [], failure, loading } = useQuery("recentEvents", {}, `${localNode} ${version}`);
  // Prefer the queried copy of an event to the pushed copy, which never quotes a service's output to an administrator.
  const isQueried = ({ epochMs, code }: StatusEvent) =>
    data.some((event) => event.epochMs === epochMs && event.code === code);
  const events = latest([...data, ...liveEvents.value.slice(-MAX_EVENTS).filter((event) => !isQueried(event))]);
  if (events.length === 0 && failure !== undefined) return <Failure failure={failure} />;
  if (events.length === 0) return <p class="loading">{loading ? "Loading…" : "No events yet."}</p>;
  return (
    <ol class="overview-events" aria-label="Latest events, newest first">
      {events.map(([key, { epochMs, severity, text }]) => (
        <li key={key} class={`tone-${TONES[severity]}`}>
          <Time epochMs={epochMs} />
          <span class="overview-event-mark">
            {severity !== "info" && <Icon name={TONES[severity]} />}
            {severity !== "info" && <span class="visually-hidden">{severity}</span>}
          </span>
          <span class="overview-event-text" title={text}>
            {text}
          </span>
        </li>
      ))}
    </ol>
  );
}

/**
 * The latest events, newest first, each with a key for rendering. Several nodes record some events at slightly
 * different times, so events with the same text within `SAME_EVENT_MS` are shown once.
 */
function latest(events: readonly StatusEvent[]): [string, StatusEvent][] {
  const kept: StatusEvent[] = [];
  for (const event of events.toSorted((a, b) => a.epochMs - b.epochMs)) {
    const isRepeated = kept.some(
      ({ text, epochMs }) => text === event.text && event.epochMs - epochMs <= SAME_EVENT_MS,
    );
    if (!isRepeated) kept.push(event);
  }
  return kept
    .slice(-MAX_EVENTS)
    .reverse()
    .map((event) => [`${event.epochMs} ${event.text}`, event]);
}

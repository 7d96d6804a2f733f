// Starts the console in a saved report: one HTML file that embeds the answers to the queries (runtime/web/report.ts).

import { render } from "preact";
import type { QueryParams, QueryResult } from "../../web/queries/table.ts";
import type { EmbeddedReport } from "../../web/report.ts";
import { RequestError } from "../data/http.ts";
import { answerWith } from "../data/queries.ts";
import { freshness, snapshot } from "../data/state.ts";
import { Shell } from "./shell.tsx";

const PAGE_EVENTS = 300;
const MISSING = { code: "not-in-report", message: "The report does not contain these details.", details: [] };

export function startReport(root: HTMLElement, json: string): void {
  const report: EmbeddedReport = JSON.parse(json);
  answerWith(async (name, params) => {
    // Requests and answers pass through JSON, as they do with a server.
    const answer =
      name === "events"
        ? { result: search(report.history, JSON.parse(JSON.stringify(params))) }
        : report.answers[JSON.stringify([name, params])];
    if (answer === undefined || "failure" in answer) throw new RequestError(answer?.failure ?? MISSING);
    return JSON.parse(JSON.stringify(answer.result));
  });
  snapshot.value = report.snapshot;
  freshness.value = { state: "report" };
  render(<Shell />, root);
}

/** Filters and pages the embedded events, in place of the server's query `events`. */
function search({ olderEpochMs: _, ...history }: QueryResult<"events">, filter: QueryParams<"events">) {
  const { text = "", node, resource, severity, untilEpochMs = Number.POSITIVE_INFINITY } = filter;
  const found = history.events.filter(
    (event) =>
      event.epochMs <= untilEpochMs &&
      event.text.toLowerCase().includes(text.toLowerCase()) &&
      (node === undefined || event.node === node) &&
      (resource === undefined || event.resource === resource) &&
      (severity === undefined || event.severity === severity || event.severity === "error"),
  );
  const lastEpochMs = found[PAGE_EVENTS]?.epochMs;
  if (lastEpochMs === undefined) return { ...history, events: found };
  return { ...history, events: found.filter(({ epochMs }) => epochMs >= lastEpochMs), olderEpochMs: lastEpochMs - 1 };
}

// The queries of the view "Nodes and fencing".

import { readLinks } from "../../client/diagnostics/links.ts";
import { rateFencing } from "../../client/fencing.ts";
import { levelsOf } from "../../model/edits/fence-level.ts";
import { closed } from "../../model/values/schema.ts";
import { defineQuery } from "./query.ts";

/**
 * Long, because the report has the whole CIB, and the node serves readers slowly while it reads its fence devices for
 * the same view.
 */
const REPORT_TIMEOUT_MS = 60_000;

const none = closed({});

export const links = defineQuery(none, ({ connection }) => readLinks(connection));

/** Votes and fencing levels. */
export const topology = defineQuery(none, async ({ connection }) => {
  const report = await connection.call("status", {}, { timeoutMs: REPORT_TIMEOUT_MS });
  return {
    votes: report.nodes.map(({ name, votes }) => ({ name, votes })),
    rules: report.quorum,
    levels: levelsOf(report.cib),
  };
});

/** Makes every node query the real fence devices, so a view must not repeat this query on each change. */
export const fencingReadiness = defineQuery(none, async ({ connection }) => {
  const { report, ratings, board } = await rateFencing(connection);
  const { epochMs } = report;
  return { epochMs, nodes: ratings, silent: board.silent };
});

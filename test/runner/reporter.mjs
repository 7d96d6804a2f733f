// The reporter in each job's process. It writes one JSON line for each `TestRecord` of records.ts.

import { inspect } from "node:util";

function outcomeOf(type, { skip, todo, details: { error } }) {
  if (type === "test:fail") {
    if (error.failureType === "subtestsFailed") return { outcome: "ended" };
    return { outcome: "failed", text: inspect(error.cause ?? error, { depth: 4 }) };
  }

  const reason = skip ?? todo;
  if (reason === undefined) return { outcome: "passed" };
  return { outcome: "skipped", text: typeof reason === "string" ? reason : "no reason given" };
}

function recordOf({ type, data }) {
  const { name, nesting, details, message } = data;
  if (type === "test:dequeue") return { outcome: "started", name, nesting };
  if (type === "test:diagnostic") return { outcome: "noted", name: "", nesting, text: message };
  if (type === "test:plan" && nesting === 0) return { outcome: "finished", name: "", nesting };
  if (type !== "test:pass" && type !== "test:fail") return undefined;

  const record = { name, nesting, durationMs: Math.round(details.duration_ms), ...outcomeOf(type, data) };
  return details.type === "suite" && record.outcome === "passed" ? { ...record, outcome: "ended" } : record;
}

export default async function* report(events) {
  for await (const event of events) {
    const record = recordOf(event);
    if (record !== undefined) yield `${JSON.stringify(record)}\n`;
  }
}

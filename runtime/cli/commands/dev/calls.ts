// Prints a live trace of a plugin's calls for `systole dev`: verb, capability calls, log lines and result.

import type { Connection } from "../../../client/connection.ts";
import { given } from "../../../kernel/objects.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { SANDBOXED_KINDS } from "../../../model/plugin-kinds.ts";
import { errorText, hasCode } from "../../../os/errors.ts";
import type { ApiResult } from "../../../protocol/control/schema.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { line, type Span, span } from "../../render/text.ts";

type Call = ApiResult<"plugin-calls">["calls"][number];

const TIME_COLUMNS = 10;
const LEVEL_TONES = { debug: "dim", info: "dim", warn: "warn", error: "bad" } as const;

/** Prints calls until the connection closes; with `resource`, only that resource's. Never rejects. */
export async function showCalls(
  io: CliIo,
  connection: Connection,
  plugin: { readonly kind: string; readonly name: string },
  resource?: string,
): Promise<void> {
  const kind = SANDBOXED_KINDS.find((sandboxed) => sandboxed === plugin.kind);
  if (kind === undefined) return;
  try {
    for (let after: number | undefined; ; ) {
      const { calls, last } = await connection.call("plugin-calls", { kind, name: plugin.name, ...given({ after }) });
      after = last;
      for (const call of calls)
        if (resource === undefined || baseId(call.subject) === resource) io.out(formatCall(io, call));
    }
  } catch (error) {
    if (!hasCode(error, "connection-lost")) io.err(`Calls of ${plugin.name} cannot be shown: ${errorText(error)}\n`);
  }
}

/** Formats one call. Its `deeds` are its capability calls, and `more` counts those that were left out. */
function formatCall(io: CliIo, { subject, verb, tookMs, outcome, reason, good, deeds, more, log = [] }: Call): string {
  const time = (ms: number): Span => span(`${ms.toFixed(0)} ms  `.padStart(TIME_COLUMNS), "dim");
  const indent = span(" ".repeat(TIME_COLUMNS));
  const logged = (count: number): Span[][] =>
    log
      .filter(({ afterDeeds }) => afterDeeds === count)
      .map(({ level, text }) => [span(`${level}  `.padStart(TIME_COLUMNS), "dim"), span(text, LEVEL_TONES[level])]);

  const lines: Span[][] = deeds.flatMap(({ text, tookMs: callMs, result, failure }, at) => [
    ...logged(at),
    [time(callMs), span(text)],
    ...(result === undefined ? [] : [[indent, span(`= ${result}`, "dim")]]),
    ...(failure === undefined
      ? []
      : [[indent, span(`${failure.denied ? "denied" : "failed"}: ${failure.text}`, "bad")]]),
  ]);
  const rest = more === 0 ? [] : [[indent, span(`… and ${more} more`, "dim")]];

  const end = `${outcome}${reason === undefined ? "" : `: ${reason}`}`;
  const heading = [
    span(`${subject} ${verb}`, "bold"),
    span(`  ${tookMs.toFixed(0)} ms  `, "dim"),
    span(end, good ? "good" : "bad"),
  ];

  return [heading, ...lines, ...logged(deeds.length), ...rest]
    .map((spans) => `${line(spans, renderOptions(io))}\n`)
    .join("");
}

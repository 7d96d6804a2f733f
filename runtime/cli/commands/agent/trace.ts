// Prints the trace of `agent run`: each agent call, its capability calls with their results, and the final outcome.

import { isDeepStrictEqual } from "node:util";
import type { PreflightResult } from "../../../../sdk/mod.ts";
import type { Heading, Outcome, Trace } from "../../../authoring/agent/run-io.ts";
import { ocfResultText } from "../../../model/cib/ocf-codes.ts";
import type { Report as MonitorReport } from "../../../model/records/resource-report.ts";
import { plural } from "../../../model/values/wording.ts";
import type { PathsFinding, PluginEvent, PluginLogLine } from "../../../plugin-host/contracts.ts";
import { type CapabilityCall, formatValue } from "../../../plugin-host/sandboxing.ts";
import type { ExitStatus } from "../../../services/executor/ocf.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { line, type RenderOptions, type Span, span } from "../../render/text.ts";

/** Width of the duration column. */
const TIME_COLUMNS = 8;
const LEVEL_TONES = { debug: "dim", info: "dim", warn: "warn", error: "bad" } as const;

/** The lines that follow a call in the trace. */
function linesOf(outcome: Outcome): Span[] {
  switch (outcome.outcome) {
    case "power":
      return [span(outcome.power, outcome.power === "unknown" ? "bad" : "good")];
    case "identity":
      return [span(`UUID ${outcome.uuid ?? "unknown"}, host name ${outcome.hostName ?? "unknown"}`, "good")];
    case "list":
      return outcome.targets.map(({ target, name }) =>
        span(name === undefined ? target : `${target} (${name})`, "good"),
      );
    default: {
      const summary = outcome.outcome === "state" ? outcome.state : outcome.outcome;
      const reason = "reason" in outcome && outcome.reason !== undefined ? `: ${outcome.reason}` : "";
      const isGood = outcome.outcome === "done" || (outcome.outcome === "state" && outcome.state !== "failed");
      return [span(`${summary}${reason}`, isGood ? "good" : "bad")];
    }
  }
}

/** One call of the agent, as `--json` prints it. */
interface Call {
  readonly verb: string;
  outcome?: Outcome;
  /** Only for a monitor. */
  report?: MonitorReport;
  /** The capability calls that the agent has made during this call. */
  readonly wishes: CapabilityCall[];
  /** The number of following calls with the same result. */
  repeated?: number;
}

/**
 * Prints as the operation proceeds, or one JSON document at the end. The executor polls until the expected state is
 * reached, so consecutive calls with the same result are only counted.
 */
export class TracePrinter implements Trace {
  readonly #io: CliIo;
  readonly #options: RenderOptions;
  readonly #asJson: boolean;
  #heading: Heading | undefined;
  readonly #calls: Call[] = [];
  /** Buffered lines of a call that may turn out to repeat the previous one; undefined while output is unbuffered. */
  #buffered: string[] | undefined;
  readonly #log: Pick<PluginLogLine, "level" | "text">[] = [];

  constructor(io: CliIo, asJson: boolean) {
    this.#io = io;
    this.#options = renderOptions(io);
    this.#asJson = asJson;
  }

  begin(heading: Heading): void {
    this.#heading = heading;
    const { agent, resource, node, state } = heading;
    this.#print([span(resource, "bold"), span(` (${agent}) on node ${node}; state directory ${state}`, "dim")]);
  }

  call(verb: string): void {
    if (this.#calls.at(-1)?.verb === verb) this.#buffered = [];
    else this.#printRepeats(this.#calls.at(-1));
    this.#calls.push({ verb, wishes: [] });
    this.#print([span(verb, "bold")]);
  }

  capabilityCall(traced: CapabilityCall): void {
    this.#calls.at(-1)?.wishes.push(traced);
    const { name, args, tookMs, failure, result, cutOff } = traced;
    const time = span(`${tookMs.toFixed(0)} ms  `.padStart(TIME_COLUMNS + 2), "dim");
    this.#print([time, span(`${name}(${args.map(formatValue).join(", ")})`)]);
    const indent = span(" ".repeat(TIME_COLUMNS + 2));
    if (cutOff) this.#print([indent, span("aborted: its call timed out, or returned without awaiting it", "dim")]);
    else if (failure !== undefined)
      this.#print([indent, span(`${failure.denied ? "denied" : "failed"}: ${failure.text}`, "bad")]);
    else if (result !== undefined && result !== null) this.#print([indent, span(`= ${formatValue(result)}`, "dim")]);
  }

  log({ level, text, plugin, resource }: PluginLogLine): void {
    // Without a plugin or resource, the line comes from the plugin host.
    if (plugin === undefined && resource === undefined && (level === "debug" || level === "info")) return;
    this.#log.push({ level, text });
    // A repeated call is only counted, but its author's own output is always shown.
    if (resource === undefined) this.#flush();
    this.#print([span(`${level}  `.padStart(TIME_COLUMNS + 2), "dim"), span(text, LEVEL_TONES[level])]);
  }

  event({ kind, text, severity }: PluginEvent): void {
    // A denial is printed with its capability call.
    if (kind !== "denied") this.log({ level: severity === "warning" ? "warn" : severity, text, resource: "" });
  }

  monitorReport(report: MonitorReport | undefined): void {
    const call = this.#calls.at(-1);
    if (call === undefined || report === undefined) return;
    call.report = report;
    this.#print([span(`  reports ${formatValue(report)}`, report.degraded === undefined ? "dim" : "warn")]);
  }

  outcome(outcome: Outcome): void {
    const call = this.#calls.at(-1);
    const before = this.#calls.at(-2);
    const isRepeated =
      this.#buffered !== undefined && isDeepStrictEqual([before?.outcome, before?.report], [outcome, call?.report]);
    if (isRepeated && before !== undefined) {
      this.#buffered = undefined;
      this.#calls.pop();
      before.repeated = (before.repeated ?? 0) + 1;
      return;
    }
    if (call !== undefined) call.outcome = outcome;
    this.#flush();
    for (const text of linesOf(outcome)) this.#print([span("  "), text]);
  }

  /** Prints the result of a preflight check, and returns the exit code. */
  endPreflight(result: PreflightResult): number {
    if (result === "ready") return this.end("preflight", { rc: 0, status: "done", reason: "" }, result);
    if ("unknown" in result) return this.end("preflight", { rc: 3, status: "done", reason: result.unknown }, "unknown");
    return this.end("preflight", { rc: 1, status: "done", reason: result.notReady }, "not ready");
  }

  endPaths(finding: PathsFinding | undefined): number {
    if (finding === undefined) return this.end("paths", { rc: 3, status: "done", reason: "" }, "not declared");

    for (const { kind, path, realPath } of finding.paths)
      this.#print([
        span(`  ${kind} ${path}${realPath === path ? "" : ` -> ${realPath}`}`, kind === "damaged" ? "bad" : "good"),
      ]);

    const rc = finding.problems.length === 0 ? 0 : 1;
    const reason = finding.problems.join(" ");
    return this.end("paths", { rc, status: "done", reason }, rc === 0 ? "complete" : "incomplete", finding);
  }

  /**
   * Prints the final result, and returns the exit code.
   * @param meaning The text for `rc`, if `rc` is not an OCF exit code.
   * @param members Further members of the `--json` document.
   */
  end(verb: string, { rc, status, reason }: ExitStatus, meaning?: string, members: object = {}): number {
    if (this.#asJson) {
      const document = { verb, ...this.#heading, exitCode: rc, status, reason, calls: this.#calls, log: this.#log };
      this.#io.out(`${JSON.stringify({ ...document, ...members })}\n`);
      return rc;
    }
    this.#printRepeats(this.#calls.at(-1));
    const resultText = status === "timeout" ? "timed out" : (meaning ?? ocfResultText(rc));
    const why = reason === "" ? "" : `: ${reason}`;
    this.#io.out(`${verb}: ${resultText} (exit code ${rc})${why}\n`);
    return rc;
  }

  /** Prints the buffered lines of the current call, and stops buffering. */
  #flush(): void {
    const buffered = this.#buffered;
    if (buffered === undefined) return;
    this.#buffered = undefined;
    this.#printRepeats(this.#calls.at(-2));
    for (const text of buffered) this.#io.out(text);
  }

  #printRepeats(call: Call | undefined): void {
    if (call?.repeated !== undefined)
      this.#print([span(`  (${call.repeated} more ${plural(call.repeated, "call")} with the same result)`, "dim")]);
  }

  #print(spans: readonly Span[]): void {
    if (this.#asJson) return;
    const text = `${line(spans, this.#options)}\n`;
    if (this.#buffered === undefined) this.#io.out(text);
    else this.#buffered.push(text);
  }
}

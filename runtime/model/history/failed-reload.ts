// A reload that failed while the service kept running. The history records it as successful, so that the scheduler
// neither recovers the service nor reloads it again. The error is the entry's exit reason, and part of the instance's
// report until a later reload or start succeeds.

import type { Element } from "../../kernel/cib/element.ts";
import { nodeStates } from "../cib/status-section.ts";
import { oneLine } from "../one-line.ts";
import { CAUSE_TEXTS, type Report, withDegradation } from "../records/resource-report.ts";
import { historiesOf } from "./entries.ts";

const MAX_REASON_CHARACTERS = 400;

const RECORDED_AS = ["start", "promote"];

export function isReload(action: string): boolean {
  return action === "reload" || action === "reload-agent";
}

/** The report of a running instance whose last reload failed with `reason`. */
export function withFailedReload(report: Report | undefined, reason: string): Report {
  const cause = oneLine(reason, MAX_REASON_CHARACTERS).replace(/\.$/, "");
  const failure = `${CAUSE_TEXTS["failed-reload"]}: ${cause}. Correct it, then reload or restart.`;
  return withDegradation(report, failure, "failed-reload");
}

export interface FailedReload {
  readonly resource: string;
  readonly node: string;
  readonly reason: string;
  /** Distinguishes attempts. */
  readonly transitionKey: string;
}

/** The instances whose last operation was such a reload. No other successful entry has an exit reason. */
export function failedReloads(cib: Element): FailedReload[] {
  // In transition-magic, "0:0;" stands for the status "done" and the exit code "ok" (entry-element.ts).
  const histories = nodeStates(cib).flatMap(historiesOf);
  return histories.flatMap(({ attributes: { id: resource = "" }, children }) =>
    children.flatMap(({ attributes }) => {
      const { on_node: node = "", "exit-reason": reason = "", "transition-key": transitionKey = "" } = attributes;
      const isDone =
        RECORDED_AS.includes(attributes["operation"] ?? "") && attributes["transition-magic"]?.startsWith("0:0;");
      return isDone && reason !== "" ? [{ resource, node, reason, transitionKey }] : [];
    }),
  );
}

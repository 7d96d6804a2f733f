// The form in which a plugin's log lines are kept among the output of its service:
// `[agent 2027-01-05T08:00:00.000Z warn] TEXT`. Such a line may interrupt one that the service has not finished.

export type AgentLevel = "info" | "warn" | "error";

/** The mark of a line that the agent has written, and not its service. */
export interface AgentMark {
  readonly level: AgentLevel;
  /** In ISO 8601, by the clock of its node. */
  readonly time: string;
}

const LEVELS: readonly AgentLevel[] = ["info", "warn", "error"];
const MARK = String.raw`\[agent (\d{4}-\d\d-\d\dT[\d:.]{12}Z) (${LEVELS.join("|")})\] `;
const MARKED = new RegExp(`^${MARK}`);
const LINE = new RegExp(String.raw`${MARK}[^\n]*\n`, "g");

/**
 * Ends the name of a page of output that has only an agent's lines, because its service writes to a `logFile`. It
 * cannot collide with a resource id, which has no space.
 */
export const AGENT_PAGE_SUFFIX = " (agent)";
/** Likewise for a page of a unit's journal. */
export const JOURNAL_PAGE_SUFFIX = " (journal)";

/** Marks each line of the text. */
export function formatAgentLines({ time, level }: AgentMark, text: string): string {
  return text
    .split("\n")
    .map((line) => `[agent ${time} ${level}] ${line}\n`)
    .join("");
}

/** Undefined for a line of the service. */
export function agentMarkOf(line: string): AgentMark | undefined {
  const [, time, written] = MARKED.exec(line) ?? [];
  const level = LEVELS.find((known) => known === written);
  return time === undefined || level === undefined ? undefined : { level, time };
}

/** The output as the service has written it. */
export function withoutAgentLines(output: string): string {
  return output.replace(LINE, "");
}

/** The beginning of a line of the service, if the output ends with lines of the agent that have interrupted it. */
export function interruptedLine(output: string): string {
  const ofService = output.endsWith("\n") ? withoutAgentLines(output) : "";
  return ofService.slice(ofService.lastIndexOf("\n") + 1);
}

/** Rejoins each line of the service that the agent has interrupted, and puts it after the agent's lines. */
export function withWholeLines(output: string): string {
  let whole = "";
  let unfinished = "";
  let position = 0;
  for (const { 0: line, index } of output.matchAll(LINE)) {
    const before = unfinished + output.slice(position, index);
    const length = before.lastIndexOf("\n") + 1;
    whole += before.slice(0, length) + line;
    unfinished = before.slice(length);
    position = index + line.length;
  }
  return whole + unfinished + output.slice(position);
}

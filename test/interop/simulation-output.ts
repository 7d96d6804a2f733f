// The part of crm_simulate's output on which Systole and Pacemaker must agree.

/** Reasons, pseudo-actions and the order of independent actions are each scheduler's own. */
export function comparable(output: string): { report: string[]; actions: string[] } {
  const lines = output
    .split("\n")
    .filter((line) => !line.includes("Pseudo action:"))
    .map((line) => line.replace(/(?<=\)) +due to .*/, ""));
  const summaryStart = lines.indexOf("Transition Summary:") + 1;
  const summary = summaryStart === 0 ? [] : lines.slice(summaryStart, lines.indexOf("", summaryStart));

  const isAction = (line: string): boolean => line.includes("Resource action:") || summary.includes(line);
  return { report: lines.filter((line) => !isAction(line)), actions: lines.filter(isAction).sort() };
}

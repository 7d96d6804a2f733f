// The part of crm_simulate's output on which Systole and Pacemaker must agree.

/** Reasons, pseudo-actions and the order of independent actions are each scheduler's own. */
export function comparable(output: string): { report: string[]; actions: string[] } {
  const lines = output.split("\n").filter((line) => !line.includes("Pseudo action:"));
  const isAction = (line: string): boolean => line.includes("Resource action:");
  return {
    report: lines.filter((line) => !isAction(line)).map((line) => line.replace(/(?<=\)) +due to .*/, "")),
    actions: lines.filter(isAction).sort(),
  };
}

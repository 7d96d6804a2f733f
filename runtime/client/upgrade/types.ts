// The result of `systole upgrade check`.

export interface UpgradeFinding {
  /** `blocker`: do not restart the node yet. `unchecked`: it may apply, and only the operator can tell. */
  readonly severity: "blocker" | "warning" | "unchecked";
  /** Listed in docs/upgrade.md, or the code of an error, or of a problem in the status or the configuration. */
  readonly code: string;
  readonly text: string;
  /** Corrects it, or tells more. It works while nodes run the previous release. */
  readonly command?: string | undefined;
}

export interface UpgradeReport {
  /** There is no blocker. */
  readonly ok: boolean;
  readonly node: string;
  /** The release of the program that has made the check. */
  readonly release: string;
  /** The members and remote nodes that are not known to run `release`. */
  readonly remaining: readonly string[];
  /** Blockers first. */
  readonly findings: readonly UpgradeFinding[];
}

function withSeverity(severity: UpgradeFinding["severity"]) {
  return (code: string, text: string, command?: string): UpgradeFinding => ({ severity, code, text, command });
}

export const blocker = withSeverity("blocker");
export const warning = withSeverity("warning");
export const unchecked = withSeverity("unchecked");

// The result of `systole upgrade check`.

import type { Problem } from "../../advice/problem.ts";

export interface UpgradeFinding {
  /** `blocker`: do not restart the node yet. `unchecked`: it may apply, and only the operator can tell. */
  readonly severity: "blocker" | "warning" | "unchecked";
  /** Listed in docs/reference/problems.md, or the code of an error. */
  readonly code: string;
  readonly text: string;
  /** A command that corrects the problem, or tells more. It works while nodes run the previous release. */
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
  /** The same problems as `findings`, in the form in which `doctor` lists them. */
  readonly problems?: readonly Problem[];
}

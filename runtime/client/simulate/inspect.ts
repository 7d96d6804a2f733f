// Validates a CIB before a simulation.
//
// As with crm_simulate, a structurally invalid document is refused, because it would yield a partial plan. An invalid
// value is reported, and its default is used.

import type { Element } from "../../kernel/cib/element.ts";
import { upgradeCib } from "../../model/upgrade.ts";
import { type Diagnostic, problemText, validateCib } from "../../model/validate.ts";
import { invalidData } from "../../os/errors.ts";
import type { PlanRemark } from "../../services/scheduler/mod.ts";

/** Problems of single values. The element is used with the default value. */
const TOLERATED_VALUES = new Set([
  "invalid-value",
  "invalid-option",
  "unknown-attribute",
  "unknown-option",
  "too-many-problems",
  "duplicate-operation",
]);
/** Problems that Pacemaker's schemas allow, so a running cluster may have them. */
const TOLERATED_SHAPES = new Set(["duplicate-node", "not-a-fence-device", "misdirected-reference", "missing-value"]);
/** Problems that a schema upgrade can introduce, by splitting an element or dropping a referenced one. */
const FAULTS_OF_UPGRADES = new Set(["duplicate-id", "dangling-reference"]);
/** Refused even with validate-with="none", because planning might never finish. */
const NEVER_TOLERATED = new Set(["too-large", "too-long", "not-a-cib"]);
/** ACLs do not affect a plan, and schemas 1.x spell them differently. */
const PERMISSIONS = "/cib/configuration/acls/";

function tolerated(cib: Element, { severity, code, element, path }: Diagnostic): boolean {
  // crm_simulate aborts on a primitive whose template is missing.
  if (code === "misdirected-reference" && element === "primitive") return cib.attributes["validate-with"] === "none";
  if (severity === "warning" || TOLERATED_VALUES.has(code) || TOLERATED_SHAPES.has(code)) return true;
  if (code === "unknown-element" && path.startsWith(PERMISSIONS)) return true;
  if (code === "duplicate-id" && element === "node") return true;
  if (code === "dangling-reference" && element === "fencing-level") return true;
  return cib.attributes["validate-with"] === "none" && !NEVER_TOLERATED.has(code);
}

/** The problems under the newest schema, except those that the upgrade introduced. */
function faultsOf(cib: Element): Diagnostic[] {
  const faults = validateCib(upgradeCib(cib));
  if (!faults.some(({ code }) => FAULTS_OF_UPGRADES.has(code))) return faults;
  const written = new Set(validateCib(cib).map(({ code }) => code));
  return faults.filter(({ code }) => !FAULTS_OF_UPGRADES.has(code) || written.has(code));
}

/** A problem that the scheduler or the validation has found. */
export interface SimulationProblem extends Omit<PlanRemark, "code"> {
  readonly code: string;
}

/**
 * Returns the problems that still allow a plan. `called` names the source in messages.
 * @throws with all problems if the CIB cannot be planned.
 */
export function inspectCib(cib: Element, called: string): SimulationProblem[] {
  const faults = faultsOf(cib);
  const fatal = faults.filter((fault) => !tolerated(cib, fault));
  const [first] = fatal;
  if (first !== undefined) {
    const count = fatal.length === 1 ? "an error" : `${fatal.length} errors`;
    const message = `${called} has ${count}, so no plan was computed:`;
    throw invalidData({ relayed: first.code }, message, fatal.map(problemText));
  }
  return faults.map((fault) => ({
    severity: fault.severity,
    code: fault.code,
    element: fault.id ?? fault.element,
    text: `${problemText(fault)}${consequence(fault)}`,
  }));
}

function consequence({ severity, code }: Diagnostic): string {
  if (severity === "warning") return "";
  const counts = TOLERATED_SHAPES.has(code) || FAULTS_OF_UPGRADES.has(code);
  return counts ? " The plan is computed anyway." : " The plan is computed without it.";
}

export function problemLines(problems: readonly SimulationProblem[]): string[] {
  return problems.map(({ severity, text }) => `${severity}: ${text}`);
}

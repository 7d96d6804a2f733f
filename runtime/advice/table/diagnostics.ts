// The problems that the validation of a configuration finds. The validation also words them, so these rows have no
// `describe`.

import type { WARNING_CODES } from "../../kernel/error-codes.ts";
import type { Rules } from "./row.ts";

const row = (meaning: string) => ({ severity: "advice", meaning }) as const;

/**
 * The keys are the codes of the diagnostics. A row with a `code` is also a problem of the status or of a machine. A
 * diagnostic without a row keeps its code, and is advice.
 */
export const DIAGNOSTICS: Readonly<Record<(typeof WARNING_CODES)[number], Rules> & Record<string, Rules>> = {
  "address-shared": row("Several resources have the same address."),
  "clone-member": row("A constraint names a member of a clone instead of the clone."),
  "clone-meta": { ...row("A clone lacks an option that its agent needs."), code: "clone-meta-missing" },
  "comma-between-nodes": row("A host map separates its nodes by commas."),
  "constraint-enforced": {
    severity: "note",
    blocks: ["upgrade"],
    meaning: "A service runs against a constraint, so the next plan stops, moves or demotes it.",
  },
  "deprecated-parameter": { ...row("A parameter is deprecated."), list: "deprecations" },
  "duplicate-level": row("A fencing level is defined twice."),
  "duplicate-option": row("An option is set twice in one set."),
  "grant-missing": { ...row("An agent cannot replicate on a remote node without a grant."), concernsUpgrade: true },
  "missing-section": { ...row("A file lacks a section that Pacemaker's tools require."), isOfFile: true },
  "never-holds": row("A rule can never hold."),
  "no-fence-device": row("Fencing is enabled, and there is no device."),
  "order-cycle": row("Order constraints form a cycle."),
  "program-missing": { ...row("This machine lacks a unit, a script or a fence agent."), isOfFile: true },
  "remote-in-group": row("The connection of a remote node is in a group."),
  "self-reference": row("A constraint ties a resource to itself."),
  "shared-plug": { ...row("Two nodes have the same plug."), code: "plug-shared" },
  "state-not-carried": { ...row("A file has state that the cluster does not take over."), isOfFile: true },
  "too-many-problems": row("Further problems are not listed."),
  "two-nodes": { ...row("One of two nodes has no quorum alone."), code: "no-failover" },
  "unknown-option": row("An option is unknown, so the cluster ignores it."),
  "unknown-secret": { ...row("A secret is not set."), code: "secret-missing" },
  "unknown-setting": row("A fence device has an unknown `pcmk_` setting."),
  "unknown-tagged": row("A tag names an element that does not exist."),
  "unsafe-setting": {
    ...row("A setting risks data or secrets, and would be refused in a change."),
    concernsUpgrade: true,
  },
  "unused-capacity": {
    ...row("Capacities are set without a `placement-strategy`."),
    code: "setting-unused",
    list: "unused",
  },
  "watchdog-timeout": row("`stonith-watchdog-timeout` is too short for the nodes' timing."),
  "watchdog-unusable": row("The configuration cannot fence by watchdog."),
};

export const OTHER_DIAGNOSTIC: Rules = row("Another warning or error of `cib verify`, with its code.");

export const ERROR: Rules = {
  ...row("An error of the configuration, of a plugin or of the node's file, with its code."),
  blocks: ["upgrade"],
};

// The problems that a change or a procedure would cause. They are not about the present, so `doctor` has none of them.

import { quoting, type Section } from "./row.ts";

const row = (meaning: string) =>
  ({ severity: "advice", meaning, describe: quoting("The change may have an unwanted effect") }) as const;

export const CHANGES = {
  "quorum-lost": { ...row("The other nodes would lose quorum."), blocks: ["patch"] },
  "fencing-lost": { ...row("A node could no longer be fenced."), blocks: ["patch"] },
  "node-fenced": row("A stopped, lost or restarted node would be fenced."),
  "not-moved": row("A resource would not move as it is told."),
  "not-stopped": { ...row("A resource would keep running where it is."), blocks: ["patch"] },
  "not-running": { ...row("A resource would run nowhere."), blocks: ["patch"] },
  "not-promoted": { ...row("A primary would be demoted, and no other instance promoted."), blocks: ["patch"] },
  "node-unusable": row("A finite negative score would keep a resource off a node, even if no other is left."),
  "primary-reelected": row("A primary would restart, so another instance may be promoted."),
  "stop-fails": row("A stop would fail, because its agent cannot be called, or cannot confirm it."),
  "start-doubtful": { ...row("A service would start on a node that may lack its watchdog lease."), blocks: ["patch"] },
  "parameters-unusable": row("With its new parameters, a service fails its preflight check."),
  "foreign-subnet": row("A virtual IP would be in no subnet of the nodes."),
  "unmanaged-ends": row("An unmanaged service would end with its machine or container."),
  "recovery-resumes": row("A service that has failed while it was unmanaged would be restarted."),
  "left-running": row("A service would keep running where the cluster cannot stop it now."),
  "access-lost": row("Users without a role would lose their access."),
  "not-allowed": row("ACLs would refuse the change."),
  "above-measured-size": row("The configuration would be larger than any that was measured."),
  caution: row("Another warning of the command."),
} satisfies Section;

const check = (meaning: string) =>
  ({
    severity: "advice",
    meaning,
    describe: (text: string, subject?: string, command?: string) => ({
      ...quoting("The node is not ready")(text, subject),
      command,
    }),
  }) as const;

const blocker = (meaning: string) => ({ ...check(meaning), blocks: ["upgrade"] }) as const;
const warning = (meaning: string) => ({ ...check(meaning), concernsUpgrade: true }) as const;

/** The problems that the checks of `upgrade check` and `patch` find. */
export const PROCEDURES = {
  "still-working": { ...check("The cluster is still carrying out a plan."), blocks: ["upgrade", "patch"] },
  "peer-stopping": { ...blocker("Another node is stopping."), code: "node-stopping" },
  "quorum-loss": blocker("Without the node, the others lose quorum and stop their services."),
  "quorum-loss-tolerated": { ...warning("The same, but no service stops."), code: "quorum-loss" },
  "would-interrupt": blocker("The new release would stop, move, demote or fence something."),
  "would-start": warning("The new release would start, promote or reload something."),
  "config-of-other-node": blocker("The file that `--config` names belongs to another node."),
  "becomes-strict": blocker("The upgrade would make a lax plugin strict, and nobody has confirmed that."),
  "default-changed": warning("The new release changes a default that a resource relies on."),
  "no-stickiness": warning("Services may move when the node returns."),
  unmanaged: {
    ...warning("Nothing can be predicted for what is unmanaged or in maintenance."),
    severity: "note",
  },
  "node-needed": { ...check("A service, or its writes, cannot do without the node."), blocks: ["patch"] },
  "turn-awaited": { ...check("Another node is patched first."), blocks: ["patch"] },
  "not-drained": { ...check("The drain of the node has not had its effect."), blocks: ["patch"] },
  "not-returned": { ...check("The patched node is not fit for service yet."), blocks: ["patch"] },
} satisfies Section;

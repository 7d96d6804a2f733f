// Generates docs/reference/problems.md from the table of problems.

import { CHANGES, PROCEDURES } from "../../runtime/advice/table/changes.ts";
import { DAEMON } from "../../runtime/advice/table/daemon.ts";
import { DIAGNOSTICS } from "../../runtime/advice/table/diagnostics.ts";
import { EVIDENCE, FAULTS } from "../../runtime/advice/table/failover.ts";
import { FENCE_RISKS, FENCING } from "../../runtime/advice/table/fencing.ts";
import { ANSWERS, MACHINES } from "../../runtime/advice/table/machines.ts";
import { NODES } from "../../runtime/advice/table/nodes.ts";
import { QUORUM } from "../../runtime/advice/table/quorum.ts";
import { RESOURCES } from "../../runtime/advice/table/resources.ts";
import type { Rules } from "../../runtime/advice/table/row.ts";
import { SETTINGS } from "../../runtime/advice/table/settings.ts";

const INTRODUCTION = `# Problem codes

<!-- Written by the program. After a change of runtime/advice/table/: npm run golden -- --rewrite -->

A *problem* is something wrong or risky that Systole has found in a cluster, such as a failed resource or a fence device that does not respond. Look up the code of a problem here. Most problems also have a subject, such as a node or a resource.

\`systole doctor\` lists all problems that the cluster has at present. The other commands each list some of them, with the same codes. [Is the cluster healthy?](../operate/status.md#is-the-cluster-healthy) says which command to use when.

## Problems in JSON

With \`--json\`, these commands list their problems in the member \`problems\`: \`doctor\`, \`status --check\`, \`what-if\`, \`compare\`, \`fencing\` and \`upgrade check\`. So does a command with \`--plan\`, if its change has any. When \`patch\` gives up, the member \`problem\` has the cause.

In scripts, match the \`code\`, because the texts may be reworded. A later release may add codes. A problem has these members:

| member | meaning |
|---|---|
| \`code\`, \`subject\` | What is wrong, and with what. \`node\` and \`resource\` repeat the subject where they apply. |
| \`level\`, \`isBenign\` | The [severity](#severities) |
| \`blocks\` | The commands that refuse to proceed while their node or service has this problem: \`upgrade\` (for \`upgrade check\`), \`patch\`, \`drill\` |
| \`title\`, \`message\`, \`cause\`, \`fix\` | Texts for people |
| \`command\` | The first step of the fix. It never fences a node, confirms a fence or accepts a loss. |

## Severities

The severity of a problem decides how \`status --check\` and \`doctor\` report it:

| severity | \`level\` | \`isBenign\` | \`status --check\` | \`doctor\` | meaning |
|---|--:|---|---|---|---|
| critical | 2 | | CRITICAL | exits with 1 | A service is down, or cannot be recovered. |
| warning | 1 | | WARNING | exits with 1 | Somebody must act. |
| expected | 1 | true | WARNING | "Note" | Something is missing or stopped, but that is intended, is over, or is about to end. |
| advice | 0 | | | "Warning" | Probably unintended, but harmless for now |
| note | 0 | true | | "Note" | Worth knowing |

While the cluster is still reacting to a failure, \`doctor\` reports a service that is down only as a note.`;

const SECTIONS: readonly (readonly [title: string, rows: Readonly<Record<string, Rules>>, remark?: string])[] = [
  ["Quorum", QUORUM],
  ["Fencing", { ...FENCING, ...FENCE_RISKS }],
  ["Nodes", NODES],
  ["Resources", RESOURCES],
  ["The node that answers", DAEMON, "A node reports these problems only about itself, so monitor every node."],
  ["Settings", SETTINGS],
  [
    "Failover",
    { ...FAULTS, ...EVIDENCE },
    "The [readiness assessment](../operate/readiness.md#problems-that-endanger-a-failover) finds these problems. Those with the severity warning share the alert `failover-at-risk`. In the JSON member `findings` of `upgrade check`, they have that code too.",
  ],
  [
    "Machines",
    { ...MACHINES, ...ANSWERS },
    "`doctor` asks each member to check its machine for these problems. In the JSON member `findings` of `upgrade check`, those that `status` does not show have the code `machine`.",
  ],
  [
    "Configuration",
    DIAGNOSTICS,
    "`cib verify`, `doctor` and the commands that change the configuration report these problems. They also report other [warnings and errors](../errors.md) of a configuration, as advice with their own codes.",
  ],
  [
    "Changes",
    CHANGES,
    "These are problems that a change would cause. They appear only in the preview and the warnings of that change.",
  ],
  ["Upgrades and patching", PROCEDURES, "Only `upgrade check` and `patch` report these."],
];

function rowOf(
  key: string,
  { code = key, severity, blocks = [], meaning, isOfFile }: Rules,
  isDiagnostic: boolean,
): string {
  const alias = isDiagnostic && code !== key ? ` \`cib verify\` calls it \`${key}\`.` : "";
  return `| \`${code}\` | ${severity} | ${blocks.join(", ")} | ${meaning}${alias}${isOfFile ? " `doctor` leaves it out." : ""} |`.replace(
    "|  |",
    "| |",
  );
}

export const ALL_ROWS = SECTIONS.flatMap(([, rows]) => Object.entries(rows));

export function problemsPage(): string {
  const sections = SECTIONS.map(([title, rows, remark]) => {
    const lines = Object.entries(rows).map(([key, rules]) => rowOf(key, rules, rows === DIAGNOSTICS));
    const table = ["| code | severity | blocks | meaning |", "|---|---|---|---|", ...lines].join("\n");
    return [`## ${title}`, remark, table].filter(Boolean).join("\n\n");
  });
  return `${[INTRODUCTION, ...sections].join("\n\n")}\n`;
}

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

Every problem has a code, and most have a subject, such as a node or a resource. \`systole doctor\` lists all problems of the present. The other commands list a
part of them, with the same codes. For the steps, see [Is the cluster healthy?](../operate/status.md#is-the-cluster-healthy)

With \`--json\`, the member \`problems\` has them: in \`doctor\`, \`status --check\`, \`what-if\`, \`compare\`, \`fencing\`, \`upgrade check\`, and each \`--plan\` that has any.
When \`patch\` gives up, \`problem\` has the cause. Match the \`code\`, because the texts may be reworded. A later release may add codes.

| member | meaning |
|---|---|
| \`code\`, \`subject\` | What is wrong, and with what. \`node\` and \`resource\` repeat the subject where they apply. |
| \`level\`, \`isBenign\` | The severity: see the next table. |
| \`blocks\` | The commands that do not proceed while the problem concerns their node or service: \`upgrade\` (its check), \`patch\`, \`drill\` |
| \`title\`, \`message\`, \`cause\`, \`fix\` | Texts for people |
| \`command\` | The first step of the fix. It never fences a node, confirms a fence or accepts a loss. |

| severity | \`level\` | \`isBenign\` | \`status --check\` | \`doctor\` | meaning |
|---|--:|---|---|---|---|
| critical | 2 | | CRITICAL | exits with 1 | A service is down, or cannot be recovered. |
| warning | 1 | | WARNING | exits with 1 | Somebody must act. |
| expected | 1 | true | WARNING | "Note" | The cluster is not whole, but that is intended, past or about to pass. |
| advice | 0 | | | "Warning" | Probably a mistake, which does no harm now |
| note | 0 | true | | "Note" | Worth knowing |

While the cluster is still reacting, \`doctor\` only notes a service that is down.`;

const SECTIONS: readonly (readonly [title: string, rows: Readonly<Record<string, Rules>>, remark?: string])[] = [
  ["Quorum", QUORUM],
  ["Fencing", { ...FENCING, ...FENCE_RISKS }],
  ["Nodes", NODES],
  ["Resources", RESOURCES],
  ["The node that answers", DAEMON, "A node reports these only of itself, so monitor every node."],
  ["Settings", SETTINGS],
  [
    "Failover",
    { ...FAULTS, ...EVIDENCE },
    "The warnings are the [faults](../operate/readiness.md#problems-that-endanger-a-failover) of the readiness assessment. They share the alert `failover-at-risk`, which is also their code in the `findings` of `upgrade check`.",
  ],
  [
    "Machines",
    { ...MACHINES, ...ANSWERS },
    "`doctor` asks each member for these. In the `findings` of `upgrade check`, those that no status shows have the code `machine`.",
  ],
  [
    "Configuration",
    DIAGNOSTICS,
    "`cib verify`, `doctor` and changes report these. They also report other [warnings and errors](errors.md) of a configuration, as advice with their own codes.",
  ],
  ["Changes", CHANGES, "A change would cause these, so only its preview and its warnings have them."],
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

// Generates docs/reference/options.md from the option definitions.

import {
  INERT_OPERATION_META,
  INERT_PROPERTIES,
  INERT_RESOURCE_META,
} from "../../runtime/model/validate/inert-options.ts";
import {
  OPERATION_META_DESCRIPTIONS,
  type OptionDescription,
  PROPERTY_DESCRIPTIONS,
  RESOURCE_META_DESCRIPTIONS,
} from "../../runtime/model/validate/option-descriptions.ts";
import { CLUSTER_PROPERTIES, OPERATION_META, RESOURCE_META } from "../../runtime/model/validate/options.ts";
import type { ValueKind } from "../../runtime/model/validate/values.ts";

const HARMLESS = [INERT_PROPERTIES, INERT_RESOURCE_META, INERT_OPERATION_META].flatMap(({ harmless }) =>
  Object.entries(harmless).map(([name, value]) => `\`${name}=${value}\``),
);

const OPENING = `# Cluster and resource options

<!-- Written by the program. After a change of its options: npm run golden -- --rewrite -->

Use these options to change how the cluster treats its nodes, resources and operations. For example, \`systole defaults set resource-stickiness 100\` makes
all resources prefer the node on which they already run.

The options are stored in the CIB, which all nodes share. The keys of a node's own file are in
[configuration](configuration.md).

- \`systole property list\` and \`systole defaults list\` show these options with their current values.
- An invalid value is refused, and the message says what is allowed.
- Some options are accepted, but have no effect in Systole. Such an option is reported when it is set, and by \`systole cib verify\` and \`systole doctor\`. These settings are harmless, and are not reported: ${HARMLESS.join(", ")}.
- A duration is a number with a unit, such as \`20s\`, \`500ms\` or \`5min\`, or ISO 8601 (\`PT1H\`). A number without a unit means seconds.
- A score is a whole number. \`INFINITY\` (1,000,000) outweighs everything, and \`-INFINITY\` forbids.`;

const CLOSING = `## Settings that an earlier release ignored

An upgrade never puts a setting into effect by itself. If an earlier release stored a setting but ignored it, such as \`shutdown-lock=true\`, the setting stays dormant after the upgrade, and \`systole status\` names it.
To activate it, set it again with \`systole property set\`. Changing its value activates it too, but applying an unchanged configuration does not.`;

const INERT_VALUES = [INERT_PROPERTIES, INERT_RESOURCE_META, INERT_OPERATION_META].flatMap(({ values }) => values);

function section(
  [title, text]: readonly [title: string, text: string],
  kinds: Readonly<Record<string, ValueKind>>,
  words: Readonly<Record<string, OptionDescription>>,
): string {
  const all = Object.entries(words);
  const inert = INERT_VALUES.filter((setting) => Object.hasOwn(kinds, setting.replace(/=.*/, "")));
  const rows = all.flatMap(([name, { text: meaning, without }]) => {
    if (meaning === undefined) return [];
    const allowed = (kinds[name]?.wanted ?? "").replace(/, such as .*/, "").replace(/: a whole number.*/, "");
    return [`| \`${name}\` | ${allowed} | ${without === undefined ? "none" : `\`${without}\``} | ${meaning} |`];
  });
  const others = all.flatMap(([name, { same }]) => (same === undefined ? [] : [`\`${name}\` is \`${same}\``]));
  const ignored = all.flatMap(([name, one]) => ((one.text ?? one.same) === undefined ? [`\`${name}\``] : []));
  return [
    `## ${title}`,
    text,
    ["| option | values | default | meaning |", "|---|---|---|---|", ...rows].join("\n"),
    ...(others.length === 0 ? [] : [`Aliases: ${others.join(", ")}.`]),
    ...(ignored.length === 0 ? [] : [`Accepted, but without effect: ${ignored.join(", ")}.`]),
    ...(inert.length === 0
      ? []
      : [`The same as the default, and so without effect: ${inert.map((setting) => `\`${setting}\``).join(", ")}.`]),
  ].join("\n\n");
}

/** The expected content of the page. */
export function optionsPage(): string {
  const sections = [
    section(["Cluster", "Set them with `systole property set NAME VALUE`."], CLUSTER_PROPERTIES, PROPERTY_DESCRIPTIONS),
    section(
      [
        "Resources",
        "Set them with `systole resource update ID --meta NAME=VALUE`, or for all resources with `systole defaults set NAME VALUE`.",
      ],
      RESOURCE_META,
      RESOURCE_META_DESCRIPTIONS,
    ),
    section(
      [
        "Operations",
        'Set them with `systole resource update ID --op "OPERATION NAME=VALUE"`, or for all operations with `systole defaults set NAME VALUE --operations`.',
      ],
      OPERATION_META,
      OPERATION_META_DESCRIPTIONS,
    ),
  ];
  return `${[OPENING, ...sections, CLOSING].join("\n\n")}\n`;
}

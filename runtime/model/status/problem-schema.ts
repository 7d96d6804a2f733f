// Schema of a problem of the cluster, with its cause and its fix. runtime/advice/table.ts creates them.

import type { Static } from "typebox";
import * as Type from "typebox";

const optionalText = (description: string) => Type.Optional(Type.String({ description }));
const flag = (description: string) => Type.Optional(Type.Literal(true, { description }));

/** The area of a finding of `doctor`. */
export const TopicSchema = Type.Enum(["clock", "links", "limits", "names", "space", "version", "watchdog", "cluster"]);

export const ProblemSchema = Type.Object({
  code: Type.String({ description: "Such as link-lost. A later release may add codes." }),
  subject: optionalText('What it is about, such as "web on n2". Absent for the cluster as a whole.'),
  level: Type.Union([Type.Literal(0), Type.Literal(1), Type.Literal(2)], {
    description: "The exit code that it gives `status --check`: 1 is a warning, 2 is critical. A status has none of 0.",
  }),
  title: Type.String(),
  message: optionalText("The wording in one line, if that is not composed of the other members."),
  isBenign: flag("The problem is intended, past or about to pass, so `doctor` only notes it."),
  blocks: Type.Optional(Type.Immutable(Type.Array(Type.String(), { description: "Such as upgrade, patch or drill." }))),
  topic: Type.Optional(TopicSchema),
  cause: optionalText("Absent if the status does not tell."),
  epochMs: Type.Optional(Type.Number({ description: "When the cause occurred." })),
  fix: Type.Optional(Type.String()),
  command: optionalText("The first step of the fix. It never fences a node, confirms a fence or accepts a loss."),
  node: Type.Optional(Type.String()),
  resource: Type.Optional(Type.String()),
  needsCleanup: flag("The fix ends with a cleanup of `resource`."),
});
export type Problem = Static<typeof ProblemSchema>;

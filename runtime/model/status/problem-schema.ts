// Schema of a problem of the cluster, with its cause and its fix. table.ts creates them.

import type { Static } from "typebox";
import * as Type from "typebox";

const optionalText = (description: string) => Type.Optional(Type.String({ description }));
const flag = (description: string) => Type.Optional(Type.Literal(true, { description }));

export const ProblemSchema = Type.Object({
  code: Type.String({ description: "Such as link-lost. A later release may add codes." }),
  level: Type.Union([Type.Literal(1), Type.Literal(2)], { description: "1 is a warning, 2 is critical." }),
  title: Type.String(),
  message: optionalText("The wording in one line, if that is not composed of the other members."),
  isBenign: flag("The problem is intended, past or about to pass, so `doctor` only notes it."),
  topic: Type.Optional(Type.Enum(["space", "clock"], { description: "The check of `doctor` that finds it, too." })),
  cause: optionalText("Absent if the status does not tell."),
  epochMs: Type.Optional(Type.Number({ description: "When the cause occurred." })),
  fix: Type.Optional(Type.String()),
  command: optionalText("The first step of the fix. It never fences a node, confirms a fence or accepts a loss."),
  node: Type.Optional(Type.String()),
  resource: Type.Optional(Type.String()),
  needsCleanup: flag("The fix ends with a cleanup of `resource`."),
});
export type Problem = Static<typeof ProblemSchema>;

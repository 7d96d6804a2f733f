// The schema of the verdict on one conformance rule, as the processes that check a plugin send it.

import type { Static } from "typebox";
import * as Type from "typebox";

const Rule = { rule: Type.String() };
export const Verdict = Type.Union([
  Type.Object({ ...Rule, is: Type.Literal("kept") }),
  Type.Object({ ...Rule, is: Type.Literal("unchecked"), because: Type.String() }),
  Type.Object({
    ...Rule,
    is: Type.Literal("broken"),
    finding: Type.Object({
      ...Rule,
      law: Type.String(),
      why: Type.String(),
      seen: Type.String(),
      at: Type.Optional(Type.String()),
    }),
  }),
]);
export type Verdict = Static<typeof Verdict>;

// The result of `systole alert test` for one recipient.

import * as Type from "typebox";

export const alertTestResultSchema = Type.Object(
  {
    id: Type.String(),
    path: Type.String(),
    recipient: Type.Optional(Type.String()),
    problem: Type.Optional(Type.String()),
  },
  { additionalProperties: false },
);
export type AlertTestResult = Type.Static<typeof alertTestResultSchema>;

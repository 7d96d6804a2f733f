// The result of `systole alert test` for one recipient.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";

export const alertTestResultSchema = closed({
  id: Type.String(),
  path: Type.String(),
  recipient: Type.Optional(Type.String()),
  problem: Type.Optional(Type.String()),
});
export type AlertTestResult = Type.Static<typeof alertTestResultSchema>;

// Schema of the files that a node contributes to `systole report`.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import type { Infer } from "../../services/wire/fields.ts";

const reportFileSchema = closed({
  /** Relative to the node's directory in the report, such as `log.txt`. The pattern prevents path traversal. */
  name: Type.String({ pattern: "^([A-Za-z0-9][A-Za-z0-9_-]{0,63}/)?[A-Za-z0-9][A-Za-z0-9._-]{0,63}$" }),
  /** Redacted. */
  text: Type.String({ maxLength: 16_777_216 }),
});
export type NodeReportFile = Infer<typeof reportFileSchema>;

export const nodeReportSchema = Type.Array(reportFileSchema, { maxItems: 64 });

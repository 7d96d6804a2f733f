// Schemas of a temporary log level: the request for one, and the levels of a node.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { MAX_LOG_LIFETIME_MS } from "../../os/log-levels.ts";
import { count } from "../../services/wire/fields.ts";

const level = Type.Enum(["debug", "info", "warn", "error"]);

/** Without `level`, the node returns to its configured level. */
export const levelChangeSchema = closed({
  level: Type.Optional(level),
  lifetimeMs: Type.Integer({ minimum: 1, maximum: MAX_LOG_LIFETIME_MS }),
});

/** `remainingMs`: until the node returns to `configured`. Absent without a temporary level. */
export const logLevelsSchema = closed({ level, configured: level, remainingMs: Type.Optional(count) });

// Handlers for all control methods, generated from their table.

import type { TSchema } from "typebox";
import { Create } from "typebox/value";
import type { ApiHandlers } from "../../../runtime/api/server.ts";
import { API } from "../../../runtime/protocol/control/schema.ts";

/** A method without an override answers with the smallest value of its result's schema. */
export function stubHandlers(overrides: Partial<ApiHandlers>): ApiHandlers {
  const stubs = Object.entries(API).map(([method, { result }]) => [method, (): unknown => Create<TSchema>(result)]);
  return { ...Object.fromEntries(stubs), ...overrides };
}

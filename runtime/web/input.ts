// Validates the bodies of requests.

import type { Static, TSchema } from "typebox";
import { Check, Errors } from "typebox/value";
import { SystoleError } from "../os/errors.ts";

/** @throws SystoleError `usage`, which names the member but never quotes its value: it may be a password */
export function checkedInput<Schema extends TSchema>(schema: Schema, input: unknown): Static<Schema> {
  if (Check(schema, input)) return input;
  const [first] = Errors(schema, input);
  throw new SystoleError("usage", `The request is invalid: ${first?.instancePath || "its body"} ${first?.message}.`);
}

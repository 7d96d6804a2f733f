// Names the errors of file systems that libuv does not know.

import { constants } from "node:os";
import { systemCode } from "../errors.ts";

/** By libuv's number. Linux: errno.h. */
const NAMES: ReadonlyMap<unknown, string> = new Map([
  [-constants.errno.ESTALE, "ESTALE"],
  [-constants.errno.EDQUOT, "EDQUOT"],
  [-117, "EUCLEAN"],
]);

export function errorName(error: unknown): string {
  return NAMES.get(Reflect.get(Object(error), "errno")) ?? systemCode(error);
}

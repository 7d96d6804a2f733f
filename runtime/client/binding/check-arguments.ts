// Checks the arguments of library calls at run time. In plain JavaScript a wrong one would widen or change the
// operation.

import { IsOptional, type TSchema } from "typebox";
import { Errors } from "typebox/schema";
import { SystoleError } from "../../os/errors.ts";
import { Change } from "../change/change.ts";
import type { ApplyOptions } from "../change/types.ts";
import type { Session } from "../session.ts";
import * as argumentSchemas from "./argument-schemas.ts";
import type { Binder, Usage } from "./binder.ts";

export function createBinder(session: Session): Binder {
  return {
    ...argumentSchemas,
    bind: (operation) => operation.bind(null, session),
    checked: (operation, usage, ...schemas) => withChecks(operation.bind(null, session), usage, schemas),
  };
}

/** Makes `apply` throw `usage` for wrong options. */
export function checkApplyOptions(target: { apply(options?: ApplyOptions): unknown }): void {
  const schema = argumentSchemas.options(argumentSchemas.applying);
  const usage: Usage<[ApplyOptions], [typeof schema]> = "apply(options)";
  target.apply = withChecks(target.apply.bind(target), usage, [schema]);
}

function withChecks<Method extends (...args: never) => unknown>(
  method: Method,
  usage: string,
  schemas: readonly TSchema[],
): Method {
  const call = (args: unknown[]): unknown => {
    validate(usage, schemas, args);
    const result: unknown = Reflect.apply(method, undefined, args);
    return result instanceof Promise ? result.then(checkChange) : checkChange(result);
  };

  // An asynchronous method rejects instead of throwing.
  const isAsync = Reflect.get(method, Symbol.toStringTag) === "AsyncFunction";
  const invoke = isAsync ? async (args: unknown[]) => call(args) : call;
  return new Proxy(method, { apply: (_method, _this, args) => invoke(args) });
}

/** If an operation returns a `Change`, adds the check of options to its `apply`. */
function checkChange(result: unknown): unknown {
  if (result instanceof Change) checkApplyOptions(result);
  return result;
}

function validate(usage: string, schemas: readonly TSchema[], args: readonly unknown[]): void {
  const names = usage.slice(usage.indexOf("(") + 1, -1).split(", ");
  const fail = (problem: string) => new SystoleError("usage", `${usage}: ${problem}. Nothing was changed.`);
  if (args.length > schemas.length) throw fail("there are too many arguments");
  for (const [index, schema] of schemas.entries()) {
    if (args[index] === undefined && IsOptional(schema)) continue;
    if (index >= args.length) throw fail(`${names[index]} is missing`);

    const [isValid, errors] = Errors(schema, args[index]);
    if (isValid) continue;
    // Of the alternatives of a union, the one that matched furthest has the most specific error.
    const [error] = errors.toSorted((a, b) => b.instancePath.split("/").length - a.instancePath.split("/").length);

    // An unknown member fails the schema `false` of `additionalProperties`, which has the keyword "boolean".
    const problem = error?.keyword === "boolean" ? "is unknown" : error?.message;
    throw fail(`${names[index]}${error?.instancePath.replaceAll("/", ".")} ${problem}`);
  }
}

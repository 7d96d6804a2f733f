// Defines and parses --op, --add-op and --remove-op.

import type { Command } from "commander";
import { usage } from "../client/errors.ts";
import { type OperationSpec, readOperations } from "../model/edits/operation-syntax.ts";

export interface OperationFlags {
  readonly op?: readonly string[];
  readonly addOp?: readonly string[];
  readonly removeOp?: readonly string[];
}

export function withOperations(command: Command): Command {
  return command.option(
    "--op <operation...>",
    'set options of an operation: "monitor interval=10s timeout=30s on-fail=restart"; repeatable',
  );
}

export function withOperationChanges(command: Command): Command {
  return withOperations(command)
    .option("--add-op <operation...>", 'add a further monitor: "monitor interval=5min OCF_CHECK_LEVEL=10"')
    .option(
      "--remove-op <operation...>",
      'remove operations, by name and also by interval or role: "monitor interval=5min"',
    );
}

export function operationSpecs(texts: readonly string[] = []): OperationSpec[] {
  const specs = readOperations(texts);
  if ("refused" in specs) throw usage(specs.refused);
  return specs;
}

// Gives each operation that changes a service a control group and a token, a unique string that its descendants inherit
// (tokens.ts). Its programs share both, so that they can be found after a crash of the node (running-programs.ts).
//
// A file in the registry of marks.ts, NODE.operation.TOKEN, says that the operation is unfinished. It lies outside the
// group, because systemd removes empty groups when it restarts the unit.

import { randomUUID } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { succeeds } from "../best-effort.ts";
import { createGroup, releaseGroup } from "./control-groups.ts";
import { isDisclaimed, nodeNumber, registryDirectory } from "./marks.ts";

export interface Tracking {
  readonly token: string;
  /** Undefined if the node uses no control groups. */
  readonly group: string | undefined;
}

/** The running operation of each resource. Its tracking is created when it starts its first program. */
const operations = new Map<string, { tracking?: Tracking }>();

export function operationGroupName(token: string): string {
  return `operation-${token}`;
}

function recordOf(token: string): string {
  return join(registryDirectory(), `${nodeNumber()}.operation.${token}`);
}

/** Runs an operation. What it leaves running stays in its group, which no later operation uses. */
export async function asOperation<Result>(resource: string, run: () => Promise<Result>): Promise<Result> {
  // Only a node looks for the programs of an interrupted operation.
  if (isDisclaimed()) return await run();

  const operation: { tracking?: Tracking } = {};
  operations.set(resource, operation);
  try {
    return await run();
  } finally {
    // After a timeout, the next operation may have begun.
    if (operations.get(resource) === operation) operations.delete(resource);
    if (operation.tracking !== undefined) finish(operation.tracking);
  }
}

function begin(): Tracking {
  const token = randomUUID();
  if (nodeNumber() !== undefined) succeeds(() => writeFileSync(recordOf(token), "", { flag: "wx", mode: 0o600 }));
  return { token, group: createGroup(operationGroupName(token)) };
}

function finish({ token, group }: Tracking): void {
  succeeds(() => rmSync(recordOf(token)));
  if (group !== undefined) releaseGroup(group);
}

/** Undefined outside an operation. */
export function operationTracking(resource: string): Tracking | undefined {
  const operation = operations.get(resource);
  if (operation !== undefined) operation.tracking ??= begin();
  return operation?.tracking;
}

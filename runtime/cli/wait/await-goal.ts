// Forwards to client/ until the remaining commands import from there.

import type { Connection } from "../../client/connection.ts";
import { awaitGoal as wait } from "../../client/wait/await-goal.ts";
import type { Goal } from "../../client/wait/goal.ts";
import type { CliIo } from "../io.ts";
import { applyOptions } from "../run-change.ts";
import type { Change, SessionOptions } from "../session.ts";

export function awaitGoal(io: CliIo, options: SessionOptions, client: Connection, change: Change, goal: Goal) {
  return wait(client, { before: change.before, after: change.changed }, goal, applyOptions(io, options));
}

// Runs an installed fence agent against a mock, as a black box.

import assert from "node:assert/strict";
import { attempt, type Command } from "../lab/command.ts";

/** The agent must read and switch the machine whose power `actual` gives. */
export async function checkAgent([name, ...options]: Command, actual: () => unknown, env: object = {}): Promise<void> {
  const run = async (action: string, code: number): Promise<void> => {
    const command = [`/usr/sbin/${name}`, ...options, "--disable-timeout=true", `--action=${action}`];
    const result = await attempt(command, { env: { PATH: process.env["PATH"], ...env } });
    assert.equal(result.code, code, `${name} ${action}: ${result.out}${result.err}`);
  };

  await run("off", 0);
  assert.equal(actual(), "off");
  await run("status", 2);
  await run("on", 0);
  assert.equal(actual(), "on");
}

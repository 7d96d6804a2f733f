// The agent calls of a node that has only built-in classes.

import assert from "node:assert/strict";
import { AgentCalls } from "../../../../runtime/plugin-host/calls/agents.ts";
import type { InstanceDeps } from "../../../../runtime/plugin-host/calls/instance.ts";
import { type AgentClass, ScriptAgents } from "../../../../runtime/plugin-host/classes/script-agents.ts";
import { openInstanceDeps } from "../../../../runtime/plugin-host/host.ts";

export function scriptCalls(
  classes: Readonly<Record<string, AgentClass>>,
  directory: string,
  listeners: Partial<Pick<InstanceDeps, "log" | "onEvent" | "onReport">> = {},
): AgentCalls {
  const ignore = (): void => undefined;
  const options = { nodeName: "n1", childEnvironment: {}, log: ignore, onEvent: ignore, onAttribute: ignore };
  const opened = openInstanceDeps(options, directory);
  opened.daemons.close();

  const deps = { ...opened.deps, ...listeners };
  return new AgentCalls({ load: () => assert.fail("no plugin is loaded") }, deps, new ScriptAgents(classes, deps));
}

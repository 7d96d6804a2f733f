// Refuses a member that requires a sandbox and has none, before that can cost it a service or get it fenced.

import { SystoleError } from "../../os/errors.ts";
import { findDeno, recordedResources } from "../../plugin-host/mod.ts";
import { isNative } from "../../services/executor/ocf.ts";
import type { NodeConfig } from "./config.ts";

type Settings = Pick<NodeConfig, "sandbox" | "file" | "stateDirectory">;

function lacksSandbox({ sandbox }: Settings): boolean {
  return sandbox.requireSandbox && findDeno() === undefined;
}

function refusal({ file }: Settings, consequence: string): SystoleError {
  const fix = `Install Systole with its optional package deno. To run plugins with all rights of the node instead, set "sandbox": { "requireSandbox": false } in ${file}.`;
  return new SystoleError(
    "plugin-sandbox",
    `Deno is missing, so there is no sandbox for plugins. ${consequence} ${fix}`,
  );
}

/** @throws SystoleError `plugin-sandbox` */
export function checkSandbox(config: Settings): void {
  if (lacksSandbox(config))
    throw refusal(config, "The node would run no agent, fence device, alert or arbiter that is a plugin.");
}

/**
 * The check at startup. A member that cannot stop its services would be fenced at its next shutdown. While it stays
 * offline, they are left running.
 * @throws SystoleError `plugin-sandbox`
 */
export function refuseUnstoppableServices(config: Settings): void {
  const ids = lacksSandbox(config)
    ? recordedResources(config.stateDirectory)
        .filter(isNative)
        .map(({ id }) => id)
    : [];
  if (ids.length > 0)
    throw refusal(config, `The node does not start, because it could not monitor or stop ${ids.join(", ")}.`);
}

// Empty machines for tests of the commands that set a cluster up.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { findProcesses, signalProcess } from "../../runtime/os/processes/find.ts";
import { type CommandResult, PROGRAM } from "../lab/cluster.ts";
import { attempt } from "../lab/command.ts";
import { LINKS, Network } from "../lab/network.ts";
import { systole } from "../unit/cli/fake-node.ts";

const MARKER = "SYSTOLE_POWER_DOMAIN";
/** Not part of the setup, and partly polled: they run in this process, which is cheaper. */
const IN_PROCESS = ["status", "property", "defaults", "maintenance", "events"];

/** Machines that share only a file system. `nodeOf` names the node whose fence switches a machine off. */
export function machines(t: TestContext, count: number, nodeOf = (id: number) => `n${id}`) {
  const directory = mkdtempSync(join(tmpdir(), "systole-setup-"));
  const networks = new Network(count);
  const folder = (id: number) => join(directory, `n${id}`);
  const powerDomain = (node: string) => join(directory, node);

  const cutPower = async (id: number): Promise<void> => {
    const fed = () => findProcesses({ marker: `${MARKER}=${powerDomain(nodeOf(id))}` });
    for (let left = await fed(); left.length > 0; left = await fed())
      for (const identity of left) signalProcess(identity, "SIGKILL");
  };
  t.after(async () => {
    for (let id = 1; id <= count; id += 1) await cutPower(id);
    networks.remove();
    rmSync(directory, { recursive: true, force: true });
  });

  const envOf = (id: number) => ({
    ...process.env,
    [MARKER]: powerDomain(nodeOf(id)),
    SYSTOLE_SOCKET: join(folder(id), "control.sock"),
  });
  const background = (id: number, ...args: readonly string[]): void => {
    const [command, ...rest] = networks.enter(id);
    spawn(command, [...rest, process.execPath, PROGRAM, ...args], { env: envOf(id), stdio: "ignore" }).unref();
  };
  const run = async (id: number, ...args: readonly string[]): Promise<CommandResult> => {
    const env = envOf(id);
    if (IN_PROCESS.includes(args[0] ?? ""))
      return await systole(args, { env: { SYSTOLE_SOCKET: env.SYSTOLE_SOCKET }, columns: 240 });

    return await attempt([...networks.enter(id), process.execPath, PROGRAM, ...args], { env });
  };
  const does = async (id: number, ...args: readonly string[]): Promise<string> => {
    const { code, out, err } = await run(id, ...args);
    assert.equal(code, 0, `systole ${args.join(" ")}: ${out}${err}`);
    return out;
  };

  const addresses = (id: number) => LINKS.flatMap((network) => ["--address", `${network}${id}`]);
  const place = (id: number) => ["--dir", folder(id), "--node", `n${id}`];
  return { run, does, background, addresses, place, folder, networks, cutPower, powerDomain };
}

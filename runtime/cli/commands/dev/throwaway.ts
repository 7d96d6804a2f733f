// Starts and ends the throwaway cluster of `systole dev`, which throwaway-main.ts keeps.

import { fork } from "node:child_process";
import { once } from "node:events";
import { SystoleError } from "../../../os/errors.ts";
import { releaseFile } from "../../../plugin-host/release.ts";
import type { CliIo } from "../../io.ts";

/** The one message of throwaway-main.ts. */
export type Startup = { readonly socket: string } | { readonly problem: string };

/** Resolves when `work` has ended and nothing of the cluster is left. */
export async function withThrowawayCluster(io: CliIo, work: (socket: string) => Promise<void>): Promise<void> {
  // In a session of its own, so that it outlives a closed terminal long enough to clean up.
  const keeper = fork(releaseFile("dist/dev-cluster.mjs", "dev-cluster.mjs"), {
    detached: true,
    execArgv: [],
    stdio: ["ignore", "ignore", "ignore", "ipc"],
  });
  const exited = once(keeper, "exit");

  try {
    const startup = await new Promise<Startup>((resolve) => {
      keeper.once("message", (message: Startup) => resolve(message));
      keeper.once("disconnect", () => resolve({ problem: "Its process has exited." }));
    });
    if ("problem" in startup)
      throw new SystoleError("not-running", `The throwaway cluster did not start. ${startup.problem}`);

    try {
      await work(startup.socket);
    } finally {
      io.err("Stopping the throwaway cluster and its resources.\n");
    }
  } finally {
    if (keeper.connected) keeper.disconnect();
    const [code] = await exited;
    if (code !== 0)
      io.err("Its node did not stop cleanly, so its resources may have left something on this machine.\n");
  }
}

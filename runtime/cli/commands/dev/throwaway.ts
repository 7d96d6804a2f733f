// Starts and ends the temporary ("throwaway") cluster of `systole dev`. The cluster runs under a helper process,
// throwaway-main.ts.

import { fork } from "node:child_process";
import { once } from "node:events";
import { SystoleError } from "../../../os/errors.ts";
import { releaseFile } from "../../../plugin-host/release.ts";
import type { CliIo } from "../../io.ts";

/** The only message that throwaway-main.ts sends: the node's socket, or why the node did not start. */
export type Startup = { readonly socket: string } | { readonly problem: string };

/** Resolves when `work` has ended and nothing of the cluster is left. */
export async function withThrowawayCluster(io: CliIo, work: (socket: string) => Promise<void>): Promise<void> {
  // The helper runs in its own session, so that it outlives a closed terminal long enough to clean up.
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

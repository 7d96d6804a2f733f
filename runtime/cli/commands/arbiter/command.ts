// Defines `systole arbiter`, the tie-breaker for clusters that can split into equal partitions.

import { verb } from "../../options.ts";
import type { ArbiterFlags } from "./handlers.ts";

export const arbiterCommand = verb("arbiter", "run an arbiter, which breaks ties between partitions", [
  "systole arbiter --listen 192.0.2.9:7800 --dir /var/lib/systole-arbiter --cert arbiter.pem --key arbiter.key",
])
  .requiredOption("--listen <address:port>", "where to listen")
  .requiredOption("--dir <path>", "directory for the registers; it must survive a power loss")
  .option("--token-file <file>", "file with the token that nodes must send; by default a new one in the directory")
  .option("--cert <file>", "certificate in PEM; required on any address but loopback")
  .option("--key <file>", "its key in PEM")
  .action(async (io, options: ArbiterFlags) => {
    const { runArbiter } = await import("./handlers.ts");
    io.exit(await runArbiter(io, options));
  });

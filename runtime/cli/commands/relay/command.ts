// Defines `systole relay`, which `--host` runs on the other machine.

import { localVerb } from "../../options.ts";
import { type SessionOptions, socketPath } from "../../session.ts";

export const relayCommand = localVerb("relay", "connect standard input and output to the node; --host runs it", [
  "systole relay",
]).action(async (io, flags: SessionOptions) => {
  const { relay } = await import("../../../client/ssh/relay.ts");
  await relay(socketPath(io, flags), process.stdin, process.stdout);
});

// The file helper's program: makes a node's calls on foreign file systems, and hangs in its place. It decides nothing.
// Arguments: the protocol, and the node's pid.

import { readlinkSync } from "node:fs";
import { errorText, systemCode } from "../errors.ts";
import { callHere } from "./calls.ts";
import { type FileRequest, type FromHelper, PROTOCOL } from "./helper-protocol.ts";

const [protocol, nodePid] = process.argv.slice(2);

function send(message: FromHelper): void {
  process.send?.(message);
}

if (protocol !== PROTOCOL) process.exit(1);
// Throws where the node's descriptors are hidden. The node then makes the calls itself.
readlinkSync(`/proc/${nodePid}/fd/0`);
process.title = "systole-files";

// An ordinary exit would wait for the calls that hang.
for (const event of ["disconnect", "error"]) process.on(event, () => process.kill(process.pid, "SIGKILL"));

process.on("message", ({ id, name, args }: FileRequest) => {
  callHere(name, args).then(
    (result) => send({ id, outcome: { result } }),
    (error: unknown) => send({ id, outcome: { code: systemCode(error), message: errorText(error) } }),
  );
});
send("ready");

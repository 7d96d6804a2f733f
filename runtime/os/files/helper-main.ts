// The file helper's program: makes a node's calls on foreign file systems, and hangs in its place. It decides nothing.
// Arguments: the protocol, and the node's pid.

import { readlinkSync } from "node:fs";
import { Socket } from "node:net";
import { errorText, systemCode } from "../errors.ts";
import { CHANNEL_DESCRIPTOR, openChannel } from "../processes/helper-channel.ts";
import { callHere } from "./calls.ts";
import { type FileRequest, type FromHelper, PROTOCOL } from "./helper-protocol.ts";

const [protocol, nodePid] = process.argv.slice(2);

if (protocol !== PROTOCOL) process.exit(1);
// Throws where the node's descriptors are hidden. The node then makes the calls itself.
readlinkSync(`/proc/${nodePid}/fd/0`);
process.title = "systole-files";

const channel = new Socket({ fd: CHANNEL_DESCRIPTOR });
// An ordinary exit would wait for the calls that hang.
channel.on("close", () => process.kill(process.pid, "SIGKILL"));

const send = openChannel<FileRequest, FromHelper>(channel, ({ id, name, args }) => {
  callHere(name, args).then(
    (result) => send({ id, outcome: { result } }),
    (error: unknown) => send({ id, outcome: { code: systemCode(error), message: errorText(error) } }),
  );
});
send("ready");

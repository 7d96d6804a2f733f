// The program of the file helper: a process that makes a node's calls on file systems that may hang, so that the node
// itself never blocks. It decides nothing.
//
// Arguments: the protocol, and either the node's pid, or FOR_SERVICES and optionally a user's name, uid and gid.

import { readlinkSync } from "node:fs";
import { Socket } from "node:net";
import { errorText } from "../errors.ts";
import { useNativeModule } from "../native-module.ts";
import { CHANNEL_DESCRIPTOR, openChannel } from "../processes/helper-channel.ts";
import { callHere } from "./calls.ts";
import { errorName } from "./error-names.ts";
import { type FileRequest, FOR_SERVICES, type FromHelper, NATIVE_VARIABLE, PROTOCOL } from "./helper-protocol.ts";
import { fileSystemCalls } from "./native-calls.ts";

declare global {
  namespace NodeJS {
    interface Process {
      /** Node.js has it on POSIX systems, but its types omit it. */
      initgroups?(user: string, extraGroup: number): void;
    }
  }
}

const [protocol, nodePid, user, uid, gid] = process.argv.slice(2);

if (protocol !== PROTOCOL) process.exit(1);
// Throws where the node's descriptors are hidden. The node then makes the calls itself.
if (nodePid !== FOR_SERVICES) readlinkSync(`/proc/${nodePid}/fd/0`);
process.title = "systole-files";

const inherited = process.env[NATIVE_VARIABLE];
if (inherited !== undefined) useNativeModule(Number(inherited));
// Load the native calls before changing the user, who may be unable to read the installation.
if (nodePid === FOR_SERVICES) fileSystemCalls();
if (user !== undefined) {
  process.initgroups?.(user, Number(gid));
  process.setgid?.(Number(gid));
  process.setuid?.(Number(uid));
  if (process.getuid?.() !== Number(uid)) process.exit(1);
}

const channel = new Socket({ fd: CHANNEL_DESCRIPTOR });
// An ordinary exit would wait for the calls that hang.
channel.on("close", () => process.kill(process.pid, "SIGKILL"));

const send = openChannel<FileRequest, FromHelper>(channel, ({ id, name, args }) => {
  callHere(name, args).then(
    (result) => send({ id, outcome: { result } }),
    (error: unknown) => send({ id, outcome: { code: errorName(error), message: errorText(error) } }),
  );
});
send("ready");

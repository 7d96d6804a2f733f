// Sends a call of one of Pacemaker's tools, such as crm_attribute, to the node's control socket, and prints the result.
// `quick` asks the node to run the call only if it needs no process. If the node cannot be reached or declines, the
// full `program` runs instead.
//
// tool.sh starts this in place of ask.pl where Perl is missing. It imports little from the project, because every
// module would slow down each monitor.

import { spawnSync } from "node:child_process";
import { connect } from "node:net";
import { processOutput } from "../../os/terminal.ts";

const [program = "", tool = "", ...args] = process.argv.slice(2);
const path = process.env["SYSTOLE_SOCKET"] || "/run/systole/control.sock";
const resource = process.env["OCF_RESOURCE_INSTANCE"];
const toHex = (text: string): string => Buffer.from(text, "utf8").toString("hex");

/** Exits with 102, Pacemaker's code for a lost connection. */
function fail(text: string): never {
  processOutput.err(`${tool}: ${text}\n`);
  process.exit(102);
}

function runProgram(): never {
  process.exit(spawnSync(process.execPath, [program, tool, ...args], { stdio: "inherit" }).status ?? 1);
}

const node = connect({ path });
node.once("error", runProgram);
node.on("connect", () => node.off("error", runProgram).on("error", ({ message }) => fail(message)));
node.on("end", () => fail("The Systole node closed the connection without a response."));
const params = {
  quick: true,
  name: tool,
  words: args.map(toHex),
  ...(resource ? { resource: toHex(resource) } : {}),
};
node.write(`${JSON.stringify({ id: 1, method: "cluster-tool", params })}\n`);

let received = "";
node.setEncoding("utf8").on("data", (text: string) => {
  received += text;
  const lines = received.split("\n");
  received = lines.pop() ?? "";
  for (const line of lines) {
    if (line.startsWith('{"push"')) continue;
    // The last two codes: a read-only user, and a node of an older release.
    if (/"error":\{"code":"(needs-process|not-allowed|request-invalid)"/.test(line)) runProgram();
    const refusal = /"error":.*"message":"(.*)"/.exec(line)?.[1];
    if (refusal !== undefined) fail(`The Systole node refused the request: ${refusal}`);
    const [, code] = /"code":(\d+)/.exec(line) ?? [];
    const [, out] = /"out":"([0-9a-f]*)"/.exec(line) ?? [];
    const [, err] = /"err":"([0-9a-f]*)"/.exec(line) ?? [];
    if (code === undefined || out === undefined || err === undefined) continue;

    node.removeAllListeners().destroy();
    process.exitCode = Number(code);
    processOutput.data(Buffer.from(out, "hex").toString());
    processOutput.err(Buffer.from(err, "hex").toString());
    return;
  }
});

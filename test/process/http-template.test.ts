// The agent of the template `http` in the sandbox, against a real server: what a fake world cannot show.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, type TestContext, test } from "node:test";
import { ROOT } from "../docs/pages.ts";
import { PROGRAM } from "../lab/cluster.ts";

const AGENT = join(ROOT, "templates/resource-agent-http/example-address.ts");
/** The agent reserves a tenth of this timeout to give its answer. */
const MONITOR_TIMEOUT = "10s";

const directory = mkdtempSync(join(tmpdir(), "systole-http-template-"));
after(() => rmSync(directory, { recursive: true, force: true }));

/** Serves the API, and returns a function that runs `systole agent run` against it. */
async function withApi(context: TestContext, listener: RequestListener) {
  const server = createServer(listener).listen(0, "127.0.0.1");
  context.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const address = server.address();
  assert.ok(typeof address === "object" && address !== null);

  const parameters = [`url=http://127.0.0.1:${address.port}`, "address=192.0.2.10", "token=a-secret"];
  const common = ["--state", join(directory, `${address.port}`), "--params", ...parameters];
  return (verb: string, ...options: readonly string[]) =>
    new Promise<string>((resolve) => {
      execFile(process.execPath, [PROGRAM, "agent", "run", verb, AGENT, ...options, ...common], (_, stdout, stderr) =>
        resolve(`${stdout}${stderr}`),
      );
    });
}

test("a start takes the address from another node, whose stop leaves it there", async (context) => {
  let assignment = '{"server":"n1"}';
  const run = await withApi(context, async (request, response) => {
    if (request.headers.authorization !== "Bearer a-secret") return void response.writeHead(401).end();
    if (request.method === "PUT") assignment = await text(request);
    response.end(assignment);
  });

  assert.match(await run("start", "--node", "n2"), /^start: ok/m);
  assert.match(await run("stop", "--node", "n1"), /^stop: ok/m);
  assert.deepEqual(JSON.parse(assignment), { server: "n2" });
});

test("a monitor answers in time that it cannot tell, if the API stalls", async (context) => {
  const stalls: RequestListener[] = [() => {}, (_, response) => response.write("{")];
  const outputs = await Promise.all(
    stalls.map(async (stall) => (await withApi(context, stall))("monitor", "--timeout", MONITOR_TIMEOUT)),
  );

  for (const output of outputs) assert.match(output, /no usable answer: TimeoutError/);
});

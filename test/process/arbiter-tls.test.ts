// `systole arbiter` needs a certificate on any address but loopback, unless it has a vote already.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { RegisterStore } from "../../runtime/standalone/arbiter/register-store.ts";
import { PROGRAM } from "../lab/cluster.ts";
import { attempt } from "../lab/command.ts";

test("only an arbiter with a register gets as far as listening without a certificate", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-arbiter-"));
  t.after(() => rmSync(directory, { recursive: true }));
  // No machine has this address, so an arbiter that is not refused fails to listen.
  const flags = ["--listen", "192.0.2.9:7800", "--dir", directory, "--json"];
  const code = async () => JSON.parse((await attempt([process.execPath, PROGRAM, "arbiter", ...flags])).out).error.code;

  assert.equal(await code(), "tls-required");
  await new RegisterStore(directory).replace("shop", "{}", "nothing");
  assert.equal(await code(), "address-missing");
});

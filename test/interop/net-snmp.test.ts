// Tests the npm library net-snmp in the sandbox against a real snmpd. It needs node:dgram, and ciphers that Deno lacks.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";
import { sandboxed, scratchDirectory } from "../process/standard/sandboxed.ts";
import { copyPackage } from "./library-agents.ts";

const SETTINGS = `rwcommunity private 127.0.0.1
createUser aes SHA-256 auth-secret AES privacy-secret
createUser des MD5 auth-secret DES privacy-secret
rwuser aes priv
rwuser des priv
`;

/** The code for the sandbox. Its step `move` opens the session `key`, sets sysLocation to `path`, and reads it back. */
const SOURCE = `import { promisify } from "node:util";
import snmp from "net-snmp";
const LOCATION = "1.3.6.1.2.1.1.6.0";
const user = (name, authProtocol, privProtocol, authKey = "auth-secret") =>
  snmp.createV3Session("localhost", { name, level: snmp.SecurityLevel.authPriv, authProtocol, authKey, privProtocol, privKey: "privacy-secret" });
const SESSIONS = {
  "2c": () => snmp.createSession("127.0.0.1", "private", { version: snmp.Version2c }),
  aes: () => user("aes", snmp.AuthProtocols.sha256, snmp.PrivProtocols.aes),
  des: () => user("des", snmp.AuthProtocols.md5, snmp.PrivProtocols.des),
  wrong: () => user("aes", snmp.AuthProtocols.sha256, snmp.PrivProtocols.aes, "wrong-secret"),
  denied: () => snmp.createSession("127.0.0.2", "private"),
};
const steps = {
  async move({ params }) {
    const session = SESSIONS[params.key]();
    try {
      await promisify(session.set).call(session, [{ oid: LOCATION, type: snmp.ObjectType.OctetString, value: params.path }]);
      const [{ value }] = await promisify(session.get).call(session, [LOCATION]);
      return String(value);
    } finally {
      session.close();
    }
  },
};`;

inNamespaces("net-snmp against snmpd", { skip: requires({ snmpd: "snmpd" }) }, () => {
  test("sets and reads a value with version 2c, and with version 3 with authentication and privacy", async (t) => {
    const [directory, files] = [scratchDirectory(), scratchDirectory()];
    const [settings, pidFile] = [join(directory, "settings"), join(directory, "pid")];
    writeFileSync(settings, SETTINGS);
    const env = { ...process.env, SNMP_PERSISTENT_DIR: directory, MIBS: "" };
    const server = spawn("snmpd", ["-f", "-C", "-c", settings, "-p", pidFile, "udp:127.0.0.1:161"], {
      env,
      stdio: "ignore",
    });
    t.after(() => server.kill("SIGKILL"));
    await eventually(() => existsSync(pidFile), "snmpd is ready");
    copyPackage("net-snmp", join(import.meta.dirname, "../.."), files);
    const net = ["127.0.0.1:161/udp", "localhost:161/udp", "0.0.0.0:0/udp"];
    const agent = sandboxed({ net }, SOURCE, { files });

    for (const key of ["2c", "aes", "des"])
      assert.equal(await agent.result("move", { key, path: `rack ${key}` }), `rack ${key}`);

    assert.match(await agent.failure("move", { key: "wrong", path: "-" }), /digest/i);
    assert.match(await agent.failure("move", { key: "denied", path: "-" }), /net: \["127.0.0.2:161\/udp"\]/);
  });
});

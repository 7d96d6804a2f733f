// `make-caches.ts DIST`: writes V8's code caches for the packed programs (packed-program.ts), so that commands start
// faster. The caches fit only the Node.js that runs this script.
//
// V8 compiles a function at its first call, so the script first runs some typical commands. They reach no real node and
// write nothing, and their output is ignored.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { writePack } from "./pack.ts";
import { PackedProgram } from "./packed-program.ts";
import { startSampleNode } from "./sample-node.ts";

const CIB = `<cib epoch="1" num_updates="0" admin_epoch="0" validate-with="pacemaker-3.9" have-quorum="1" dc-uuid="1"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/></nodes>
<resources><primitive id="web" class="ocf" provider="heartbeat" type="Dummy">
<operations><op id="web-m" name="monitor" interval="10s"/></operations></primitive></resources><constraints/></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>`;

/** Matches the chunks that are safe to load. An entry point would start its program, and has no hash in its name. */
const LIBRARY_CHUNK = /-[A-Z0-9]{8}\.mjs$/;

async function makeCache(dist: string, name: string, commands: readonly (readonly string[])[]): Promise<void> {
  const program = new PackedProgram(pathToFileURL(`${dist}/`).href, name);
  for (const words of commands) {
    process.argv = [process.execPath, join(dist, `${name}.mjs`), ...words];
    await program.run(`./${name}.mjs`);
  }

  // A node cannot run here, but much of its start is the loading of its modules.
  await program.run(...program.sources.names().filter((chunk) => LIBRARY_CHUNK.test(chunk)));

  const code = program.sources.names().map((chunk) => [chunk, program.script(chunk).createCachedData()] as const);
  writePack(program.cachePath, program.sources.id, new Map(code));
}

const [, , directory] = process.argv;
if (directory === undefined) throw new Error("Name the directory of the build.");
const dist = resolve(directory);
const scratch = mkdtempSync(join(tmpdir(), "systole-caches-"));
// The path of a socket must be short, whatever TMPDIR is.
process.chdir(scratch);
const node = await startSampleNode("node.sock");
try {
  const cib = join(scratch, "cib.xml");
  writeFileSync(cib, CIB);
  process.env = { SYSTOLE_SOCKET: "node.sock" };
  await makeCache(dist, "systole", [
    ["status"],
    ["resource", "stop", "web"],
    ["completion", "bash", "--", "systole res"],
    ["completion", "bash", "--", "systole resource stop "],
  ]);
  process.env = { SYSTOLE_SOCKET: "none", CIB_file: cib };
  await makeCache(dist, "pacemaker-tools", [
    ["cibadmin", "--query"],
    ["crm_mon", "--one-shot"],
    ["crm_mon", "--output-as=xml"],
    ["crm_resource", "--list"],
    ["crm_simulate", "--xml-file", cib, "--simulate"],
  ]);
  // Discard the exit code that the sample commands have set.
  process.exitCode = 0;
} finally {
  node.close();
  process.chdir(dist);
  rmSync(scratch, { recursive: true });
}

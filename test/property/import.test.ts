// Fuzzes `systole import`: it ends with a result that the node or the cluster accepts, or with an error message.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import fc from "fast-check";
import { foreignFile } from "../../runtime/formats/foreign.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import { element } from "../../runtime/kernel/cib/element.ts";
import { importText } from "../../runtime/migration/import/convert.ts";
import { decodeFile } from "../../runtime/migration/import/decode.ts";
import { validateCib } from "../../runtime/model/validate.ts";
import { parseConfig } from "../../runtime/node/config/config.ts";
import { SystoleError } from "../../runtime/os/errors.ts";
import { TEST_MACHINE } from "../golden/import/machine.ts";
import { runs } from "../runs.ts";

const GOLDEN = join(import.meta.dirname, "../golden/import");

/** Lines that real files have. */
const KNOWN_LINES = readdirSync(GOLDEN)
  .filter((name) => name.endsWith(".txt"))
  .flatMap((name) => readFileSync(join(GOLDEN, name), "utf8").split("\n"))
  .filter((line) => line.length < 80 && !/^(===|---|line|default|MISSING|REFUSED)/.test(line));

const ODD_LINES = [
  ...[
    "__proto__: x",
    "constructor {",
    "totem {",
    "node {",
    "}",
    "{",
    ":",
    "\\",
    "a\\",
    "#",
    "\u0000",
    "\ud800",
    "ring0_addr: ::1",
  ],
  ...[
    "node __proto__ constructor",
    "n1 constructor",
    "n1 __proto__::x",
    'n1 Filesystem::<&>"::\u0001',
    "token: 99999999999",
  ],
  ...[
    "ucast eth0 999.1.1.1",
    "deadtime 1e9",
    "keepalive -1",
    "n1 IPaddr::1.2.3.4/255.0.255.0/",
    "nodeid: 0",
    "quorum_votes: 101",
  ],
];

const line = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom(...KNOWN_LINES) },
  { weight: 2, arbitrary: fc.constantFrom(...ODD_LINES) },
  { weight: 1, arbitrary: fc.string({ maxLength: 40, unit: "binary" }) },
);
const document = fc
  .tuple(
    fc.constantFrom(
      "",
      "totem {\n}\n",
      "keepalive 1\nnode n1 n2\n",
      "n1 10.0.0.1\n",
      "vrrp_instance a {\nvirtual_ipaddress { 10.0.0.1 }\n}\n",
      "nodelist {\nnode {\nname: n1\nring0_addr: 10.0.0.1\n}\n}\n",
    ),
    fc.array(line, { maxLength: 30 }),
    fc.constantFrom("\n", "\r\n", "\r"),
  )
  .map(([start, lines, end]) => start.replaceAll("\n", end) + lines.join(end));

const addresses = fc.constantFrom(
  new Map(),
  new Map([["n1", ["192.0.2.1"]]]),
  new Map([["n2", ["192.0.2.2", "198.51.100.2"]]]),
);

/** Imports these bytes; undefined if they were refused with a message. */
async function outcome(bytes: Uint8Array, address: ReadonlyMap<string, readonly string[]>) {
  try {
    const text = decodeFile(bytes, "FILE");
    return { text, result: await importText(text, "FILE", { address, node: "n1" }, TEST_MACHINE) };
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    assert.match(error.message, /^(FILE |line \d+: ).+\.$/s);
    return undefined;
  }
}

test("any file gives a valid result or an error message", async () => {
  let results = 0;
  await fc.assert(
    fc.asyncProperty(document, addresses, async (input, address) => {
      const found = await outcome(Buffer.from(input), address);
      if (found === undefined) return;
      const { result, text } = found;
      const count = text.split(/\r\n|\r|\n/).length;
      for (const { line: at, says } of result.findings) {
        assert.ok(at === undefined || (at >= 1 && at <= count), `line ${at} of ${count}`);
        assert.match(says, /\S/);
      }
      // A result with gaps is incomplete, and need not be valid.
      if (result.gaps.length > 0) return;
      results += 1;
      if (result.kind === "haresources" || result.kind === "keepalived.conf") parseXml(result.content);
      else parseConfig(result.content, "FILE");
    }),
    { seed: 7, numRuns: runs(600) },
  );
  assert.ok(results > runs(50), `only ${results} files were good`);
});

test("random bytes give an error message", async () => {
  await fc.assert(
    fc.asyncProperty(fc.uint8Array({ maxLength: 200 }), async (bytes) => {
      await outcome(bytes, new Map());
    }),
    { seed: 7, numRuns: runs(400) },
  );
});

test("a long header of comments and blank lines changes nothing, and does not hang the import", async () => {
  const header = `${"#  a comment  # and more \n\n".repeat(200)}${"\n".repeat(200)}`;
  assert.equal((await outcome(Buffer.from(`${header}n1 192.0.2.50 httpd\n`), new Map()))?.result.kind, "haresources");
  assert.equal(foreignFile(`${header}something else\n`), undefined);
});

/** A line within a vrrp_instance of keepalived.conf. */
const leaf = fc.constantFrom(
  ...["priority 255", "priority 1", "state MASTER", "nopreempt", "interface eth1", "dont_track_primary"],
  ...["@n1 priority 7", "@n2 interface ens3", "@^n2 nopreempt", "$A=x $A", "$B=eth2", "interface $B", "use_vmac"],
  ...["virtual_ipaddress { 192.0.2.9/24 dev eth3 }", "virtual_ipaddress_excluded { 2001:db8::9 }", "interface <&>"],
  ...["track_script { a }", "track_script { a weight -254 }", "track_script { 1 weight 9 reverse }"],
  ...["notify /bin/a", "@n2 notify_fault /bin/b nobody", "notify_stop /missing"],
  ...["@n2 track_process { a }", "track_interface { eth9 weight -200 }", "track_interface { __proto__ }"],
);
const keepalivedFile = fc
  .tuple(fc.array(fc.array(leaf, { maxLength: 6 }), { minLength: 1, maxLength: 3 }), fc.boolean())
  .map(([instances, isGroup]) =>
    [
      'vrrp_script a { script "/bin/a \'x y\'" }\nvrrp_script 1 { script "</dev/null" }\nvrrp_track_process a { process a }',
      isGroup ? "vrrp_sync_group a { group { i0 i1 } }" : "",
      ...instances.map(
        (lines, at) => `vrrp_instance i${at} {\n${lines.join("\n")}\nvirtual_ipaddress { 192.0.2.5${at} }\n}`,
      ),
    ].join("\n"),
  );

test("any keepalived.conf that is imported gives a configuration that the cluster accepts", async () => {
  let results = 0;
  await fc.assert(
    fc.asyncProperty(keepalivedFile, async (text) => {
      const result = (await outcome(Buffer.from(text), new Map()))?.result;
      if (result === undefined || result.gaps.length > 0) return;

      results += 1;
      const problems = validateCib(element("cib", {}, [parseXml(result.content)]));
      assert.deepEqual(
        problems.filter(({ code }) => code !== "no-fence-device"),
        [],
      );
    }),
    { seed: 7, numRuns: runs(200) },
  );
  assert.ok(results > runs(100), `only ${results} files were good`);
});

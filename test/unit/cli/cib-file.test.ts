// Tests how `systole cib verify` reads a file or standard input: hostile XML, size limits and warnings.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { type CommandResult, systole } from "./fake-node.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-cib-"));
after(() => rmSync(directory, { recursive: true, force: true }));

function file(name: string, content: string | Uint8Array): string {
  const path = join(directory, name);
  writeFileSync(path, content);
  return path;
}

function verify(content: string | Uint8Array, stdin = false): Promise<CommandResult> {
  return stdin
    ? systole(["cib", "verify", "-"], { stdin: content })
    : systole(["cib", "verify", file("cib.xml", content)]);
}

function inConfiguration(inner: string): string {
  return `<cib><configuration><crm_config/><nodes/><resources>${inner}</resources><constraints/></configuration></cib>`;
}

describe("hostile XML is refused entirely and promptly, with exit code 65", () => {
  test("entity expansion", async () => {
    const levels = Array.from({ length: 30 }, (_, i) => `<!ENTITY e${i + 1} "&e${i};&e${i};&e${i};&e${i};">`).join("");
    const { code, err } = await verify(`<!DOCTYPE x [<!ENTITY e0 "ha">${levels}]><cib>&e30;</cib>`);
    assert.equal(code, 65);
    assert.match(err, /document type declaration is not accepted/);
  });

  test("external entities", async () => {
    const { code, err } = await verify('<!DOCTYPE x [<!ENTITY f SYSTEM "file:///etc/passwd">]><cib a="&f;"/>');
    assert.equal(code, 65);
    assert.doesNotMatch(err, /root:/);
  });

  test("an undefined entity", async () => {
    assert.equal((await verify("<cib>&e;</cib>")).code, 65);
  });

  test("deep nesting", async () => {
    const { code, err } = await verify(`${"<rule>".repeat(200_000)}${"</rule>".repeat(200_000)}`);
    assert.equal(code, 65);
    assert.match(err, /nested more than 64 deep/);
  });

  test("a file of hundreds of megabytes is not read", async () => {
    const path = file("large.xml", "<cib>");
    truncateSync(path, 500 * 1024 * 1024);
    const { code, err } = await systole(["cib", "verify", path]);
    assert.equal(code, 65);
    assert.match(err, /more than \d+ bytes, so it was not read/);
  });

  test("oversized standard input", async () => {
    const { code, err } = await verify(new Uint8Array(64 * 1024 * 1024 + 1), true);
    assert.equal(code, 65);
    assert.match(err, /Standard input has more than/);
  });

  test("invalid UTF-8", async () => {
    const latin = Buffer.from(inConfiguration('<primitive id="caf\u00e9" class="stonith" type="x"/>'), "latin1");
    const { code, err } = await verify(latin);
    assert.equal(code, 65);
    assert.match(err, /not UTF-8/);
    assert.equal((await verify(inConfiguration('<primitive id="caf\u00e9" class="stonith" type="x"/>'))).code, 0);
  });

  test("a duplicate attribute, and a reserved property name", async () => {
    assert.match((await verify('<cib a="1" a="2"/>')).err, /duplicate attribute: a/);
    assert.equal((await verify('<cib __proto__="1"/>')).code, 65);
  });

  test("empty input", async () => {
    assert.equal((await verify("")).code, 65);
    assert.equal((await verify("   \n", true)).code, 65);
    assert.equal((await verify("<cib/><cib/>")).code, 65);
  });

  test("values of absurd length", async () => {
    const { code, err } = await verify(
      inConfiguration(`<primitive id="p" class="stonith" type="${"x".repeat(1_000_000)}"/>`),
    );
    assert.equal(code, 65);
    assert.match(err, /"type" has 1000000 characters/);
    assert.ok(err.length < 1_000, "the message does not repeat the value");
  });
});

test("a valid file is read from standard input", async () => {
  const { code, out } = await verify(
    inConfiguration(
      '<primitive id="p" class="stonith" type="systole:dummy"><instance_attributes id="i"><nvpair id="n" name="directory" value="/d"/></instance_attributes></primitive>',
    ),
    true,
  );
  assert.equal(code, 0);
  assert.equal(out, "The CIB is valid.\n");
});

test("more resources than these nodes can run are valid, with a warning", async () => {
  const many = (count: number, one: (at: number) => string) =>
    Array.from({ length: count }, (_, at) => one(at + 1)).join("");
  const nodes = many(64, (at) => `<node id="${at}" uname="n${at}"/>`);
  const resources = many(1_600, (at) => `<primitive id="r${at}" class="ocf" provider="systole" type="dummy"/>`);
  const stdin = `<cib><configuration><nodes>${nodes}</nodes><resources>${resources}</resources></configuration></cib>`;
  const { code, out } = await systole(["cib", "verify", "-"], { stdin });
  assert.equal(code, 0);
  assert.match(out, /warning: .*1600 resources\. A cluster of 64 nodes can run 14\d\d/);
});

for (const status of ["", '<status><node_state id="1" uname="n1" in_ccm="false" expected="member"/></status>']) {
  test(`the scheduler's warnings about the configuration are shown ${status ? "with" : "without"} a status`, async () => {
    const meta = '<meta_attributes id="m"><nvpair id="s" name="resource-stickiness" value="-1"/></meta_attributes>';
    const resources = `<resources><primitive id="p" class="ocf" provider="systole" type="dummy">${meta}</primitive></resources>`;
    const stdin = `<cib><configuration><crm_config/><nodes><node id="1" uname="n1"/></nodes>${resources}<constraints/></configuration>${status}</cib>`;
    const { code, out } = await systole(["cib", "verify", "-", "--json"], { stdin });
    assert.equal(code, 0);
    assert.match(out, /"code":"stickiness-negative","element":"primitive","id":"p"/);
    assert.doesNotMatch(out, /unclean-not-fenced/);
  });
}

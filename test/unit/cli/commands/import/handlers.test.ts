// The `systole import` command: input encodings, output destinations, and overwrite protection.

import assert from "node:assert/strict";
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { loadConfig } from "../../../../../runtime/node/config/config.ts";
import { FakeNode } from "../../fake-node.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-import-"));
after(() => rmSync(directory, { recursive: true, force: true }));

const COROSYNC = `totem {
  version: 2
  token: 2000
}
nodelist {
  node {
    name: n1 # für alle
    ring0_addr: 192.0.2.1
  }
  node {
    name: n2
    ring0_addr: 192.0.2.2
  }
}
`;

async function run(...words: readonly string[]) {
  const node = await FakeNode.start();
  try {
    return await node.run(words.join(" "));
  } finally {
    await node.stop();
  }
}

function file(name: string, bytes: string | Uint8Array): string {
  const path = join(directory, name);
  writeFileSync(path, bytes);
  return path;
}

const SAVED: Readonly<Record<string, Uint8Array>> = {
  "with CRLF and a byte order mark": Buffer.from(`\ufeff${COROSYNC.replaceAll("\n", "\r\n")}`),
  "with tabs": Buffer.from(COROSYNC.replaceAll("  ", "\t")),
};

for (const [how, bytes] of Object.entries(SAVED)) {
  test(`a file ${how}`, async () => {
    const out = join(directory, `${how}.json`);
    const { code, out: json } = await run("import", file("saved", bytes), "--node n2 --json");
    assert.equal(code, 0, json);
    const { content, kind } = JSON.parse(json);
    assert.equal(kind, "corosync.conf");
    writeFileSync(out, content);
    const config = loadConfig(out);
    assert.deepEqual([config.self.name, config.detectionTimeoutMs, config.nodes.length], ["n2", 2000, 2]);
  });
}

test("a file in UTF-16 or Latin-1 is refused, with the remedy", async () => {
  for (const bytes of [Buffer.from(`\ufeff${COROSYNC}`, "utf16le"), Buffer.from(COROSYNC, "latin1")]) {
    const { code, err } = await run("import", file("saved", bytes), "--node n2");
    assert.equal(code, 65);
    assert.match(err, /saved is not UTF-8 text.*iconv/s);
  }
});

test("the result goes to --out, and never overwrites a file without --force", async () => {
  const source = file("corosync.conf", COROSYNC);
  chmodSync(source, 0o400);
  const out = join(directory, "node.json");
  const first = await run("import", source, "--node n1 --out", out);
  assert.equal(first.code, 0, first.err);
  assert.match(first.out, /node\.json is the configuration of node n1\. Next:\n {2}1\. /);
  writeFileSync(out, "mine");
  const second = await run("import", source, "--node n1 --out", out);
  assert.equal(second.code, 73);
  assert.match(second.err, /node\.json exists.*--force/);
  assert.equal(readFileSync(out, "utf8"), "mine");
  const third = await run("import", source, "--node n1 --force --out", out);
  assert.equal(third.code, 0, third.err);
  assert.equal(loadConfig(out).self.name, "n1");
  assert.equal(readFileSync(source, "utf8"), COROSYNC);
});

test("without --out, standard output has only the result", async () => {
  const { code, out, err } = await run("import", file("corosync.conf2", COROSYNC), "--node n1");
  assert.equal(code, 0, err);
  assert.equal(JSON.parse(out).node, "n1");
  assert.match(err, /line 3 .*token/);
});

test("with missing information, nothing is written and the remedy is named", async () => {
  const out = join(directory, "none.json");
  const source = file("ha.cf", "bcast eth0\nautojoin any\n");
  const { code, err } = await run("import", source, "--out", out);
  assert.equal(code, 65);
  assert.match(err, /Something is missing, so nothing was written:\n.*--address n1=IP/);
  assert.equal(existsSync(out), false);
  const wrong = await run("import", source, "--address n1=nowhere");
  assert.equal(wrong.code, 64);
  assert.match(wrong.err, /such as n1=192\.0\.2\.1/);
});

const instance = (lines: string) => `vrrp_instance web {\n${lines}\nvirtual_ipaddress {\n192.0.2.50/24\n}\n}\n`;

test("keepalived's includes and the files of its other nodes are read, and their lines are reported by file", async () => {
  mkdirSync(join(directory, "conf.d"));
  const included = file("conf.d/web.conf", instance("priority 150\nno_accept"));
  file("conf.d/web.conf.old", "}");
  file("conf.d/.web.conf", "}");
  const main = file("keepalived.conf", "include conf.d/*.conf\ninclude none.d/*.conf\n");
  const peer = file("n2.conf", instance("priority 90\nsmtp_alert"));

  const { findings, content } = JSON.parse((await run("import", main, "--node n1 --json --peer", `n2=${peer}`)).out);
  const left = findings.filter(({ verdict }) => verdict === "unsupported").map(({ file, line }) => [file, line]);
  assert.deepEqual(left, [
    [included, 3],
    [peer, 3],
  ]);
  assert.match(content, /node="n1" score="150".*node="n2" score="90"/s);
});

test("state MASTER decides between equal priorities, and a weight of 1 still outweighs it", async () => {
  const scores = async (priority: number) => {
    const track = "track_interface {\neth2 weight -1\n}";
    const main = file("keepalived.conf", instance(`state BACKUP\npriority ${priority}\n${track}`));
    const peer = file("n2.conf", instance(`state MASTER\npriority 100\n${track}`));
    const { content } = JSON.parse((await run("import", main, "--node n1 --json --peer", `n2=${peer}`)).out);
    return [...content.matchAll(/score="(-?\d+)"/g)].map(([, score]) => Number(score));
  };
  assert.deepEqual(await scores(100), [200, 201, -2]);
  assert.deepEqual(await scores(101), [101, 100, -1]);
});

test("a peer's file that disagrees, includes a file of this machine, or includes itself is refused", async () => {
  const main = file("first.conf", instance(""));
  const refusals = [
    ["import-incomplete", instance("").replace(".50", ".51")],
    ["import-invalid", `include ${main}`],
    ["import-invalid", "include peer.conf"],
  ];
  for (const [code, text] of refusals) {
    const { out } = await run("import", main, "--node n1 --json --peer", `n2=${file("peer.conf", text)}`);
    assert.match(out, new RegExp(`"code":"${code}"`));
  }
});

// Tests cluster setup from empty machines: one command on each of three machines, and one for the service.
//
// The first argument of `run` and `does` is the machine's number; `does` also asserts success. `place` and `addresses`
// give the flags for a machine's directory, name and addresses (machines.ts).

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { loadConfig } from "../../runtime/node/config/config.ts";
import { eventually } from "../eventually.ts";
import { arbiterCertificate } from "../lab/arbiter-certificate.ts";
import { requires } from "../lab/requires.ts";
import { machines } from "./machines.ts";

const DUMMY = '<resources><primitive id="web" class="ocf" provider="systole" type="dummy"/></resources>';

const skip = requires("namespaces");

test("from empty directories to a running service", { skip }, async (t) => {
  const { run, does, addresses, place, folder: directory } = machines(t, 3);
  assert.match(
    (await run(1, "cluster", "init", "shop", ...place(1))).err,
    /several addresses: 10\.99\.1\.1, 10\.99\.2\.1/,
  );
  const shown = await does(1, "cluster", "init", "shop", ...place(1), ...addresses(1));
  const token = /systole cluster join (\S+)/.exec(shown)?.[1] ?? "";

  const few = await run(2, "cluster", "join", token, ...place(2));
  assert.match(few.err, /have 2 addresses each/);
  const wrong = await run(2, "cluster", "join", `${token.slice(0, -8)}AAAAAAAA`, ...place(2));
  assert.match(wrong.err, /does not know this token/);
  assert.match(await does(2, "cluster", "join", token, ...place(2), ...addresses(2)), /the other has no quorum/);
  assert.match(await does(3, "cluster", "join", token, ...place(3), ...addresses(3)), /which has 3 nodes here/);
  assert.match((await run(3, "cluster", "join", token, ...place(3), ...addresses(3))).err, /belongs to a cluster/);

  assert.equal((await does(3, "defaults", "get", "resource-stickiness")).trim(), "1");
  await does(3, "property", "set", "stonith-enabled", "false");
  assert.match(await does(2, "resource", "create", "web", "dummy"), /runs on n\d now/);
  assert.match(await does(1, "status"), /quorum \(3 of 3 votes\)/);
  const files = [1, 2, 3].map((id) => readFileSync(join(directory(id), "node.json"), "utf8"));
  for (const [at, text] of files.entries())
    assert.equal(text.replace(`"node": "n${at + 1}"`, `"node": "n1"`), files[0]);

  // A new token revokes the previous one.
  await does(1, "cluster", "invite", "--for", "10min");
  assert.notEqual(
    (await run(3, "cluster", "join", token, "--dir", join(directory(3), "new"), ...addresses(3))).code,
    0,
  );

  const { token: short } = JSON.parse(await does(1, "cluster", "invite", "--for", "1s", "--json"));
  // A machine without its addresses is refused even while the token is valid.
  const late = () => run(3, "cluster", "join", short, "--dir", join(directory(3), "late"), "--node", "late");
  await eventually(async () => /the token has expired/.test((await late()).err), "the end of the token");
});

test("two nodes are set up by flags alone, and a third joins while the service runs", {
  skip,
}, async (t) => {
  const { run, does, addresses, place, folder: directory } = machines(t, 3);
  const flags = ["--two-node", "--detection-timeout", "3s", "--set", "persistTimeoutMs=20000"];
  const metrics = ["--set", "metrics.address=10.99.2.1", "--set", "metrics.port=7406"];
  const shown = await does(1, "cluster", "init", "shop", ...place(1), ...addresses(1), ...flags, ...metrics);
  const token = /systole cluster join (\S+)/.exec(shown)?.[1] ?? "";
  const joining = (id: number) => ["cluster", "join", token, ...place(id), ...addresses(id)];
  // An abandoned join does not use up the second place.
  await does(3, ...joining(3), "--no-start");
  await does(1, "member", "remove", "n3");
  rmSync(directory(3), { recursive: true });

  assert.doesNotMatch(await does(2, ...joining(2)), /the other has no quorum/);
  const second = loadConfig(join(directory(2), "node.json"));
  assert.deepEqual(
    [second.quorum.mode === "fence", second.detectionTimeoutMs, second.persistTimeoutMs, second.metrics],
    [true, 3_000, 20_000, { address: "10.99.2.2", port: 7406 }],
  );
  assert.doesNotMatch(readFileSync(join(directory(2), "node.log"), "utf8"), /accept-loss|fence confirm/);
  assert.doesNotMatch((await run(2, "doctor")).out, /twoNode/);

  const shows = (id: number, text: RegExp) =>
    eventually(async () => text.test((await run(id, "status")).out), `${text} on n${id}`);
  await shows(1, /quorum \(2 of 2 votes\)/);
  await does(1, "property", "set", "stonith-enabled", "false");
  const host = /runs on (n\d)/.exec(await does(1, "resource", "create", "web", "dummy"))?.[1];
  const { token: next } = JSON.parse(await does(1, "cluster", "invite", "--json"));
  await does(3, "cluster", "join", next, ...place(3), ...addresses(3));
  await shows(3, new RegExp(`quorum \\(3 of 3 votes\\)[\\s\\S]*web .*Started ${host}`));
});

test("an arbiter is set up by flags alone, and an unknown one is refused", { skip }, async (t) => {
  const { run, does, background, addresses, place, folder: directory } = machines(t, 3);
  const init = ["cluster", "init", "shop", ...place(1), ...addresses(1)];
  assert.match((await run(1, ...init, "--set", "quorum.arbiter.plugin=http-registry")).err, /http-registry/);
  assert.match((await run(1, ...init, "--arbiter", "10.99.1.3:7800")).err, /quorum\.arbiter\.parameters/);
  assert.equal(existsSync(directory(1)), false);

  const { flags, fingerprint } = arbiterCertificate(directory(3));
  background(3, "arbiter", "--listen", "10.99.1.3:7800", "--dir", directory(3), ...flags);
  const tokenFile = join(directory(3), "token");
  await eventually(() => existsSync(tokenFile) && readFileSync(tokenFile).length > 0, "the arbiter's token");
  const shown = await does(
    1,
    ...init,
    "--arbiter",
    "https://10.99.1.3:7800/registers/shop",
    "--arbiter-fingerprint",
    fingerprint,
    "--arbiter-token-file",
    tokenFile,
  );
  await does(2, "cluster", "join", /systole cluster join (\S+)/.exec(shown)?.[1] ?? "", ...place(2), ...addresses(2));
  await eventually(async () => /the arbiter has a vote; it is reachable/i.test(await does(2, "status")), "the vote");
});

test("a two-node cluster shrinks to one while its service keeps running, and the removed machine can rejoin", {
  skip,
}, async (t) => {
  const { run, does, addresses, place, folder: directory } = machines(t, 2);
  const shown = await does(1, "cluster", "init", "shop", ...place(1), ...addresses(1));
  const join = ["cluster", "join", /systole cluster join (\S+)/.exec(shown)?.[1] ?? "", ...place(2), ...addresses(2)];
  // Leftovers of an interrupted attempt are detected before the cluster is contacted.
  mkdirSync(`${directory(2)}/state/cib`, { recursive: true });
  assert.match((await run(2, ...join)).err, /has left .*state\/cib here\. Nothing was changed/);
  assert.doesNotMatch(await does(1, "member", "list"), /n2/);
  rmSync(directory(2), { recursive: true });
  await does(2, ...join);
  // Without twoNode or an arbiter, each check says what to set.
  const saved = `${directory(1)}/cib.xml`;
  writeFileSync(saved, (await does(1, "cib", "query")).replace(/<resources\s*\/>/, DUMMY));
  for (const args of [
    ["doctor"],
    ["node", "--check", `${directory(1)}/node.json`],
    ["cib", "apply", saved, "--force", "--dry-run"],
  ])
    assert.match((await run(1, ...args)).out, /Nothing fails over.*twoNode/, args.join(" "));
  await does(1, "property", "set", "stonith-enabled", "false");
  await does(1, "resource", "create", "web", "dummy");

  const needed = await run(1, "member", "remove", "n2");
  assert.match(needed.err, /only its vote was removed\. Run "systole stop" there now/);
  await does(2, "stop");
  // n2 exits once its leave request was received. n1 forms its new view after that.
  await eventually(async () => /quorum \(1 of 1 votes\) /.test(await does(1, "status")), "a view of n1 alone");
  assert.match(await does(1, "status"), /quorum \(1 of 1 votes\)[\s\S]*web .*Started n1/);
  await does(1, "member", "remove", "n2");
  assert.match((await run(2, ...join)).err, /belongs to a cluster.*"systole cluster destroy --dir /);
  rmSync(directory(2), { recursive: true });
  assert.match(await does(2, ...join), /which has 2 nodes here/);
});

test("a set-up is resumed and repeated with --if-missing, but a stopped node stays stopped", { skip }, async (t) => {
  const { run, does, addresses, place, folder: directory } = machines(t, 2);
  const outcome = async (...words: string[]) => {
    const { changed, error } = JSON.parse((await run(1, ...words, "--if-missing", "--wait", "--json")).out);
    return changed ?? error.code;
  };
  const init = ["cluster", "init", "shop", ...place(1), ...addresses(1)];
  const key = join(directory(1), "spare.key");
  const secret = ["secret", "set", "password", "--file"];
  const member = ["member", "add", "n2", ...addresses(2)];
  await does(1, ...init, "--no-start");

  for (const command of [init, ["key", "new", key], [...secret, key], member])
    assert.deepEqual([await outcome(...command), await outcome(...command)], [true, false], command.join(" "));

  for (const command of [
    init.with(2, "other"),
    [...init, "--two-node"],
    [...init, "--unfenced"],
    [...secret, join(directory(1), "node.json")],
    [...member, "--votes", "2"],
  ])
    assert.equal(await outcome(...command), "exists", command.join(" "));

  await does(1, "stop");
  assert.equal(await outcome(...init), "not-running");
});

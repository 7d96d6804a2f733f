// The guards of `systole web`, by plain HTTP against the real command. They need no node.
//
// The `outcome` of a response is its HTTP status and its error code.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { connect } from "node:net";
import { getPriority, tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { MAX_FAILURES } from "../../../runtime/web/auth/throttle.ts";
import { issueToken } from "../../../runtime/web/auth/token.ts";
import { TokenDirectory } from "../../../runtime/web/auth/token-directory.ts";
import { eventually } from "../../eventually.ts";
import { PROGRAM, WAIT_MS } from "../../lab/cluster.ts";
import { requires } from "../../lab/requires.ts";
import { logIn, openFeed, send, spawnWeb, systole } from "./http-client.ts";

const LIMIT = { timeout: WAIT_MS };
const directory = fs.mkdtempSync(join(tmpdir(), "systole-web-"));
after(() => fs.rmSync(directory, { recursive: true, force: true }));
const tokens = new TokenDirectory(join(directory, "tokens"));
const FLAGS = ["--dir", tokens.path, "--socket", join(directory, "no-node.sock")];
const web = await spawnWeb(after, ...FLAGS);
const { url } = web;

function store(role: "reader" | "administrator") {
  const issued = issueToken({ name: "carol", role }, Date.now(), 3_600_000);
  tokens.add(issued.record);
  return issued;
}

/** Routes that count as changes. The guard does not know the routes, so "future" stands for any that is added later. */
const CHANGES = [
  "action/preview",
  "action/apply",
  "demo/fault",
  "future",
  "query/x/y",
  "query/../action/apply",
  "%61ction/apply",
];

test(
  "the printed link logs in an administrator, with a cookie that scripts and other sites cannot use",
  LIMIT,
  async () => {
    assert.match(web.link ?? "", /^http:\/\/127\.0\.0\.1:\d+\/#token=systole_\w+$/);
    const { headers } = await send(`${url}/api/login`, { body: { token: web.token } });
    assert.match(headers["set-cookie"]?.[0] ?? "", /^[\w-]+=[\w-]{43}; Path=\/; HttpOnly; SameSite=Strict$/);
    const session = await send(`${url}/api/session`, { headers: await logIn(url, web.token) });
    assert.equal(session.json.viewer.role, "administrator");
    assert.equal(session.headers["cache-control"], "no-store");
    await eventually(() => web.output.err.includes("logged in from 127.0.0.1"), "the login is logged");
    assert.ok(!web.output.err.includes(web.token));
  },
);

test("no route answers without a session", LIMIT, async () => {
  const { cookie } = await logIn(url, web.token);
  const forged = { cookie: `${cookie.split("=")[0]}=${web.token}` };
  for (const path of ["", "session", "feed", "query/events", ...CHANGES]) {
    for (const method of ["GET", "POST", "PUT", "DELETE", "OPTIONS"])
      assert.deepEqual(
        (await send(`${url}/api/${path}`, { method })).outcome,
        [401, "login-required"],
        `${method} ${path}`,
      );
    assert.deepEqual((await send(`${url}/api/${path}`, { headers: forged })).outcome, [401, "session-ended"], path);
  }
});

test("a reader is refused everything but reading", LIMIT, async () => {
  const headers = await logIn(url, store("reader").token);
  for (const path of CHANGES)
    for (const body of [{}, undefined])
      assert.deepEqual((await send(`${url}/api/${path}`, { headers, body })).outcome, [403, "not-allowed"], path);
  assert.deepEqual((await send(`${url}/api/query/events`, { headers, body: {} })).outcome, [503, "not-running"]);
});

test("the cookie alone, which other ports of the host receive, allows no change", LIMIT, async () => {
  const headers = await logIn(url, web.token);
  assert.deepEqual((await send(`${url}/api/future`, { headers, body: {} })).outcome, [404, "not-found"]);
  const stolen = { cookie: headers.cookie };
  assert.deepEqual((await send(`${url}/api/future`, { headers: stolen, body: {} })).outcome, [401, "session-ended"]);
});

test("other host names and origins are refused, and a tunnel on another port works", LIMIT, async () => {
  const headers = await logIn(url, web.token);
  const refused = [403, "foreign-origin"];
  for (const host of ["example.net", "localhost.example.net", "127.0.0.1.example.net:80", "192.0.2.1"])
    for (const path of ["/", "/api/session"])
      assert.deepEqual((await send(url + path, { headers: { ...headers, host } })).outcome, refused, host);
  const origins = ["http://example.net", "http://127.0.0.1:1", "null", url.replace("http", "https")];
  for (const foreign of [...origins.map((origin) => ({ origin })), { "sec-fetch-site": "same-site" }])
    for (const path of ["login", "logout", "future"]) {
      const sent = { headers: { ...headers, ...foreign }, body: { token: web.token } };
      assert.deepEqual((await send(`${url}/api/${path}`, sent)).outcome, refused, JSON.stringify(foreign));
    }
  for (const host of ["localhost:8080", "[::1]:8080"]) {
    const tunnelled = await logIn(url, web.token, { headers: { host, origin: `http://${host}` } });
    assert.equal((await send(`${url}/api/session`, { headers: tunnelled })).status, 200);
    assert.notEqual(tunnelled.cookie.split("=")[0], headers.cookie.split("=")[0], "each port has its own cookie");
  }
});

test("malformed and oversized bodies are refused, and never quoted", LIMIT, async () => {
  const headers = await logIn(url, web.token);
  const post = (path: string, body: unknown, more = {}) =>
    send(`${url}/api/${path}`, { headers: { ...headers, ...more }, body });
  for (const path of ["login", "query/events"]) {
    const malformed = await post(path, '{"password": hunter2}');
    assert.deepEqual(malformed.outcome, [400, "request-invalid"]);
    assert.doesNotMatch(`${malformed.bytes}`, /hunter2/);
    assert.deepEqual((await post(path, {}, { "content-type": "text/plain" })).outcome, [400, "request-invalid"]);
    assert.deepEqual((await post(path, "", { "content-length": "2000000" })).outcome, [413, "request-too-large"]);
  }
  const chunked = (token: string) => post("login", { token }, { "transfer-encoding": "chunked" });
  assert.deepEqual((await chunked("x".repeat(5_000))).outcome, [413, "request-too-large"]);
  assert.equal((await chunked(web.token)).status, 200);
  assert.deepEqual((await post("login", { token: 7 })).outcome, [400, "usage"]);
});

test("every response confines the page, and the assets are compressed and revalidated", LIMIT, async () => {
  for (const path of ["/", "/console.js", "/api/session", "/missing"]) {
    const { headers } = await send(url + path);
    assert.match(`${headers["content-security-policy"]}`, /default-src 'none'.*frame-ancestors 'none'/, path);
    assert.doesNotMatch(`${headers["content-security-policy"]}`, /unsafe/);
    assert.equal(headers["x-content-type-options"], "nosniff");
  }
  for (const asset of [`${url}/console.js`, `${url}/console.css`]) {
    const plain = await send(asset);
    const packed = await send(asset, { headers: { "accept-encoding": "br, gzip" } });
    assert.deepEqual(gunzipSync(packed.bytes), plain.bytes);
    assert.equal((await send(asset, { headers: { "if-none-match": `${packed.headers.etag}` } })).status, 304);
  }
});

test("failed logins are throttled, and a valid token still logs in", LIMIT, async () => {
  const attempt = () => send(`${url}/api/login`, { body: { token: "guess" } });
  for (let count = 0; count < MAX_FAILURES; count += 1) await attempt();
  assert.deepEqual((await attempt()).outcome, [429, "too-many-logins"]);
  const disguised = { body: { token: "guess" }, headers: { "x-forwarded-for": "127.0.0.9" } };
  assert.deepEqual((await send(`${url}/api/login`, disguised)).outcome, [429, "too-many-logins"]);
  await logIn(url, web.token);
});

test("idle connections of strangers are evicted, and neither block a login nor end a feed", LIMIT, async (t) => {
  const feed = await openFeed(url, await logIn(url, web.token));
  const idle = Array.from({ length: 300 }, () => connect(Number(new URL(url).port), "127.0.0.1"));
  t.after(() => idle.map((socket) => socket.destroy()));
  await Promise.all(idle.map((socket) => once(socket.on("error", () => {}).resume(), "connect")));
  await eventually(() => idle.some(({ closed }) => closed), "a connection is evicted");
  await logIn(url, web.token);
  assert.equal(feed.ended, false);
});

test("a token is stored as a hash, names its holder, and ends its feed when it is revoked", LIMIT, async () => {
  const command = (...words: string[]) => systole("web", "token", ...words, ...FLAGS);
  const { id, token, ...created } = command("create", "Zoë O'Neil", "--expires", "2d");
  assert.equal(created.expiresEpochMs - created.createdEpochMs, 2 * 86_400_000);
  const file = join(tokens.path, `${id}.token`);
  assert.deepEqual(
    [tokens.path, file].map((path) => fs.statSync(path).mode & 0o777),
    [0o700, 0o600],
  );
  assert.ok(!fs.readFileSync(file, "utf8").includes(token.split("_")[2]));
  const [headers, other] = [await logIn(url, token), await logIn(url, web.token)];
  assert.deepEqual((await send(`${url}/api/session`, { headers })).json.viewer, { name: "Zoë O'Neil", role: "reader" });
  const [feed, otherFeed] = [await openFeed(url, headers), await openFeed(url, other)];
  assert.equal(command("revoke", id).status, 0);
  assert.deepEqual((await send(`${url}/api/session`, { headers })).outcome, [401, "token-revoked"]);
  await eventually(() => feed.ended, "the feed ends");
  assert.equal(otherFeed.ended, false);
});

test("expiry and logout end a session and its feed", LIMIT, async () => {
  const { token, record } = store("administrator");
  const [expiring, leaving] = [await logIn(url, token), await logIn(url, web.token)];
  const feeds = [await openFeed(url, expiring), await openFeed(url, leaving)];
  tokens.add({ ...record, expiresEpochMs: record.createdEpochMs });
  await send(`${url}/api/logout`, { headers: leaving, body: {} });
  await eventually(() => feeds.every(({ ended }) => ended), "the feeds end");
  assert.deepEqual((await send(`${url}/api/session`, { headers: expiring })).outcome, [401, "token-expired"]);
  assert.deepEqual((await send(`${url}/api/session`, { headers: leaving })).outcome, [401, "session-ended"]);
});

test("it refuses to start where it could not be safe", LIMIT, () => {
  const code = (...flags: string[]) => systole("web", ...FLAGS, ...flags).error.code;
  assert.equal(code("--listen", "0.0.0.0:0"), "tls-required");
  assert.equal(code("--listen", new URL(url).host), "port-used");
  assert.equal(code("--cert", join(directory, "none"), "--key", join(directory, "none")), "config-unreadable");
  assert.equal(code("--public-url", "http://console.example/"), "tls-required");
  assert.equal(code("--public-url", "https://console.example/?a"), "usage");
  assert.equal(code("--trusted-proxy", "proxy.example"), "usage");
  const shared = fs.mkdtempSync(join(directory, "shared-"));
  fs.chmodSync(shared, 0o777);
  assert.equal(code("--dir", shared), "directory-permission");
});

const opensslMissing = requires({ openssl: "openssl" });

test("with TLS, it answers to the names in its certificate", { ...LIMIT, skip: opensslMissing }, async (t) => {
  const openssl = (line: string) => execFileSync("openssl", line.split(" "), { cwd: directory, stdio: "ignore" });
  openssl(
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=console -addext subjectAltName=DNS:localhost,DNS:console.example -keyout key -out cert",
  );
  openssl("genpkey -algorithm ed25519 -out other");
  const files = (key: string) => [...FLAGS, "--cert", join(directory, "cert"), "--key", join(directory, key)];
  assert.equal(systole("web", ...files("other")).error.code, "config-invalid");
  const secure = await spawnWeb((stop) => t.after(stop), ...files("key"));
  assert.match(secure.url, /^https:\/\/localhost:\d+$/);
  const ca = fs.readFileSync(join(directory, "cert"), "utf8");
  const at = (host: string) => ({ ca, headers: { host, origin: `https://${host}` }, body: { token: secure.token } });
  const login = `${secure.url.replace("localhost", "127.0.0.1")}/api/login`;
  assert.match((await send(login, at("console.example"))).headers["set-cookie"]?.[0] ?? "", /^__Host-.*; Secure/);
  assert.deepEqual((await send(login, at("other.example"))).outcome, [403, "foreign-origin"]);
});

test("it prints no token into the journal", LIMIT, async (t) => {
  const file = join(directory, "journal");
  const journal = fs.openSync(file, "w");
  const { dev, ino } = fs.fstatSync(journal, { bigint: true });
  const child = spawn(process.execPath, [PROGRAM, "web", "--listen", "127.0.0.1:0", ...FLAGS], {
    stdio: ["ignore", journal, journal],
    env: { ...process.env, JOURNAL_STREAM: `${dev}:${ino}` },
  });
  t.after(() => child.kill("SIGKILL"));
  fs.closeSync(journal);
  await eventually(() => fs.readFileSync(file, "utf8").includes("http://"), "the console starts");
  assert.doesNotMatch(fs.readFileSync(file, "utf8"), /systole_/);
  child.kill("SIGINT");
  assert.deepEqual(await once(child, "exit"), [0, null]);
});

test("all its threads have a low priority, and it exits on SIGTERM with a feed open", LIMIT, async () => {
  for (const thread of fs.readdirSync(`/proc/${web.child.pid}/task`)) assert.ok(getPriority(Number(thread)) >= 10);
  await openFeed(url, await logIn(url, web.token));
  web.child.kill("SIGTERM");
  assert.deepEqual(await once(web.child, "exit"), [0, null]);
  assert.doesNotMatch(web.output.err, /unexpectedly/);
});

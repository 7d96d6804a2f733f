// Sessions and the throttle of logins, on virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_SESSIONS_PER_TOKEN, Sessions } from "../../../runtime/web/auth/sessions.ts";
import { MAX_FAILURES, WINDOW_MS } from "../../../runtime/web/auth/throttle.ts";
import { issueToken } from "../../../runtime/web/auth/token.ts";

const LIFETIME_MS = 3_600_000;
const HERE = "127.0.0.1";

function setUp() {
  const clock = { ms: 0 };
  const alice = issueToken({ name: "alice", role: "administrator" }, 0, LIFETIME_MS);
  const bob = issueToken({ name: "bob", role: "reader" }, 0, LIFETIME_MS);
  const log: string[] = [];
  const newServer = () =>
    new Sessions({
      findToken: (id) => [alice.record, bob.record].find((record) => record.id === id),
      epochMs: () => clock.ms,
      nowMs: () => clock.ms,
      log: (text) => log.push(text),
    });
  /** Alice's id with Bob's secret. */
  const forged = bob.token.replace(bob.record.id, alice.record.id);
  return { clock, alice, bob, forged, sessions: newServer(), newServer, log };
}

test("a session ends when its token expires, and the token logs in no more", () => {
  const { clock, alice, sessions } = setUp();
  const { id } = sessions.logIn(alice.token, HERE);
  clock.ms = LIFETIME_MS - 1;
  assert.deepEqual(sessions.authenticate(id).viewer, { name: "alice", role: "administrator" });
  clock.ms = LIFETIME_MS;
  assert.throws(() => sessions.authenticate(id), { code: "token-expired" });
  assert.throws(() => sessions.logIn(alice.token, HERE), { code: "token-expired" });
});

test("guesses at one token block only that token, from that address, for a while", () => {
  const { clock, alice, bob, forged, sessions, log } = setUp();
  for (let count = 0; count < MAX_FAILURES; count += 1)
    assert.throws(() => sessions.logIn(forged, HERE), { code: "token-invalid" });
  assert.throws(() => sessions.logIn(alice.token, HERE), { code: "too-many-logins" }, "even a right guess");
  assert.equal(log.length, MAX_FAILURES, "blocked attempts do not fill the log");
  sessions.logIn(bob.token, HERE);
  sessions.logIn(alice.token, "192.0.2.1");
  clock.ms = WINDOW_MS;
  sessions.logIn(alice.token, HERE);
});

test("another server resumes a session from both of its secrets, and not after its logout", () => {
  const { alice, bob, sessions, newServer } = setUp();
  const { id, changeKey } = sessions.logIn(alice.token, HERE);
  const other = newServer();
  const foreignKeys = [alice, bob].map(({ token }) => sessions.logIn(token, HERE).changeKey);
  for (const key of [...foreignKeys, alice.record.id, "."]) other.resume(id, key, HERE);
  assert.throws(() => other.authenticate(id), { code: "session-ended" });

  other.resume(id, changeKey, HERE);
  assert.deepEqual(other.authenticate(id).viewer, { name: "alice", role: "administrator" });

  other.logOut(id);
  other.resume(id, changeKey, HERE);
  assert.throws(() => other.authenticate(id), { code: "session-ended" });
});

test("text that is no token is never looked up, and never logged", () => {
  const { alice } = setUp();
  const log: string[] = [];
  const sessions = new Sessions({
    findToken: assert.fail,
    epochMs: () => 0,
    nowMs: () => 0,
    log: (text) => log.push(text),
  });
  for (const text of ["hunter2", `${alice.token}\n`, alice.token.replace(alice.record.id, "../../etc/ab")])
    assert.throws(() => sessions.logIn(text, HERE), { code: "token-invalid" });
  assert.doesNotMatch(log.join(), /hunter2|systole_/);
});

test("many logins end the oldest session of that token, and of no other", () => {
  const { alice, bob, sessions } = setUp();
  const other = sessions.logIn(alice.token, HERE);
  const [first, second] = Array.from({ length: MAX_SESSIONS_PER_TOKEN + 1 }, () => sessions.logIn(bob.token, HERE));
  assert.throws(() => sessions.authenticate(first?.id), { code: "session-ended" });
  sessions.authenticate(second?.id);
  sessions.authenticate(other.id);
});

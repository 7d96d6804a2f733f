// A reload of nginx or HAProxy is refused only if it is certain to fail.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Bind, bindProblem, haproxyBinds, nginxBinds } from "../../../../../plugins/agents/shared/binds.ts";

/** The server listens on port 80. Another program listens on 192.0.2.1:90 and [::1]:91. */
const SOCKETS = {
  master: "1",
  workers: ["2"],
  listeners: [
    { host: "0.0.0.0", port: "80", pids: ["2"], program: "server" },
    { host: "192.0.2.1", port: "90", pids: ["9"], program: "other" },
    { host: "[::1]", port: "91", pids: ["9"], program: "other" },
  ],
};

/** "taken": another program has an address. "no url": the server would not listen on the URL of its health check. */
function verdict(binds: readonly Bind[]): string {
  const problem = bindProblem(binds, SOCKETS, "http://127.0.0.1/health");
  return problem === undefined ? "ok" : problem.includes("in use") ? "taken" : "no url";
}

test("nginx", () => {
  for (const [servers, expected] of Object.entries({
    "server { listen 80; listen 90 ssl; }": "taken",
    "server { listen 80; listen '*:88-92'; }": "taken",
    "server { listen 80; listen [::]:91; }": "taken",
    "server { listen 80; listen [::]:90 ipv6only=off; }": "taken",
    "server { listen 80; listen [::]:90; listen 192.0.2.2:90; listen 91; }": "ok",
    "server { listen 80; listen 90 udp; listen unix:/run/a:90; listen name:90; }": "ok",
    'server { listen 80; # listen 90;\n return 200 "; listen 90;"; }': "ok",
    "server { listen 127.0.0.1; }": "ok",
    "server { listen localhost; }": "ok",
    "server { listen 81; } server { location / { } }": "ok",
    "server { listen 81; location / { } }": "no url",
    "server { listen 192.0.2.2:80; }": "no url",
  }))
    assert.equal(verdict(nginxBinds(`http { ${servers} }`)), expected, servers);
});

test("HAProxy", () => {
  for (const [lines, expected] of Object.entries({
    "bind :80,:90": "taken",
    "bind *:80\n bind ipv4@192.0.2.1:88-92 ssl": "taken",
    "bind :80\n bind :::90": "taken",
    "bind :80\n.if 0\n.endif\n bind ::1:91": "taken",
    "bind :80\n bind [::]:90 v6only\n bind quic4@:90\n bind :90 namespace a\n # bind :90": "ok",
    "bind :80\n.if 0\n bind :90\n.endif": "ok",
    "bind :80\nfrontend b\n bind :90\n disabled": "ok",
    "bind :80\ndefaults\n disabled\nfrontend b\n bind :90": "ok",
    'bind "$ADDRESS"': "ok",
    "bind :::80": "ok",
    "bind :81\n bind /run/a.sock": "no url",
  }))
    assert.equal(verdict(haproxyBinds(`frontend a\n ${lines}\n`)), expected, lines);
});

// What the tests of a migration share: a web stack, clients, and an interruption of the command.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { Client } from "../../lab/client.ts";
import { Session } from "../../lab/session.ts";
import type { Scope } from "../../scope.ts";
import { primitive, type Site } from "./site.ts";

export const ADDRESS = "192.0.2.100";
export const VIP = primitive("vip", "heartbeat:IPaddr2", { ip: ADDRESS, cidr_netmask: "24", nic: "eth0" });
export const WEB_STACK = `<group id="site">${VIP}${primitive("web", "heartbeat:nginx", { configfile: "/etc/nginx/site.conf", httpd: "/usr/sbin/nginx" })}</group>`;

/** nginx answers with the name of its machine and the id of its worker, so a restart shows in the answers. */
export const WEB_SET_UP = `cat > /etc/nginx/site.conf <<'END'
pid /run/nginx.pid;
error_log /var/log/nginx/error.log;
events {}
http { access_log off; server { listen 80; return 200 "$hostname $pid\\n"; } }
END`;

/** Only decides how long a request to a machine without power takes. */
const REQUEST_TIMEOUT_MS = 10_000;

export function clientOf(
  scope: Scope,
  site: Site,
  command: readonly string[],
  request: string,
  answer: RegExp,
): Client {
  const session = new Session([...site.enter("client"), ...command], REQUEST_TIMEOUT_MS);
  const client = new Client([session.channel((own) => own.ask(request, answer))], { pauseMs: 200 });
  scope.after(() => client.stop());
  return client;
}

export function webClient(scope: Scope, site: Site): Client {
  const get = `exec 3<>/dev/tcp/${ADDRESS}/80 || exit; printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3; mapfile -t -u 3 lines; echo "\${lines[-1]}"`;
  return clientOf(scope, site, ["bash", "-c", `while read -r; do ${get}; done`], "", /^n\d \d+$/);
}

/** No request has failed, and one process has answered them all. */
export async function assertUndisturbed(client: Client): Promise<void> {
  await client.served();
  assert.equal(client.failed, 0);
  assert.equal(new Set(client.acknowledged.map(({ answer }) => answer)).size, 1);
}

/** Runs a command, and kills it as soon as it prints a matching line. */
export async function interrupt(site: Site, node: string, command: string, line: RegExp): Promise<void> {
  const [program = "", ...words] = [...site.enter(node), "sh", "-c", `echo $$; exec ${command} 2>&1`];
  const child = spawn(program, words, {
    stdio: ["ignore", "pipe", "inherit"],
    env: { PATH: "/usr/local/bin:/usr/sbin:/usr/bin" },
  });
  const ended = once(child, "exit");

  const lines: string[] = [];
  for await (const text of createInterface(child.stdout)) if (lines.push(text) > 0 && line.test(text)) break;
  assert.match(lines.at(-1) ?? "", line, lines.join("\n"));
  await site.sh(node, `kill -KILL ${lines[0]}`);
  await ended;
}
